import { randomUUID } from 'node:crypto'
import { expect, it } from '@jest/globals'
import type { MatchScanner, MatchStore, ScannedMatch } from '#src/backend/matches/ports.ts'
import { type Runtime, withDeadline } from '#src/base/runtime-port.ts'
import { matchStoreClient, row } from './match-store-contract.ts'

export interface MatchScannerUnderTest extends AsyncDisposable {
  readonly store: MatchStore & MatchScanner
  readonly runtime: Runtime
  /** More rows than one page holds. */
  readonly rowCount: number
}

/** The behavior that every `MatchScanner` must have. The store can have the rows of other tests. */
export function matchScanContract(name: string, open: () => Promise<MatchScannerUnderTest>): void {
  it(`[UPG-103] the ${name} store returns every match in pages, and no other row`, async () => {
    await using opened = await open()
    const { store, runtime, rowCount } = opened
    const client = matchStoreClient(store, { runtime })
    const prefix = randomUUID()
    const matches = Array.from({ length: rowCount }, (_, n) => ({ matchId: `${prefix}-${n}`, ...row(n + 1) }))
    await Promise.all(
      matches.map(({ matchId, ...stored }) => client.write('matches', matchId, undefined, stored)),
    )
    await client.write('tickets', prefix, undefined, row(1))
    await client.write('match_values', prefix, undefined, row(1))
    await client.put(prefix, 'chunk', '', 'match_log')

    const pages: (readonly ScannedMatch[])[] = []
    let cursor: string | undefined
    do {
      const page = await withDeadline(runtime, 60_000, (deadline) => store.scanMatches(cursor, deadline))
      pages.push(page.rows.filter(({ matchId }) => matchId.startsWith(prefix)))
      cursor = page.next
    } while (cursor !== undefined)

    expect(pages.flat().sort((a, b) => a.version - b.version)).toEqual(matches)
    expect(Math.max(...pages.map((rows) => rows.length))).toBeLessThan(rowCount)
  })
}

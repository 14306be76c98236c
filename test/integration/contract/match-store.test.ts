import { mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { ROW_TTL_MS } from '#src/backend/matches/ports.ts'
import { REMOVAL_TTL_SECONDS } from '#src/backend/players/player-row.ts'
import { EXPIRY_STEP_MS } from '#src/backend/storage/embedded/match-rows.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { withDeadline } from '#src/base/runtime-port.ts'
import { msToNanos } from '#src/mesh/crdt/hlc.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { withDataFolder } from '#src/backend/storage/embedded/data-folder.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { callCli } from '#support/cli.ts'
import { readEmbeddedRows, tablesContaining } from '#support/stored-rows.ts'
import { matchScanContract } from '#support/contract/match-scan-contract.ts'
import { matchStoreClient, matchStoreContract, row } from '#support/contract/match-store-contract.ts'

const LEASE = {
  name: 'main',
  meshAddress: 'main:7946',
  renewedAt: 0,
  descriptor: {
    role: 'main',
    region: 'main',
    instance: 'default',
    baseUrl: 'http://main',
    intervalMs: 30_000,
    draining: false,
    isAuthenticated: true,
  },
} as const

/** Opens a new data folder. The test controls the wall clock. */
async function openFolder() {
  const dataDir = mkdtempSync(join(tmpdir(), 'gamemesh-matches-'))
  const clock = { nowMs: 1_800_000_000_000, uncertaintyMs: 0 }
  const runtime = {
    ...systemRuntime(),
    wallNowMs: () => clock.nowMs,
    clockUncertaintyMs: () => clock.uncertaintyMs,
  }
  const open = () =>
    openEmbeddedSessionStore(
      { dataDir, sessionSettings: DEFAULT_SESSION_SETTINGS },
      runtime,
      noStoreEvents,
      silentLogger,
    )
  const store = await open()
  return {
    dataDir,
    clock,
    runtime,
    open,
    store,
    client: matchStoreClient(store.matches, { runtime }),
    async [Symbol.asyncDispose]() {
      await store.close()
      rmSync(dataDir, { recursive: true })
    },
  }
}

matchStoreContract('embedded', async () => {
  const folder = await openFolder()
  const other = await folder.open()
  return {
    runtime: folder.runtime,
    stores: [folder.store.matches, other.matches],
    async dispose() {
      await other.close()
      await folder[Symbol.asyncDispose]()
    },
  }
})

matchScanContract('embedded', async () => {
  const folder = await openFolder()
  return {
    store: folder.store.matches,
    runtime: folder.runtime,
    rowCount: 1_001,
    [Symbol.asyncDispose]: () => folder[Symbol.asyncDispose](),
  }
})

it('[UPG-103] the embedded store ends a page of large matches early', async () => {
  await using folder = await openFolder()
  const { client, store, runtime } = folder
  const largeRow = { version: 1, data: 'x'.repeat(250_000) }
  await Promise.all(
    Array.from({ length: 70 }, (_, n) => client.write('matches', `${n}`, undefined, largeRow)),
  )

  const scan = (cursor?: string) =>
    withDeadline(runtime, 60_000, (deadline) => store.matches.scanMatches(cursor, deadline))
  const first = await scan()
  const second = await scan(first.next)
  expect([first.rows.length, second.rows.length, second.next]).toEqual([64, 6, undefined])
})

describe('expiry in the embedded match store', () => {
  it('[MATCH-8] expires tickets, matches and reminders seven days after their last write', async () => {
    await using folder = await openFolder()
    const { client, clock } = folder
    await client.write('tickets', 'ann', undefined, row(1))
    await client.put('shard', 'reminder')
    await client.write('matches', 'old', undefined, row(1))
    await client.write('matches', 'updated', undefined, row(1))
    clock.nowMs += ROW_TTL_MS - 1
    expect(await client.write('matches', 'updated', 1, row(2))).toBe(true)
    expect(await client.read('matches', 'old')).toEqual(row(1))

    clock.nowMs += 2
    expect([await client.read('tickets', 'ann'), await client.list('shard')]).toEqual([undefined, []])
    expect(await client.read('matches', 'old')).toBeUndefined()
    expect(await client.write('matches', 'old', 1, row(2))).toBe(false)
    expect(await client.write('matches', 'old', undefined, row(5))).toBe(true)
    expect(await client.read('matches', 'old')).toEqual(row(5))
    expect(await client.read('matches', 'updated')).toEqual(row(2))
  })

  it.each([60, 460])('keeps a row and an entry for %i days if their write says so', async (days) => {
    await using folder = await openFolder()
    const { client, clock, store } = folder
    const ttlMs = days * 86_400_000
    await client.write('tickets', 'ann', undefined, row(1))
    await client.write('tickets', 'ann', 1, { ...row(2), ttlMs })
    await client.put('shard', 'reminder', '', 'match_reminders', ttlMs)
    const readBoth = async () => [await client.read('tickets', 'ann'), await client.list('shard')]

    clock.nowMs += ttlMs - 1
    // A renewal deletes expired rows, which must not go by the ticket's first TTL.
    await store.serverRegistry.renewLease(LEASE, 60_000)
    expect(await readBoth()).toEqual([row(2), ['reminder']])

    clock.nowMs += 1
    expect(await readBoth()).toEqual([undefined, []])
  })

  it('[MATCH-8] keeps a match when the clock jumps forward', async () => {
    await using folder = await openFolder()
    const { client, clock } = folder
    await client.write('matches', 'running', undefined, row(1))
    clock.uncertaintyMs = 2 * ROW_TTL_MS
    clock.nowMs += clock.uncertaintyMs
    await client.write('matches', 'other', undefined, row(1))
    expect(await client.read('matches', 'running')).toEqual(row(1))
  })

  it('[MATCH-3440] keeps a row that was rewritten while the clock was behind, until its earlier expiry', async () => {
    await using folder = await openFolder()
    const { client, clock } = folder
    const expiresAtMs = clock.nowMs + ROW_TTL_MS
    await client.write('matches', 'running', undefined, row(1))
    clock.nowMs -= 2 * ROW_TTL_MS
    await client.write('matches', 'running', 1, row(2))

    clock.nowMs = expiresAtMs - 1
    await client.write('matches', 'other', undefined, row(1))
    expect(await client.read('matches', 'running')).toEqual(row(2))
    clock.nowMs = expiresAtMs
    expect(await client.read('matches', 'running')).toBeUndefined()
  })

  it('[MATCH-3440] still lets a write shorten the TTL of a reminder', async () => {
    await using folder = await openFolder()
    const { client, clock } = folder
    await client.put('shard', 'reminder')
    await client.put('shard', 'reminder', '', 'match_reminders', 1_000)
    clock.nowMs += 1_000
    expect(await client.list('shard')).toEqual([])
  })

  it('replaces a damaged row with one that is readable and expires', async () => {
    await using folder = await openFolder()
    const { client, clock, dataDir } = folder
    await withDataFolder(dataDir, silentLogger, (environment) =>
      environment.transact(() => environment.tables.matchRows.putSync(['tickets', 'ann'], 'damaged')),
    )
    await client.write('tickets', 'ann', 0, row(1))
    expect(await client.read('tickets', 'ann')).toEqual(row(1))
    clock.nowMs += ROW_TTL_MS
    expect(await client.read('tickets', 'ann')).toBeUndefined()
  })

  it('[MATCH-8] deletes expired rows when an idle server renews its lease', async () => {
    await using folder = await openFolder()
    const { client, clock, store, dataDir } = folder
    await client.write('matches', 'old-match', undefined, row(1))
    // Only some of these writes move the row in the expiry index.
    for (let version = 1; version <= 4; version++) {
      clock.nowMs += EXPIRY_STEP_MS / 2
      await client.write('matches', 'old-match', version, row(version + 1))
    }
    clock.nowMs += EXPIRY_STEP_MS + 1_000
    await client.write('matches', 'new-match', undefined, row(1))
    await client.put('old-match 1', 'writer', '1', 'match_heartbeats')
    clock.nowMs += ROW_TTL_MS - 1
    await store.serverRegistry.renewLease(LEASE, 60_000)
    await store.close()
    const rows = await readEmbeddedRows(dataDir)
    expect(tablesContaining(rows, ['old-match'])).toEqual([])
    expect(tablesContaining(rows, ['new-match'])).toEqual(['match-expiry', 'match-rows'])
  })

  it('[RULES-830] keeps a chunk of a log for 21 days', async () => {
    await using folder = await openFolder()
    const { client, clock } = folder
    await client.put('match', '0000', '', 'match_log')
    clock.nowMs += 21 * 86_400_000 - 1
    expect(await client.list('match', '', 1, 'match_log')).toEqual(['0000'])
    clock.nowMs += 1
    expect(await client.list('match', '', 1, 'match_log')).toEqual([])
  })

  it('[MATCH-8] stops growing under a steady flow of matches', async () => {
    await using folder = await openFolder()
    const { client, clock, dataDir } = folder
    const sizes = []
    for (let week = 0; week < 12; week++) {
      const ids = Array.from({ length: 200 }, (_, index) => `${week}-${index}`)
      await Promise.all(ids.map((id) => client.write('matches', id, undefined, row(1, 'x'.repeat(1_000)))))
      clock.nowMs += ROW_TTL_MS + 1
      sizes.push(statSync(join(dataDir, DATA_FILE)).size)
    }
    expect(sizes[11]).toBeLessThan(1.5 * Number(sizes[3]))
  })
})

describe("the embedded store's deletion markers", () => {
  const TTL_MS = REMOVAL_TTL_SECONDS * 1_000
  type Folder = Awaited<ReturnType<typeof openFolder>>

  function removeScores({ store, runtime, clock }: Folder, count: number) {
    const now = msToNanos(clock.nowMs)
    return withDeadline(runtime, 60_000, (deadline) =>
      Promise.all(Array.from({ length: count }, (_, n) => store.players.removeScore(`${n}`, now, deadline))),
    )
  }

  /** Returns the number of markers that remain. */
  async function renewAfter({ store, clock, dataDir }: Folder, ms: number) {
    clock.nowMs += ms
    await store.serverRegistry.renewLease(LEASE, 60_000)
    return (await readEmbeddedRows(dataDir)).get('player-removals')?.length
  }

  it('[DEL-2827] expire without any score writes, at most 100 in 10 seconds', async () => {
    await using folder = await openFolder()
    await removeScores(folder, 150)
    expect(await renewAfter(folder, TTL_MS - 1)).toBe(150)

    // The scan continues from the last key of the first page, and then starts over.
    expect(await renewAfter(folder, 10_000)).toBe(99)
    expect(await renewAfter(folder, 9_999)).toBe(99)
    expect(await renewAfter(folder, 1)).toBe(0)
  })

  it('[DEL-2827] expire even if a key cannot be decoded, which must not fail the renewal', async () => {
    await using folder = await openFolder()
    const damagedKey = Buffer.from(`610012${'ff'.repeat(16)}`, 'hex')
    await withDataFolder(folder.dataDir, silentLogger, (environment) =>
      environment.transact(() => environment.tables.playerRemovals.putSync(damagedKey as never, '0')),
    )
    expect(await renewAfter(folder, 0)).toBe(0)
  })

  it('[DEL-2827] stay if they are damaged, until an operator removes them', async () => {
    await using folder = await openFolder()
    await withDataFolder(folder.dataDir, silentLogger, (environment) =>
      environment.transact(() => environment.tables.playerRemovals.putSync('retention', 'damaged')),
    )
    expect(await renewAfter(folder, 2 * TTL_MS)).toBe(1)

    const environment = { DATA_DIR: folder.dataDir }
    const { stdout } = await callCli(['records', 'remove', 'erasures'], {
      folder: folder.dataDir,
      environment,
    })
    expect(stdout).toBe('removed erasures/retention\n')
    expect(await renewAfter(folder, 0)).toBe(0)
  })

  it('[DEL-2827] stay when the clock jumps forward', async () => {
    await using folder = await openFolder()
    await removeScores(folder, 1)
    folder.clock.uncertaintyMs = 2 * TTL_MS
    expect(await renewAfter(folder, 2 * TTL_MS)).toBe(1)
  })
})

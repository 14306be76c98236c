import { describe, expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { scanPage } from '#src/backend/storage/cassandra/connection/token-scan.ts'

const { readFailure, readTimeout } = cassandra.types.responseErrorCodes
const TOKENS = [1n - 2n ** 63n, -(2n ** 60n), -1n, 0n, 1n, 2n, 2n ** 62n, 2n ** 63n - 1n]

/** Scans a table with one row per token and one row per page. `failure` picks the error code for a read. */
async function scan(failure: (tokens: bigint[]) => number | false, maxSplits?: number): Promise<bigint[]> {
  const found: bigint[] = []
  let cursor: string | undefined
  do {
    const page = await scanPage(
      cursor,
      async ([after = 0n, last = 0n], pageState = '0') => {
        const tokens = TOKENS.filter((token) => token > after && token <= last)
        const code = failure(tokens)
        if (code !== false) throw new cassandra.errors.ResponseError(code, 'the read failed')
        const next = Number(pageState) + 1
        const rows = tokens.slice(next - 1, next).map((token) => ({ token }) as never)
        return { rows, pageState: next < tokens.length ? String(next) : undefined }
      },
      maxSplits,
    )
    found.push(...page.rows.map((row): bigint => row['token']))
    cursor = page.next
  } while (cursor !== undefined)
  return found.sort((a, b) => Number(a - b))
}

describe('a table scan', () => {
  it('[DEL-9] returns every row once', async () => {
    expect(await scan(() => false)).toEqual(TOKENS)
  })

  it('[DEL-9] splits a range that has too many tombstones', async () => {
    expect(await scan((tokens) => tokens.length > 1 && readFailure)).toEqual(TOKENS)
  })

  it('[DEL-9] skips only the partition that is unreadable', async () => {
    const readable = TOKENS.filter((token) => token !== 1n)
    expect(await scan((tokens) => tokens.includes(1n) && readFailure)).toEqual(readable)
  })

  it.each([1, 2])('gives up at its limit of splits if one read in %d fails', async (period) => {
    let reads = 0
    const failure = () => ++reads % period === 0 && reads < 100 && readFailure
    await expect(scan(failure, 10)).rejects.toMatchObject({ code: readFailure })
    expect(reads).toBe(11 * period)
  })

  it('[DEL-9] does not skip rows after other kinds of errors', async () => {
    await expect(scan(() => readTimeout)).rejects.toMatchObject({ code: readTimeout })
  })
})

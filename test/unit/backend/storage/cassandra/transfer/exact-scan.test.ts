import { describe, expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { scanExactly } from '#src/backend/storage/cassandra/transfer/exact-scan.ts'

const MAX_TOMBSTONES = 3
const { readFailure } = cassandra.types.responseErrorCodes

/** Each string is a partition, in which a letter is a row and a dot is a tombstone. Returns the scanned rows. */
async function scan(partitions: string[], pageSize: number): Promise<string> {
  const table = partitions.flatMap((partition, index) =>
    Array.from(partition, (name) => ({ name, token: BigInt(index - 3) ** 9n })),
  )

  async function read([after, last]: [bigint, bigint], pageState = '0') {
    const range = table.filter(({ token }) => token > after && token <= last)
    const rows = []
    let tombstones = 0

    for (const [index, row] of range.entries().drop(Number(pageState))) {
      if (row.name !== '.') rows.push(row)
      else if (++tombstones > MAX_TOMBSTONES) throw new cassandra.errors.ResponseError(readFailure, 'failed')
      if (rows.length === pageSize) return { rows, pageState: String(index + 1) }
    }
    return { rows }
  }

  const pages = await Array.fromAsync(scanExactly(read, ({ token }) => token))
  return pages.flatMap((rows) => rows.map(({ name }) => name)).join('')
}

describe('the scan of an export', () => {
  it.each([1, 2, 3, 100])(
    '[OPS-700] gets past tombstones with every row once, in pages of %d',
    async (size) => {
      const partitions = ['abc..', '..d', 'ef.g', '...', '...', 'h.ijk..', '..', 'l']

      expect(await scan(partitions, size)).toBe('abcdefghijkl')
    },
  )

  it('[OPS-700] fails instead of skipping a partition that it cannot read', async () => {
    await expect(scan(['a', 'b....c', 'd'], 1)).rejects.toThrow('failed')
  })
})

import { describe, expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { scanSessionIds } from '#src/backend/storage/cassandra/sessions/session-id-scan.ts'

const TOMBSTONE_LIMIT = 20
const READ_FAILURE = new cassandra.errors.ResponseError(
  cassandra.types.responseErrorCodes.readFailure,
  'failed',
)

/** A partition in which every 50th ID is live, and all IDs share their first four digits. */
function partition() {
  const ids = Array.from(
    { length: 1_000 },
    (_, index) => `79a2${(index * 65).toString(16).padStart(4, '0')}-4693`,
  )
  const live = ids.filter((_, index) => index % 50 === 49)
  const read = async (afterId: string, lastId: string, limit: number) => {
    const inRange = ids.filter((id) => id > afterId && id <= lastId)
    const found = inRange.filter((id) => live.includes(id))
    if (inRange.length - found.length > TOMBSTONE_LIMIT) throw READ_FAILURE
    return found.slice(0, limit)
  }
  return { live, read }
}

describe("a scan of a user's session IDs", () => {
  it('[DEL-9] pages through the live IDs in order when there are too many tombstones for one read', async () => {
    const { live, read } = partition()
    const first = await scanSessionIds(read, '', 15)
    const second = await scanSessionIds(read, first.at(-1) ?? '', 15)
    expect([first, second]).toEqual([live.slice(0, 15), live.slice(15)])
  })

  it('[DEL-9] gives up if every read fails', async () => {
    await expect(scanSessionIds(() => Promise.reject(READ_FAILURE), '', 15)).rejects.toBe(READ_FAILURE)
  })
})

import { describe, expect, it } from '@jest/globals'
import { hashId } from '#src/backend/players/player-row.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { inTime, TIMEOUT_MS } from '#support/cassandra/keyspaces.ts'
import { eventually } from '#support/eventually.ts'
import {
  BLUE,
  distantServer,
  HOUR_AHEAD,
  keyspace,
  laggingServer,
  NOW,
  stamped,
  RED,
  SECOND,
  server,
  usePlayerKeyspace,
} from './player-servers.ts'

usePlayerKeyspace()

/** Returns the live rows of the player tables that contain `text` in any column. */
async function traces(text: string): Promise<string[]> {
  const tables = await Promise.all(
    ['players', 'players_by_score', 'protected_metadata'].map((table) =>
      keyspace.cql(`SELECT * FROM KS.${table}`),
    ),
  )
  return tables
    .flat()
    .map((row) => JSON.stringify(row))
    .filter((row) => row.includes(text))
}

const untilNoTraces = (text: string) =>
  eventually(`no row contains "${text}"`, async () => (await traces(text)).length === 0 || undefined)

/** Returns a server that crashes after it has sent `count` statements. */
function crashingServer(count: number, onCrash = () => {}) {
  let sent = 0
  return server(async (_, send) => {
    if (++sent <= count) return send()
    onCrash()
    throw new Error('crashed')
  })
}

/** Returns a server whose scans of the ranking fail, as they do if a shard has too many tombstones. */
function serverWithoutScans() {
  return server(({ isScan }, send) =>
    isScan ? Promise.reject(new StoreUnavailableError('too many tombstones')) : send(),
  )
}

/** Saves a player with every kind of cell, and with a ranking entry from a write that crashed. */
async function populate(id: string): Promise<void> {
  await server().write(id, 1n, { metadata: RED })
  await server().writeProtectedMetadata(id, JSON.stringify({ name: id }))
  await server().write(id, 2n, { metadata: BLUE, ...stamped(5) })
  await expect(crashingServer(2).write(id, 3n, {}, HOUR_AHEAD)).rejects.toBeInstanceOf(OutcomeUnknownError)
}

describe('erasing a player', () => {
  it('[PLAYER-11] leaves no trace, including stale ranking entries', async () => {
    await populate('ann')
    expect(await traces('ann')).toHaveLength(3)
    await server().erase('ann')
    expect(await traces('ann')).toEqual([])
  })

  it('[PLAYER-11] can be retried after a crash at any statement', async () => {
    let count = 0
    for (let hasCrashed = true; hasCrashed; count++) {
      const id = `crash ${count};`
      await populate(id)
      const before = await server().read(id)
      // The crash also ends the call, which would otherwise retry its reads until the deadline.
      hasCrashed = await inTime(TIMEOUT_MS, (deadline) =>
        crashingServer(count, () => deadline.cancel('crashed')).store.erase(id, NOW, NOW, deadline),
      ).then(
        () => false,
        () => true,
      )
      expect([before, undefined]).toContainEqual(await server().read(id))
      await server().erase(id)
      expect(await traces(id)).toEqual([])
    }
    expect(count).toBeGreaterThan(5)
  })

  it('[PLAYER-11] leaves only stale ranking entries if the scan fails', async () => {
    await populate('unscanned')
    await expect(serverWithoutScans().erase('unscanned')).rejects.toBeInstanceOf(OutcomeUnknownError)
    expect(await traces('unscanned')).toEqual([expect.stringContaining('"score":"3"')])
    expect(await server().ranked('unscanned')).toEqual([])
  })

  it.each([
    ['is the first and comes from a clock that is ahead', undefined],
    ['follows a write from a clock that is far ahead', HOUR_AHEAD + 86_400n * SECOND],
  ])('[PLAYER-14] discards a delayed write of protected metadata that %s', async (id, earlierAt) => {
    if (earlierAt) await server().writeProtectedMetadata(id, RED.text, earlierAt)
    const [sent, erased] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const delayed = server(({ isRead }, send) => {
      if (isRead) return send()
      sent.resolve()
      return erased.promise.then(send)
    })
    const write = delayed.writeProtectedMetadata(id, BLUE.text, NOW + 600n * SECOND)
    await sent.promise
    await server().erase(id)
    erased.resolve()
    await write
    expect(await server().readProtectedMetadata(id)).toBeUndefined()
  })

  it('[PLAYER-14] leaves a marker that expires without affecting later protected metadata', async () => {
    const readTtl = async () => {
      const query = 'SELECT TTL(value) AS seconds FROM KS.protected_metadata WHERE player_hash = ?'
      return (await keyspace.cql(query, [hashId('returning')]))[0]?.['seconds']
    }
    await server().erase('returning')
    expect(await readTtl()).toBeGreaterThan(13 * 86_400)
    await server().writeProtectedMetadata('returning', RED.text)
    expect(await readTtl()).toBeNull()
  })
})

describe('removing a score', () => {
  it('[PLAYER-11] does not scan the ranking, and the next query deletes the stale entry', async () => {
    await server().write('stale', 1n)
    await expect(crashingServer(2).write('stale', 2n)).rejects.toBeInstanceOf(OutcomeUnknownError)
    await serverWithoutScans().remove('stale', NOW + SECOND)
    expect(await traces('stale')).toEqual([expect.stringContaining('"score":"2"')])
    expect(await server().ranked('stale')).toEqual([])
    await untilNoTraces('stale')
  })

  it.each([0, 1, 2])('[PLAYER-11, PLAYER-14] can be retried after a crash at statement %d', async (count) => {
    const id = `interrupted ${count}`
    await server().write(id, 9n, { metadata: RED, ...stamped(5) })
    await server().writeProtectedMetadata(id, BLUE.text)
    await expect(crashingServer(count).remove(id)).rejects.toThrow()
    await server().remove(id)
    expect([await server().read(id), await server().ranked(id)]).toEqual([undefined, []])
    await untilNoTraces(id)
    expect(await server().readProtectedMetadata(id)).toBe(BLUE.text)
  })

  it('[PLAYER-11] keeps its tombstones for two weeks, for replicas that missed the removal', async () => {
    const query =
      "SELECT gc_grace_seconds FROM system_schema.tables WHERE keyspace_name = ? AND table_name = 'players'"
    expect((await keyspace.cql(query, [keyspace.name]))[0]?.['gc_grace_seconds']).toBe(14 * 86_400)
  })

  it.each([
    ['remove', NOW],
    // An erasure also covers a clock that is up to a minute ahead.
    ['erase', NOW + 60n * SECOND],
  ] as const)('[PLAYER-11] hides and then deletes a write that was in flight (%s)', async (method, now) => {
    const id = `in flight ${method}`
    const distant = distantServer()
    const write = distant.write(id, 9n, { metadata: RED, stamp: now })
    await distant.sent
    await server()[method](id)
    distant.release()
    await write
    expect([await server().read(id), await server().ranked(id)]).toEqual([undefined, []])
    await untilNoTraces(id)
  })

  it.each(['remove', 'erase'] as const)(
    '[PLAYER-12] is not undone by a resend at a lagging site (%s)',
    async (method) => {
      const id = `duplicate ${method}`
      await server().write(id, 9n, stamped(5))
      await server()[method](id)
      await laggingServer().write(id, 9n, stamped(5), HOUR_AHEAD)
      expect([await server().read(id), await server().ranked(id)]).toEqual([undefined, []])
      await untilNoTraces(id)
    },
  )

  it('[PLAYER-12] does not stop a lagging site from saving a new score', async () => {
    await server().write('anew', 9n, { metadata: RED, ...stamped(5) })
    await server().remove('anew', HOUR_AHEAD)
    const { timestamp } = await laggingServer().write('anew', 1n)
    expect(await server().read('anew')).toEqual({ score: 1n, timestamp })
    expect(await server().ranked('anew')).toEqual([1n])
  })
})

import { describe, expect, it } from '@jest/globals'
import { RemovedWriteError } from '../../src/backend/players/player-removal.ts'
import { OutcomeUnknownError } from '../../src/backend/sessions/errors.ts'
import { eventually } from '../e2e/gamemesh-process.ts'
import {
  BLUE,
  distantServer,
  HOUR_AHEAD,
  keyspace,
  laggingServer,
  NOW,
  numbered,
  previous,
  RED,
  SECOND,
  server,
  usePlayerKeyspace,
} from './player-servers.ts'

usePlayerKeyspace()

/** Returns the live rows of both tables that contain `text` in any column. */
async function traces(text: string): Promise<string[]> {
  const tables = await Promise.all(
    ['players', 'players_by_score'].map((table) => keyspace.cql(`SELECT * FROM KS.${table}`)),
  )
  return tables
    .flat()
    .map((row) => JSON.stringify(row))
    .filter((row) => row.includes(text))
}

const untilNoTraces = (text: string) =>
  eventually(`no row contains "${text}"`, async () => (await traces(text)).length === 0 || undefined)

/** Returns a server that crashes after it has sent `count` statements. */
function crashingServer(count: number) {
  let sent = 0
  return server(async (_, send) => {
    if (++sent > count) throw new Error('crashed')
    return send()
  })
}

/** Saves a player with every kind of cell, and with a ranking entry from a write that crashed. */
async function populate(id: string): Promise<void> {
  await server().write(id, 1n, { metadata: RED, serverMetadata: BLUE })
  await server().write(id, 2n, { metadata: BLUE, ...numbered(5, `session of ${id}`) })
  await expect(crashingServer(2).write(id, 3n, {}, HOUR_AHEAD)).rejects.toBeInstanceOf(OutcomeUnknownError)
}

describe('removing a player', () => {
  it('[PLAYER-11] leaves no trace, including stale ranking entries', async () => {
    await populate('ann')
    expect((await traces('ann')).length).toBeGreaterThanOrEqual(3)
    await server().remove('ann')
    expect(await traces('ann')).toEqual([])
  })

  it('[PLAYER-11] leaves no trace of a row that an older server wrote', async () => {
    await previous.write('veteran', 9n, { metadata: RED, ...numbered(5) })
    await server().remove('veteran')
    expect(await traces('veteran')).toEqual([])
    const state = await server().write('veteran', 1n, numbered(6))
    expect(state).toEqual({ score: 1n, timestamp: state.timestamp })
    expect((await previous.read('veteran'))?.state).toEqual(state)
  })

  it('[PLAYER-11] can be repeated after a crash at any statement', async () => {
    let count = 0
    for (let hasCrashed = true; hasCrashed; count++) {
      const id = `crash ${count};`
      await populate(id)
      const before = await server().read(id)
      hasCrashed = await crashingServer(count)
        .remove(id)
        .then(
          () => false,
          () => true,
        )
      expect([before, undefined]).toContainEqual(await server().read(id))
      await server().remove(id)
      expect(await traces(id)).toEqual([])
    }
    expect(count).toBeGreaterThan(5)
  })

  it('[PLAYER-11] hides and then deletes the copy on a replica that missed the removal', async () => {
    await server().write('zombie', 9n, { metadata: RED, ...numbered(5) })
    // The marker is stored but no tombstones are, as after `gc_grace_seconds`.
    await expect(crashingServer(2).remove('zombie')).rejects.toBeInstanceOf(OutcomeUnknownError)
    expect(await traces('zombie')).toHaveLength(2)
    expect(await server().ranked('zombie')).toEqual([])
    await untilNoTraces('zombie')
  })

  it('[PLAYER-11] hides and then deletes a write that was in flight during the removal', async () => {
    const distant = distantServer()
    const write = distant.write('in flight', 9n, { metadata: RED, ...numbered(5) }, NOW + 60n * SECOND)
    await distant.sent
    await server().remove('in flight')
    distant.release()
    await write
    expect(await server().read('in flight')).toBeUndefined()
    await untilNoTraces('in flight')
  })

  it('[PLAYER-12] a site that has not received the removal discards a write of an ended session', async () => {
    const session = { sessionId: 'session', startedAtMs: 1 }
    await server().remove('erased', [session])
    for (const more of [{ session, metadata: RED, ...numbered(5) }, { session }]) {
      const write = laggingServer().write('erased', 9n, more, HOUR_AHEAD)
      await expect(write).rejects.toBeInstanceOf(RemovedWriteError)
      await untilNoTraces('erased')
    }
  })

  it('[PLAYER-12] a site that has not received the removal discards a duplicate', async () => {
    await server().write('duplicate', 9n, numbered(5))
    await server().remove('duplicate')
    const write = laggingServer().write('duplicate', 9n, numbered(5), HOUR_AHEAD)
    await expect(write).rejects.toBeInstanceOf(RemovedWriteError)
    await untilNoTraces('duplicate')
  })

  it.each([
    ['over HTTP', {}],
    ['over a socket', numbered(6)],
  ])('[PLAYER-12] a site that has not received the removal saves a new score %s', async (id, more) => {
    await server().write(id, 9n, { metadata: RED, ...numbered(5) })
    await server().remove(id, [], HOUR_AHEAD)
    const state = await laggingServer().write(id, 1n, more)
    expect(await server().read(id)).toEqual({ score: 1n, timestamp: state.timestamp })
    expect(await server().ranked(id)).toEqual([1n])
  })
})

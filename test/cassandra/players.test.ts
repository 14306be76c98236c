import { describe, expect, it } from '@jest/globals'
import { seededStream } from '../../src/base/rng.ts'
import { StatementFaults } from '../support/cassandra/statement-faults.ts'
import {
  BLUE,
  connection,
  distantServer,
  HOUR_AHEAD,
  keyspace,
  laggingServer,
  NOW,
  numbered,
  RED,
  SECOND,
  server,
  usePlayerKeyspace,
} from './player-servers.ts'

usePlayerKeyspace()

describe('writes from several sites', () => {
  it('[PLAYER-4] a delayed older score does not replace a newer score', async () => {
    const distant = distantServer()
    const older = distant.write('delayed', 7n, { ...numbered(7), metadata: RED }, NOW + SECOND)
    await distant.sent
    await server().write('delayed', 8n, { ...numbered(8), metadata: BLUE })
    distant.release()
    await older
    expect(await server().read('delayed')).toMatchObject({ score: 8n, metadata: BLUE.text })
    expect(await server().ranked('delayed')).toEqual([8n])
  })

  it('[PLAYER-8] a score write does not undo a concurrent metadata change', async () => {
    await server().write('both', 1n, { metadata: RED })
    const distant = distantServer()
    const score = distant.write('both', 3n, {}, NOW + 2n * SECOND)
    await distant.sent
    await server().write('both', 2n, { metadata: BLUE }, NOW + SECOND)
    distant.release()
    await score
    expect(await server().read('both')).toMatchObject({ score: 3n, metadata: BLUE.text })
  })

  it.each([
    [1n, 2n],
    [2n, -1n],
  ])('[PLAYER-8] the higher score wins when %d and %d have the same timestamp', async (late, early) => {
    const id = `tie ${late}`
    const distant = distantServer()
    const write = distant.write(id, late, { metadata: late > early ? RED : BLUE })
    await distant.sent
    await server().write(id, early, { metadata: late > early ? BLUE : RED })
    distant.release()
    await write
    expect(await server().read(id)).toMatchObject({ score: 2n, metadata: RED.text })
  })

  it('[PLAYER-4] a lagging site reports that a write was superseded', async () => {
    await server().write('superseded', 8n, numbered(8))
    const result = await laggingServer().write('superseded', 7n, numbered(7), NOW + SECOND)
    expect(result).toMatchObject({ score: 8n, supersededBy: 8 })
    expect(await server().ranked('superseded')).toEqual([8n])
  })

  it('[PLAYER-2] a lagging site keeps metadata that it has not received yet', async () => {
    await server().write('unseen', 9n, { metadata: RED })
    const state = await laggingServer().write('unseen', 2n, {}, NOW + SECOND)
    expect(state).toMatchObject({ score: 2n, metadata: RED.text })
    expect(await server().read('unseen')).toEqual(state)
  })

  it('[PLAYER-8] a lagging site overwrites a score from a clock that is an hour ahead', async () => {
    const first = await server().write('clock', 2n, { metadata: RED }, HOUR_AHEAD)
    const second = await laggingServer().write('clock', 1n)
    expect(second).toMatchObject({ score: 1n, metadata: RED.text })
    expect(second.timestamp).toBeGreaterThan(first.timestamp)
    expect(await server().read('clock')).toEqual(second)
  })

  it('[PLAYER-8] a write without a sequence number does not replace a write that arrived while it was in flight', async () => {
    await server().write('overtaken', 2n, {}, NOW + 1_000n)
    expect(await laggingServer().write('overtaken', 1n)).toMatchObject({ score: 2n })
  })

  it('[SITE-1] a write waits for one round trip to another site', async () => {
    await server().write('fast', 1n, { metadata: RED })
    // No other site responds until both statements are in flight, so sequential ones would time out.
    const bothSent = Promise.withResolvers<void>()
    let crossSite = 0
    const counted = server(async ({ isLocal }, send) => {
      if (isLocal) return send()
      if (++crossSite === 2) bothSent.resolve()
      return bothSent.promise.then(send)
    })
    await counted.write('fast', 2n, numbered(1))
    expect(crossSite).toBe(2)
  })

  it('[SITE-1] a write and its retry do not wait for a QUORUM read from an unresponsive site', async () => {
    const store = server(({ isRead, isQuorum }, send) =>
      isRead && isQuorum ? new Promise(() => {}) : send(),
    )
    expect(await store.write('hedged', 5n, numbered(1))).toMatchObject({ score: 5n })
    expect(await store.write('hedged', 5n, numbered(1))).toMatchObject({ score: 5n })
  })

  it('[PLAYER-4] a player’s row does not grow with the number of sessions', async () => {
    for (let session = 0; session < 8; session++)
      await server().write('veteran', 1n, { ...numbered(1, `session ${session}`), metadata: RED })
    const [row] = await keyspace.cql("SELECT scores, metadata FROM KS.players WHERE player_id = 'veteran'")
    expect([row?.['scores'], row?.['metadata']].map((cells) => Object.keys(cells).length)).toEqual([4, 2])
    expect(await server().write('veteran', 2n, numbered(2, 'session 0'))).toEqual(
      await server().read('veteran'),
    )
  })

  it('[PLAYER-4] a late score from an evicted session changes neither the score nor the ranking', async () => {
    const store = server()
    await store.best()
    for (let session = 0; session < 5; session++)
      await store.write('evicted', 1n, numbered(100, `session ${session}`))
    expect(await store.write('evicted', 999n, numbered(50, 'session 0'))).toMatchObject({ score: 1n })
    expect(await store.ranked('evicted')).toEqual([1n])
  })
})

describe('the ranking', () => {
  it('[PLAYER-5] lists every stored player exactly once after partially failed writes', async () => {
    const faults = new StatementFaults(seededStream(1, 'faults'), 0.8)
    const faulty = server(undefined, faults.on(connection))
    const ids = Array.from({ length: 70 }, (_, index) => `faulty ${index}`)
    const failures: unknown[] = []
    await Promise.all(
      ids.map(async (id) => {
        for (const score of [20n, 10n]) await faulty.write(id, score).catch((error) => failures.push(error))
      }),
    )
    await faults.heal()
    expect(failures.length).toBeGreaterThan(0)
    const ranking = await server().best()
    for (const id of ids) {
      const state = await server().read(id)
      expect(ranking.filter((player) => player.id === id)).toMatchObject(state ? [{ id, state }] : [])
    }
  })

  it('[PLAYER-5] restores an entry that was lost in a site failure, without another write', async () => {
    const lostSite = server(async ({ isRead, isLocal }, send) => (!isRead && isLocal ? {} : send()))
    await lostSite.write('unranked', 5n)
    const reader = server()
    let ranked: bigint[] = []
    for (let tries = 0; tries < 200 && ranked.length === 0; tries++) {
      ranked = await reader.ranked('unranked')
      reader.skipTime(5_000)
    }
    expect(ranked).toEqual([5n])
  })
})

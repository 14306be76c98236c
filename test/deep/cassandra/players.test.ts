import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { toState } from '#src/backend/players/player-row.ts'
import { StatementFaults } from './faults/statement-faults.ts'
import {
  BLUE,
  connection,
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

describe('writes from several sites', () => {
  it('[PLAYER-4] a delayed older score does not replace a newer score', async () => {
    const distant = distantServer()
    const older = distant.write('delayed', 7n, { ...stamped(7), metadata: RED }, NOW + SECOND)
    await distant.sent
    await server().write('delayed', 8n, { ...stamped(8), metadata: BLUE })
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

  it('[PLAYER-8] a lagging site gives a client the stamp that another site stored', async () => {
    const { timestamp } = await server().write('floor', 8n, {}, HOUR_AHEAD)
    expect(await laggingServer().write('floor', 7n, { stamp: 0n })).toMatchObject({ timestamp })
  })

  it('[PLAYER-2] a lagging site keeps metadata that it has not received yet', async () => {
    await server().write('unseen', 9n, { metadata: RED })
    const state = await laggingServer().write('unseen', 2n, {}, NOW + SECOND)
    expect(state).toMatchObject({ score: 2n, metadata: RED.text })
    expect(await server().read('unseen')).toEqual(toState(state))
  })

  it('[PLAYER-8] a lagging site overwrites a score from a clock that is an hour ahead', async () => {
    const first = await server().write('clock', 2n, { metadata: RED }, HOUR_AHEAD)
    const second = await laggingServer().write('clock', 1n)
    expect(second).toMatchObject({ score: 1n, metadata: RED.text })
    expect(second.timestamp).toBeGreaterThan(first.timestamp)
    expect(await server().read('clock')).toEqual(toState(second))
  })

  it('[SITE-1] a write without a stamp waits for one round trip to another site', async () => {
    await server().write('fast', 1n, { metadata: RED })
    // No other site responds until both statements are in flight, so sequential ones would time out.
    const bothSent = Promise.withResolvers<void>()
    let crossSite = 0
    const counted = server(async ({ isLocal }, send) => {
      if (isLocal) return send()
      if (++crossSite === 2) bothSent.resolve()
      return bothSent.promise.then(send)
    })
    await counted.write('fast', 2n)
    expect(crossSite).toBe(2)
  })

  it('[SITE-1] a stamped write takes three statements, of which one waits for another site', async () => {
    await server().write('cheap', 1n, { metadata: RED })
    const areLocal: boolean[] = []
    const counted = server(({ isLocal }, send) => {
      areLocal.push(isLocal)
      return send()
    })
    await counted.write('cheap', 2n, stamped(1))
    await counted.write('cheap', 0n, stamped(2))
    expect(areLocal).toEqual([true, true, false, true, false, true])
    const entries = await keyspace.cql('SELECT player_id FROM KS.players_by_score')
    expect(entries.filter((entry) => entry['player_id'] === 'cheap')).toHaveLength(1)
  })

  it('[SITE-1] writes do not wait for a QUORUM read from an unresponsive site', async () => {
    const store = server(({ isRead, isQuorum }, send) =>
      isRead && isQuorum ? new Promise(() => {}) : send(),
    )
    expect(await store.write('hedged', 5n)).toMatchObject({ score: 5n })
    expect(await store.write('hedged', 6n, { stamp: 0n })).toMatchObject({ score: 5n })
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
        for (const score of [20n, 10n, 30n])
          await faulty.write(id, score).catch((error) => failures.push(error))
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

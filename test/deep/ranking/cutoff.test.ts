import { describe, expect, it } from '@jest/globals'
import { playerIds, trimmedCluster } from './ranking-cluster.ts'

const MINUTE_MS = 60_000
const FOREVER = new Promise<never>(() => {})
const LEADERS = playerIds(0, 950)

describe('trimming the ranking', () => {
  it('keeps 1,000 players even if all scores are equal', async () => {
    const { addServer, indexedIds, trueTop } = await trimmedCluster(() => 7)
    expect(await indexedIds()).toHaveLength(1_000)
    expect(await addServer().top()).toEqual(trueTop())
  })

  it('follows rising scores without a reader or another scan', async () => {
    const { addServer, advance, indexedIds, scans } = await trimmedCluster()
    await addServer().write(playerIds(1_000, 1_300), (index) => 20_000 + index)
    await advance(MINUTE_MS)
    expect(await indexedIds()).toHaveLength(1_000)
    expect(scans()).toBe(1)
  })

  it('a low score takes two statements, and an idle server sends none', async () => {
    const { addServer, advance } = await trimmedCluster()
    const statements: string[] = []
    const server = addServer((statement) => statements.push(statement))
    await server.write(['low'], () => 1)
    await advance(10_000)
    statements.length = 0
    await server.write(['low'], () => 2)
    expect(statements).toEqual(['readRows', 'putScore'])

    await advance(3 * MINUTE_MS)
    statements.length = 0
    await advance(10 * MINUTE_MS)
    expect(statements).toEqual([])
  })

  it.each([
    [200, 0],
    [1_000, 1],
  ])('%d accounts that keep rising and falling cause %d scans', async (accounts, refills) => {
    const { addServer, advance, scans, trueTop } = await trimmedCluster()
    const server = addServer()
    for (let round = 0; round < 3; round++) {
      for (const score of [50_000, 0]) {
        await server.write(playerIds(5_000, 5_000 + accounts), () => score)
        if (round >= refills) expect(await server.top()).toEqual(trueTop())
        await advance(MINUTE_MS)
      }
    }
    expect(scans()).toBe(1 + refills)
  })

  it('resumes an hour after a refill', async () => {
    const { addServer, advance, indexedIds } = await trimmedCluster()
    const server = addServer()
    await server.write(LEADERS, () => 0)
    await advance(62 * MINUTE_MS)
    expect(new Set(await indexedIds()).size).toBe(1_200)

    await server.top()
    await advance(MINUTE_MS)
    expect(await indexedIds()).toHaveLength(1_000)
  })
})

describe('refilling the ranking', () => {
  it('[PLAYER-461] the top is short but correct until one of 100 servers has scanned', async () => {
    const { addServer, advance, scans, trueTop } = await trimmedCluster()
    const server = addServer()
    await server.write(LEADERS, () => 0)
    expect(await server.top()).toEqual(trueTop().slice(0, 50))

    // All servers try to take the lease at once.
    const released = Promise.withResolvers<void>()
    for (const id of playerIds(0, 100))
      await addServer((statement) => statement === 'replaceState' && released.promise).write([id], () => 1)
    server.stop()
    await advance(45_000)
    released.resolve()
    await advance(20_000)
    expect(await server.top()).toEqual(trueTop())
    expect(scans()).toBe(2)
  })

  it('[PLAYER-461] follows a season reset within a minute, without a reader', async () => {
    const { addServer, advance, trueTop } = await trimmedCluster()
    await addServer().write(playerIds(0, 4_100).toReversed(), () => 0)
    await advance(MINUTE_MS)
    expect(await addServer().top()).toEqual(trueTop())
  })

  it.each([
    ['scanScores', 1],
    ['putEntry', LEADERS.length + 100],
    ['replaceState', 4],
  ])('[PLAYER-461] another server takes over after a crash at %s', async (crashAt, count) => {
    const { addServer, advance, trueTop } = await trimmedCluster()
    let sent = 0
    const crashing = addServer((statement) => {
      if (statement === crashAt) sent++
      return sent >= count && FOREVER
    })
    await crashing.write(LEADERS, () => 0)
    await advance(MINUTE_MS)

    const server = addServer()
    expect(await server.top()).toEqual(trueTop().slice(0, 50))
    await advance(MINUTE_MS)
    expect(await server.top()).toEqual(trueTop())
  })

  it('[PLAYER-461] a delayed trim does not delete the refilled entries', async () => {
    const { addServer, advance, trueTop } = await trimmedCluster()
    const released = Promise.withResolvers<void>()
    await addServer((statement) => statement === 'trimEntries' && released.promise).top()
    await advance(MINUTE_MS)

    const server = addServer()
    await server.write(LEADERS, () => 0)
    await advance(MINUTE_MS)
    released.resolve()
    await advance(1)
    expect(await server.top()).toEqual(trueTop())
  })

  it('[PLAYER-461] includes the scores of a server that never learns of the refill', async () => {
    const { addServer, advance, database, indexedIds, scans } = await trimmedCluster()
    await addServer().write(LEADERS, () => 0)
    await advance(20_000)

    const hasRefillBegun = () => database.rankingState?.isRefilling || scans() > 1
    const stale = addServer((statement) => statement === 'readState' && hasRefillBegun() && FOREVER)
    const ids = playerIds(5_000, 5_040)
    for (const id of ids) {
      await stale.write([id], () => 5)
      await advance(1_000)
    }
    expect(await indexedIds()).toEqual(expect.arrayContaining(ids))
  })

  it('[PLAYER-461] includes a score that was in flight during the whole refill', async () => {
    const { addServer, advance, indexedIds } = await trimmedCluster()
    const released = Promise.withResolvers<void>()
    const slow = addServer((statement) => statement === 'putScore' && released.promise)
    await slow.top()
    const write = slow.write(['late'], () => 5)

    await addServer().write(LEADERS, () => 0)
    await advance(MINUTE_MS)
    released.resolve()
    await write
    expect(await indexedIds()).toContain('late')
  })

  it('[PLAYER-11] does not restore the ID of a player who is erased after the scan', async () => {
    const { addServer, advance, indexedIds, scans } = await trimmedCluster()
    const released = Promise.withResolvers<void>()
    const server = addServer((statement) => statement === 'putEntry' && scans() > 1 && released.promise)
    await server.write(LEADERS, () => 0)
    await advance(MINUTE_MS)

    for (const id of ['player 950', 'player 1150']) await addServer().erase(id)
    released.resolve()
    await advance(1)
    const ids = await indexedIds()
    expect(['player 950', 'player 1150', 'player 1151'].filter((id) => ids.includes(id))).toEqual([
      'player 1151',
    ])
  })

  it('[PLAYER-461] rebuilds the ranking after a restore, which omits the cutoff', async () => {
    const { addServer, advance, database, trueTop } = await trimmedCluster()
    database.rankingState = undefined
    const server = addServer()
    await server.write(LEADERS, () => 0)
    await advance(MINUTE_MS)
    expect(await server.top()).toEqual(trueTop())
  })
})

import { describe, expect, it } from '@jest/globals'
import { PlayerService } from '#src/backend/players/player-service.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { requestContext } from '#support/request-context.ts'
import { playerIds, trimmedCluster } from './ranking-cluster.ts'

const LEADERS = playerIds(0, 950)

const timeOut = () => Promise.reject(new StoreUnavailableError('timed out'))

describe('the ranking on a failing store', () => {
  it('[PLAYER-461] a refill continues its scan after a page fails', async () => {
    const { addServer, advance, scans, trueTop } = await trimmedCluster()
    let pages = 0
    const server = addServer(
      (statement) => statement === 'scanScores' && ++pages > 1 && pages < 9 && timeOut(),
    )
    await server.write([...LEADERS, ...playerIds(2_000, 3_000)], () => 0)
    await advance(75_000)
    expect(await server.top()).toEqual(trueTop())
    expect(scans()).toBe(2)
  })

  it.each(['request', 'response'])(
    '[PLAYER-461] a refill ends although every other lease %s is lost',
    async (lost) => {
      const { addServer, advance, scans, trueTop } = await trimmedCluster()
      let writes = 0
      const lose = (statement: string) => statement === 'replaceState' && ++writes % 2 === 1 && timeOut()
      const server = lost === 'request' ? addServer(lose) : addServer(undefined, lose)
      await server.write(LEADERS, () => 0)
      await advance(80_000)
      expect(await server.top()).toEqual(trueTop())
      expect(scans()).toBe(2)
    },
  )

  it('[PLAYER-461] a server whose scan keeps failing gives up the lease', async () => {
    const { addServer, advance, trueTop } = await trimmedCluster()
    let hasScanned = false
    const failing = addServer((statement) => {
      hasScanned ||= statement === 'scanScores'
      return hasScanned && statement !== 'replaceState' && timeOut()
    })
    await failing.write(LEADERS, () => 0)
    await advance(90_000)

    const server = addServer()
    expect(await server.top()).toHaveLength(50)
    await advance(60_000)
    expect(await server.top()).toEqual(trueTop())
  })

  it('is trimmed even if it cannot be read', async () => {
    const { addServer, advance, indexedIds } = await trimmedCluster()
    const server = addServer((statement) => statement === 'readEntries' && timeOut())
    await server.write(['low'], () => 0)
    await advance(10_000)
    await server.write(LEADERS, () => 0)
    await advance(60_000)
    expect(await indexedIds()).toHaveLength(50)
  })

  it('is not read below the cutoff, where tombstones collect', async () => {
    const { addServer } = await trimmedCluster()
    const pages: unknown[] = []
    const server = addServer(undefined, (statement, page) => statement === 'readEntries' && pages.push(page))
    await server.top()
    await server.write(LEADERS, () => 0)
    pages.length = 0
    await server.top()
    expect(pages.flat()).toHaveLength(50)
  })
})

describe('the cached leaderboard on a failing store', () => {
  it('[PLAYER-463] shares a slow read until it ends', async () => {
    const { addServer, advance, runtime } = await trimmedCluster()
    const released = Promise.withResolvers<void>()
    const { store } = addServer((statement) => statement === 'readEntries' && released.promise)
    const players = new PlayerService(store, runtime, [])
    const leader = async () => (await players.cachedBest(1, requestContext(runtime)))[0]

    const first = leader()
    await advance(1_500)
    const second = leader()
    released.resolve()
    expect(await second).toBe(await first)
    expect(await leader()).not.toBe(await first)
  })

  it('[PLAYER-463] drops a player whose erasure fails halfway', async () => {
    const { addServer, advance, runtime } = await trimmedCluster()
    const { store } = addServer((statement) => statement === 'findEntries' && timeOut())
    const players = new PlayerService(store, runtime, [])
    await players.cachedBest(1, requestContext(runtime))

    const erasure = players.erase('player 0', async () => [], requestContext(runtime))
    await Promise.all([expect(erasure).rejects.toThrow('outcome is unknown'), advance(500)])
    expect(await players.cachedBest(1, requestContext(runtime))).toMatchObject([{ id: 'player 1' }])
  })
})

import { describe, expect, it } from '@jest/globals'
import { MAX_REGISTERED_PLAYERS } from '#src/backend/live/scores/registrations.ts'
import { scoreCluster } from './score-cluster.ts'

const playerIds = (length: number) => Array.from({ length }, (_, index) => `player-${index}`)
/** Enough players that every server is the home of some. */
const PLAYERS = playerIds(30)
const allWith = (score: number) => new Map(PLAYERS.map((id) => [id, score]))

async function threeServers() {
  const cluster = scoreCluster()
  const [writer, watcher, other] = [cluster.start('a'), cluster.start('b'), cluster.start('c')]
  await cluster.advance(1_000)

  const putAll = async (score: number, server = writer) => {
    for (const id of PLAYERS) await server.put(id, score)
  }
  return { ...cluster, writer, watcher, other, putAll }
}

describe('a score', () => {
  it('[LOAD-501] costs an uninvolved server under 10 bytes, and keeps reaching a watcher', async () => {
    const { watcher, other, putAll, advance } = await threeServers()
    const client = await watcher.watch(PLAYERS)

    for (let score = 0; score < 20; score++) {
      await putAll(score)
      await advance(10_000)
      expect(client.scores()).toEqual(allWith(score))
    }

    expect(other.received.join()).not.toContain('"score"')
    expect(other.received.join().length / (20 * PLAYERS.length)).toBeLessThan(10)
  })

  it('[LIVE-3] arrives even if its message also holds a score that is invalid', async () => {
    const { writer, watcher, advance } = await threeServers()
    const client = await watcher.watch('all')
    writer.scoreRouter.playerChanged('mallory', { score: 1n, timestamp: 10n ** 30n })
    await writer.put('ann', 1)

    await advance(1_000)
    expect([...client.scores().keys()]).toEqual(['ann'])
    expect(watcher.discarded).toEqual(['score_event'])
  })

  it('[PLAYER-11] is not sent to a new watcher after it was removed', async () => {
    const { writer, watcher, advance } = await threeServers()
    await writer.put('ann', 1)
    await writer.remove('ann')

    const client = await watcher.watch(['ann'])
    await advance(1_000)
    expect(client.scores().size).toBe(0)
  })

  it('[PLAYER-11] is not sent if its write finishes after a later removal', async () => {
    const { writer, watcher, advance } = await threeServers()
    for (const id of ['ann', 'ben']) writer.scoreRouter.playerRemoved(id, 5n)
    writer.scoreRouter.playerChanged('ann', { score: 1n, timestamp: 5n })
    writer.scoreRouter.playerChanged('ben', { score: 1n, timestamp: 6n })

    const client = await watcher.watch('all')
    await advance(1_000)
    expect([...client.scores().keys()]).toEqual(['ben'])
  })

  it('[LIVE-442] is counted as dropped if it is queued or saved during a shutdown', async () => {
    const { writer, watcher, advance } = await threeServers()
    await watcher.watch('all')
    await advance(1_000)

    await writer.put('ann', 1)
    writer.scoreRouter.stop()
    await advance(100)
    await writer.put('ben', 1)
    await advance(100)
    expect(writer.dropped.filter((kind) => kind === 'score')).toHaveLength(2)
  })

  it('[LIVE-441] reaches a watcher that was rejected while the registrations were full', async () => {
    const { start, advance } = scoreCluster()
    const watcher = start('a')
    await advance(1_000)
    watcher.scoreRouter.watch(playerIds(MAX_REGISTERED_PLAYERS))
    const client = await watcher.watch(['ann'])
    expect(watcher.dropped).toEqual(['score_route'])
    await advance(10_000)

    await start('b').put('ann', 1)
    await advance(1_000)
    expect(client.scores().get('ann')).toBe(1)
  })
})

it('[LIVE-441] registrations move to a new server immediately, but at most every 2 s', async () => {
  const { start, watcher, advance } = await threeServers()
  await watcher.watch(PLAYERS)
  await advance(3_000)

  const first = start('d')
  await advance(500)
  expect(first.received).toHaveLength(1)

  const second = start('e')
  await advance(1_000)
  expect(second.received).toHaveLength(0)
  await advance(1_000)
  expect(second.received).toHaveLength(1)
})

describe.each([
  ['some players', PLAYERS],
  ['the top', 'top'],
  ['all players', 'all'],
] as const)('a server that watches %s', (_name, watched) => {
  it('[LIVE-441] gets a score that is written just after its snapshot, through any server', async () => {
    const { watcher, other, putAll, advance } = await threeServers()
    await putAll(1)
    await advance(15_000)

    const client = await watcher.watch(watched)
    await putAll(2)
    await advance(1_000)
    expect(client.scores()).toEqual(allWith(2))

    await putAll(3, other)
    await advance(2_000)
    expect(client.scores()).toEqual(allWith(3))
  })

  it('[LIVE-441] gets the scores that are written while one server dies and another joins', async () => {
    const { start, watcher, other, putAll, advance } = await threeServers()
    const client = await watcher.watch(watched)
    await advance(3_000)

    other.kill()
    await putAll(1, start('d'))
    await advance(1_000)
    expect(client.scores()).toEqual(allWith(1))

    // A second change has to wait for the next rebuild of the ring.
    await putAll(2, start('e'))
    await advance(2_000)
    expect(client.scores()).toEqual(allWith(2))
  })

  it('[LIVE-441] gets the scores that were written while its peers suspected it', async () => {
    const { network, watcher, putAll, advance } = await threeServers()
    const client = await watcher.watch(watched)
    await putAll(1)
    await advance(2_000)

    network.suspect = 'b'
    await advance(1_000)
    await putAll(2)
    network.suspect = ''
    await advance(2_000)
    expect(client.scores()).toEqual(allWith(2))
  })

  it.each([
    [500, 3_000],
    [8_000, 70_000],
  ])('[LIVE-441] recovers from %d ms of lost messages within %d ms', async (lossMs, recoveryMs) => {
    const { network, watcher, putAll, advance } = await threeServers()
    network.isDown = true
    const client = await watcher.watch(watched)
    await putAll(1)
    await advance(lossMs)

    network.isDown = false
    await advance(recoveryMs)
    await putAll(2)
    await advance(2_000)
    expect(client.scores()).toEqual(allWith(2))
  })

  it('[LOAD-501] gets no more scores soon after its last client leaves', async () => {
    const { watcher, putAll, advance } = await threeServers()
    const client = await watcher.watch(watched)
    await putAll(1)
    await advance(2_000)
    client.leave()
    await advance(10_000)

    watcher.received.length = 0
    await putAll(2)
    await advance(1_000)
    expect(watcher.received).toEqual([])
  })

  it('[LOAD-501] sends nothing more when a client turns the watch on and off', async () => {
    const { watcher, other, advance } = await threeServers()
    for (let round = 0; round < 8; round++) {
      const client = await watcher.watch(watched)
      client.leave()
      await advance(1_000)
    }
    expect(other.received).toHaveLength(1)
  })
})

describe('the top on another server', () => {
  async function watchingTop() {
    const servers = await threeServers()
    for (const [score, id] of playerIds(200).entries()) await servers.writer.put(id, score)
    await servers.advance(15_000)
    return { ...servers, client: await servers.watcher.watch('top') }
  }

  it('[LIVE-13, LOAD-501] follows rises and falls, without the scores that are too low for it', async () => {
    const { writer, watcher, other, client, advance } = await watchingTop()
    await writer.put('player-199', -1)
    await other.put('player-0', 1_000)
    await writer.put('player-1', 1_001)
    await other.put('player-1', -2)
    await writer.put('player-2', -777)
    await advance(2_000)

    expect(client.scores()).toEqual(await writer.storedTop())
    expect(watcher.received.join()).not.toContain('-777')
  })

  it('[LIVE-13] admits lower scores after all of the leaders fall', async () => {
    const { writer, watcher, client, advance } = await watchingTop()
    for (const [index, id] of playerIds(200).entries()) await writer.put(id, -100 - index)
    await advance(2_000)
    await Promise.all([watcher.subscriptions.poll(), advance(0)])

    await writer.put('newcomer', -1)
    await advance(6_000)
    expect(client.scores()).toEqual(await writer.storedTop())
  })
})

describe('a flood', () => {
  const state = { score: 1n, timestamp: 1n, metadata: JSON.stringify({ note: 'x'.repeat(1_000) }) }

  async function flood(scores: number) {
    const { writer, watcher, network, advance } = await threeServers()
    const client = await watcher.watch('all')
    await advance(1_000)
    for (const id of playerIds(scores)) writer.scoreRouter.playerChanged(id, state)
    const countDropped = () => writer.dropped.filter((kind) => kind === 'score').length
    return { client, network, advance, countDropped }
  }

  it('[LIVE-442] of large scores arrives at 5,000 per second, and the overflow is counted', async () => {
    const { client, advance, countDropped } = await flood(4_000)
    await advance(600)
    expect(client.scores().size).toBeGreaterThan(3_000)
    expect(countDropped()).toBeGreaterThan(0)
    expect(client.scores().size + countDropped()).toBe(4_000)
  })

  it('[LIVE-442] of scores for an unreachable server is dropped and counted', async () => {
    const { network, advance, countDropped } = await flood(100)
    network.isDown = true
    await advance(6_000)
    expect(countDropped()).toBe(100)
  })
})

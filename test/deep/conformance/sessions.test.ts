// Scores and the life cycle of a session, on healthy servers.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect } from '@jest/globals'
import { FeedClient } from '#support/e2e/live-server.ts'
import { Cluster, DUEL, NO_PROCESSES } from '#support/conformance/cluster.ts'
import { scenario } from './scenario.ts'

let cluster: Cluster

beforeAll(async () => {
  // With a second server, a slow response could make a client switch to it.
  cluster = await Cluster.startMainOnly({ duel: DUEL }, NO_PROCESSES)
})

afterAll(() => cluster[Symbol.asyncDispose]())

const playerPath = (userId: string) => `players/${encodeURIComponent(userId)}`

scenario(
  '[PLAYER-11] Scores: saves and watches non-ASCII text, and reports a deletion',
  async ({ join, unique }) => {
    const player = await join(cluster.url, { user_id: `Zoë/玩家 "🎮" ${unique}` })
    const metadata = { имя: 'Ёж 🦔', escapes: '"\\\n\t', nested: [1.5, -2, null, { on: true }] }
    const score = Number.MAX_SAFE_INTEGER
    await player.call('watch', { players: [player.userId] })
    expect(await player.save(score, metadata)).toBe(true)
    expect(await cluster.get(playerPath(player.userId))).toMatchObject({ score, metadata })
    expect(await player.event('player', (event) => event['score'] === score)).toEqual({
      player: player.userId,
      score,
      metadata,
    })
    await fetch(`${cluster.url}/game/${playerPath(player.userId)}`, { method: 'DELETE' })
    expect(await player.event('removed')).toEqual({ player: player.userId })
  },
)

scenario('[CLIENT-2] Scores: watches the top players again after a reconnect', async ({ cleanup, join }) => {
  const network = await cluster.openNetwork(cleanup)
  const [player, other] = await Promise.all([join(network.url), cluster.startOpponent(cleanup)])
  const sees = (score: number) =>
    player.event('player', (event) => event['player'] === other.userId && event['score'] === score)
  await player.call('watch', { players: 'top' })
  other.setScore(1)
  await sees(1)
  network.drop()
  other.setScore(2)
  await sees(2)
})

scenario(
  '[CLIENT-11] Scores: a score and a watch in every frame stay within the rate limit',
  async ({ join }) => {
    const player = await join(cluster.url)
    const metadata = { text: '€'.repeat(4_000) }
    for (let frame = 1; frame <= 120; frame++) {
      // Long IDs make the client hold back each score for about as long as it would wait for a response.
      void player.call('watch', {
        players: Array.from({ length: 100 }, (_, index) => `${frame + index}`.padEnd(128, 'x')),
      })
      void player.call('score', { score: frame, metadata })
      await sleep(16)
    }
    expect(await player.call('saved')).toBe(true)
    expect(await cluster.get(playerPath(player.userId))).toMatchObject({ score: 120, metadata })
    expect(player.history).toEqual(['live'])
  },
)

scenario(
  "[PLAYER-4] Scores: the last score wins although another device's clock is ahead",
  async ({ join }) => {
    const player = await join(cluster.url)
    const otherDevice = new FeedClient(cluster.url, player.sessionId)
    await otherDevice.next('session')
    otherDevice.sendJson({ type: 'score', score: 1, write: Date.now() + 3_600_000 })
    await otherDevice.next('saved')
    otherDevice.socket.close()
    expect(await player.save(999, { sword: 'epic' })).toBe(true)
    expect(await cluster.get(playerPath(player.userId))).toMatchObject({
      score: 999,
      metadata: { sword: 'epic' },
    })
  },
)

scenario('[CLIENT-7, CLIENT-10] Invalid arguments: fail without closing the connection', async ({ join }) => {
  const player = await join(cluster.url)
  await player.call('score', { score: 1, metadata: { team: 'red' } })
  for (const [call, fields] of [
    ['watch', { players: [''] }],
    ['watch', { players: Array.from({ length: 101 }, (_, index) => `player-${index}`) }],
    ['score', { score: 2, metadata: { text: 'x'.repeat(5_000) } }],
    ['score', { score: 2, metadata: ['not an object'] }],
    ['start', { user_id: ' ' }],
  ] as const)
    await expect(player.call(call, fields)).rejects.toMatchObject({ code: 'invalid_argument' })
  expect(await player.call('saved')).toBe(true)
  expect(await cluster.get(playerPath(player.userId))).toMatchObject({ score: 1, metadata: { team: 'red' } })
  expect(player.history).toEqual(['live'])
})

scenario('[CLIENT-7] Exit: saves the last score first, and is safe to repeat', async ({ join }) => {
  const player = await join(cluster.url)
  void player.call('score', { score: 7 })
  await player.call('exit')
  expect(await cluster.get(playerPath(player.userId))).toMatchObject({ score: 7 })
  expect(await cluster.get(`sessions/${player.sessionId}`)).toMatchObject({ status: 'exited' })
  await player.call('exit')
  expect(await player.save(8)).toBe(false)
  await player.event('ended')
  expect(player.history).toEqual(['live', 'exited'])
})

scenario('[CLIENT-7] Exit: works after a disconnect, which leaves the session active', async ({ join }) => {
  const player = await join(cluster.url)
  await player.call('disconnect')
  expect(await cluster.get(`sessions/${player.sessionId}`)).toMatchObject({ status: 'active' })
  await player.call('exit')
  expect(await cluster.get(`sessions/${player.sessionId}`)).toMatchObject({ status: 'exited' })
})

scenario(
  '[CLIENT-12] Replaced connection: stops without reconnecting, and can still exit',
  async ({ join }) => {
    const player = await join(cluster.url)
    const tabs = Array.from(
      { length: 8 },
      () => new FeedClient(cluster.urlOf(player.region), player.sessionId),
    )
    await player.event('ended')
    await player.call('exit')
    for (const tab of tabs) expect(await tab.ended).toMatch(/^1000 /)
    expect(player.history).toEqual(['live', 'replaced'])
  },
)

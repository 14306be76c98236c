import { afterEach, beforeEach, expect, it, jest } from '@jest/globals'
import { mock } from 'node:test'
import { parsingCost, readingCost, REQUESTS } from '#src/backend/admission/rate-limiter.ts'
import { TokenBuckets } from '#src/base/token-buckets.ts'
import { MAX_BEST_PLAYERS } from '#src/backend/players/player.ts'
import { connectedSession, FakeSocket, useFakeSockets } from './fake-socket.ts'
import { enableMockTimers } from '#support/mock-timers.ts'

const FRAME_MS = 4

useFakeSockets()

beforeEach(() => {
  enableMockTimers({ apis: ['setTimeout', 'setInterval', 'Date'], now: 1_000_000 })
  jest.spyOn(performance, 'now').mockImplementation(() => Date.now())
})

afterEach(() => {
  jest.restoreAllMocks()
  mock.timers.reset()
})

/** Calls `onFrame` 250 times per second of virtual time. The server responds in every frame. */
function run(ms: number, onFrame: (frame: number) => void = () => {}): void {
  for (let frame = 0; frame < ms / FRAME_MS; frame++) {
    onFrame(frame)
    FakeSocket.newest.receive()
    mock.timers.tick(FRAME_MS)
  }
}

const sentMessages = () =>
  FakeSocket.all.flatMap(({ sent }) => sent).map(({ text, atMs }) => ({ ...JSON.parse(text), atMs }))

/** What the server charges for a message. */
function messageCost(text: string): number {
  const { players = [] } = JSON.parse(text)
  return 1 + parsingCost(text.length) + readingCost(players === 'top' ? MAX_BEST_PLAYERS : players.length)
}

const names = (count: number, frame: number) => Array.from({ length: count }, (_, at) => `p${frame + at}`)
const LARGEST_METADATA = { text: 'a'.repeat(4_085) }

it.each<[string, object | undefined, (frame: number) => 'top' | string[]]>([
  ['scores', undefined, () => 'top'],
  ['scores with the largest metadata', LARGEST_METADATA, () => 'top'],
  ['scores and one new player to watch', undefined, (frame) => names(1, frame)],
  ['the largest metadata and 100 new players to watch', LARGEST_METADATA, (frame) => names(100, frame)],
])('[CLIENT-11] %s in every frame use less than half of the rate limit', (_what, metadata, playersAt) => {
  const { session, socket } = connectedSession()
  run(10_000, (frame) => {
    session.setScore(frame, metadata)
    session.watch(playersAt(frame))
  })
  run(2_000)
  const messages = sentMessages()
  // Two tabs that send the same messages at the same moments fit in the server's limit.
  let nowMs = 0
  const limiter = new TokenBuckets({ monotonicNowMs: () => nowMs }, REQUESTS.player)
  for (const { text, atMs } of socket.sent) {
    nowMs = atMs
    expect(limiter.tryCharge('ann', 2 * messageCost(text))).toBe(true)
  }
  const scores = messages.filter(({ type }) => type === 'score')
  expect(scores.length).toBeGreaterThan(5)
  expect(scores.at(-1).score).toBe(2_499)
  expect(messages.findLast(({ type }) => type === 'watch').players).toEqual(playersAt(2_499))
  session.disconnect()
})

it('[CLIENT-11] watching the same players again does not send a message or delay scores', () => {
  const { session } = connectedSession()
  run(10_000, (frame) => {
    session.watch('top')
    session.setScore(frame, { team: 'red' })
  })
  const types = sentMessages().map(({ type }) => type)
  expect(types.filter((type) => type === 'watch')).toHaveLength(1)
  expect(types.filter((type) => type === 'score').length).toBeGreaterThan(90)
  session.disconnect()
})

it('[CLIENT-11] metadata is resent until it is stored, even if newer scores are waiting', () => {
  const { session, socket } = connectedSession()
  session.setScore(1, { team: 'red' })
  run(1_000)
  session.setScore(2)
  run(1_000)
  socket.receive({ type: 'saved', write: sentMessages()[0].write })
  session.setScore(3)
  run(1_000)
  expect(sentMessages().map(({ metadata }) => metadata)).toEqual([
    { team: 'red' },
    { team: 'red' },
    undefined,
  ])
  session.disconnect()
})

it('[CLIENT-11] after close code 4429, the client waits for the rate limit to refill and then resends', () => {
  const { session, socket } = connectedSession()
  session.watch(['bob'])
  session.setScore(1)
  run(2_000)
  socket.closeWith(4429)
  run(1_900)
  expect(FakeSocket.all).toHaveLength(1)
  run(200)
  expect(FakeSocket.all).toHaveLength(2)
  expect(FakeSocket.newest.sent.map(({ text }) => JSON.parse(text))).toMatchObject([
    { players: ['bob'] },
    { score: 1 },
  ])
  session.disconnect()
})

it('[CLIENT-2] the client keeps retrying when the runtime blocks a socket URL', () => {
  const { session, socket } = connectedSession()
  const forbidden = jest.fn(() => {
    throw new DOMException('insecure WebSocket on an HTTPS page', 'SecurityError')
  })
  Object.assign(globalThis, { WebSocket: forbidden })
  socket.closeWith(1006)
  run(500)
  expect(forbidden).toHaveBeenCalled()
  Object.assign(globalThis, { WebSocket: FakeSocket })
  run(2_000)
  expect(FakeSocket.all).toHaveLength(2)
  session.disconnect()
})

it('[CLIENT-11] a watch with long player IDs is also throttled by its size', () => {
  const { session, socket } = connectedSession()
  run(10_000, (frame) => session.watch(names(100, frame).map((name) => name.padEnd(128, 'x'))))
  const costs = socket.sent.map(({ text }) => messageCost(text))
  expect(costs.length).toBeGreaterThan(3)
  // 20 units per second and a burst of 25; the last message is paid for later.
  expect(costs.slice(0, -1).reduce((sum, cost) => sum + cost)).toBeLessThanOrEqual(225)
  session.disconnect()
})

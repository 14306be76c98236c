import { expect, it } from '@jest/globals'
import { SlowPeers } from '#src/backend/regions/discovery/slow-peers.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

function peerThatRespondsAfter(responseMs: number) {
  const { runtime, advance } = manualRuntime()
  const topics: string[] = []
  const load = { isLoopSaturated: false }
  const peers = new SlowPeers({
    async send(_name, topic, _message, timeoutMs) {
      topics.push(topic)
      await runtime.sleep(Math.min(responseMs, timeoutMs))
      return responseMs < timeoutMs
    },
    load,
    runtime,
  })
  return { peers, topics, load, advance }
}

it('[LOAD-2331] a frozen peer gets one long ping at a time, however many messages it misses', async () => {
  const { peers, topics, advance } = peerThatRespondsAfter(Infinity)
  for (let count = 0; count < 8; count++) {
    void peers.send('eu', 'matches', '')
    await advance(1_000)
  }
  expect(topics.filter((topic) => topic === 'ping')).toHaveLength(1)
})

it('[LOAD-2331] a peer that has left is no longer slow, so its next run gets the short timeout', async () => {
  const { peers, advance } = peerThatRespondsAfter(2_000)
  void peers.send('eu', 'matches', '')
  await advance(3_000)
  expect(peers.isSlow('eu')).toBe(true)

  peers.forget('eu')
  expect(peers.isSlow('eu')).toBe(false)
})

it.each([
  [999, false],
  [1_000, true],
])('[LOAD-2331] a peer that responds after %i ms is slow: %s', async (responseMs, isSlow) => {
  const { peers, topics, advance } = peerThatRespondsAfter(responseMs)
  void peers.send('eu', 'matches', '', 5_000)
  await advance(responseMs + 9_999)
  expect([peers.isSlow('eu'), peers.isSlow('us'), topics]).toEqual([isSlow, false, ['matches']])
  await advance(1)
  expect(peers.isSlow('eu')).toBe(false)
})

it.each([
  [7_999, true],
  [8_000, false],
])('[LOAD-2330] a saturated server waits for a response after %i ms: %s', async (responseMs, isInTime) => {
  const { peers, topics, load, advance } = peerThatRespondsAfter(responseMs)
  load.isLoopSaturated = true
  const response = peers.send('eu', 'matches', '')
  await advance(8_000)
  expect([await response, topics]).toEqual([isInTime, ['matches']])
})

it('[LOAD-2331] a peer that never responds is not slow, and gets a long ping after each missed message', async () => {
  const { peers, topics, advance } = peerThatRespondsAfter(Infinity)
  for (let count = 0; count < 2; count++) {
    void peers.send('eu', 'matches', '')
    await advance(9_000)
  }
  expect([peers.isSlow('eu'), topics]).toEqual([false, ['matches', 'ping', 'matches', 'ping']])
})

import { expect, it } from '@jest/globals'
import { SlowPeers } from '#src/backend/regions/discovery/slow-peers.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

function peerThatRespondsAfter(responseMs: number) {
  const { runtime, advance } = manualRuntime()
  const topics: string[] = []
  const peers = new SlowPeers({
    async send(_name, topic, _message, timeoutMs) {
      topics.push(topic)
      await runtime.sleep(Math.min(responseMs, timeoutMs))
      return responseMs < timeoutMs
    },
    load: { isLoopSaturated: false },
    runtime,
  })
  return { peers, topics, advance }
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

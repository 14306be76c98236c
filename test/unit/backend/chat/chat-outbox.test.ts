import { expect, it } from '@jest/globals'
import { ChatOutbox } from '#src/backend/chat/chat-outbox.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const TIMEOUT_MS = 1_000

/** No peer ever acknowledges a batch. */
function createOutbox() {
  const { runtime, advance } = manualRuntime()
  const sent: { peerName: string; json: string }[] = []
  const send = async (peerName: string, _topic: string, json: string) => {
    sent.push({ peerName, json })
    await runtime.sleep(TIMEOUT_MS)
    return false
  }
  return { outbox: new ChatOutbox({ discovery: { send }, runtime }), sent, advance }
}

it('[CHAT-3276] has one batch in flight for each peer, keeps the order, and resends nothing', async () => {
  const { outbox, sent, advance } = createOutbox()
  for (const json of ['1', '2', '3']) outbox.add('eu', json)
  outbox.add('us', '4')
  expect(sent.map(({ peerName }) => peerName)).toEqual(['eu', 'us'])

  await advance(10 * TIMEOUT_MS)
  outbox.add('eu', '5')
  expect(sent.map(({ json }) => JSON.parse(json).deliveries)).toEqual([[1], [4], [2, 3], [5]])
})

it('[CHAT-3276] drops what does not fit in eight batches, each of which fits in a mesh message', async () => {
  const { outbox, sent, advance } = createOutbox()
  for (let count = 0; count < 1_000; count++) outbox.add('eu', JSON.stringify('я'.repeat(500)))

  await advance(100 * TIMEOUT_MS)
  expect(sent).toHaveLength(1 + 8)
  for (const { json } of sent) expect(Buffer.byteLength(json)).toBeLessThanOrEqual(32 * 1024)
})

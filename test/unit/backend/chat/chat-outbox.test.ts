import { expect, it } from '@jest/globals'
import { ChatOutbox } from '#src/backend/chat/chat-outbox.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const TIMEOUT_MS = 1_000

/** By default, no peer ever acknowledges a batch. */
function createOutbox({ isAcknowledged = false } = {}) {
  const { runtime, advance } = manualRuntime()
  const sent: { peerName: string; json: string }[] = []
  const send = async (peerName: string, _topic: string, json: string) => {
    sent.push({ peerName, json })
    await runtime.sleep(TIMEOUT_MS)
    return isAcknowledged
  }
  const drops: Record<string, number> = {}
  const chatDropped = (reason: string, copies: number) => void (drops[reason] = (drops[reason] ?? 0) + copies)
  const outbox = new ChatOutbox({ discovery: { send }, metrics: { chatDropped }, runtime })
  return { outbox, sent, drops, advance }
}

it('[CHAT-3276] has one batch in flight for each peer, keeps the order, and resends nothing', async () => {
  const { outbox, sent, advance } = createOutbox()
  for (const json of ['1', '2', '3']) outbox.add('eu', json, 1)
  outbox.add('us', '4', 1)
  expect(sent.map(({ peerName }) => peerName)).toEqual(['eu', 'us'])

  await advance(10 * TIMEOUT_MS)
  outbox.add('eu', '5', 1)
  expect(sent.map(({ json }) => JSON.parse(json).deliveries)).toEqual([[1], [4], [2, 3], [5]])
})

it('[CHAT-3276] drops what does not fit in eight batches, each of which fits in a mesh message', async () => {
  const { outbox, sent, advance } = createOutbox()
  for (let count = 0; count < 1_000; count++) outbox.add('eu', JSON.stringify('я'.repeat(500)), 1)

  await advance(100 * TIMEOUT_MS)
  expect(sent).toHaveLength(1 + 8)
  for (const { json } of sent) expect(Buffer.byteLength(json)).toBeLessThanOrEqual(32 * 1024)
})

it('[CHAT-3420] counts each recipient of the messages that do not fit', async () => {
  const { outbox, sent, drops, advance } = createOutbox({ isAcknowledged: true })
  for (let count = 0; count < 1_000; count++) outbox.add('eu', JSON.stringify('я'.repeat(500)), 3)

  await advance(100 * TIMEOUT_MS)
  const delivered = sent.flatMap(({ json }) => JSON.parse(json).deliveries)
  expect(drops).toEqual({ outbox_full: 3 * (1_000 - delivered.length) })
})

it('[CHAT-3420] counts each recipient of a batch that is not acknowledged', async () => {
  const { outbox, drops, advance } = createOutbox()
  for (const recipients of [1, 2, 4]) outbox.add('eu', '{}', recipients)

  await advance(10 * TIMEOUT_MS)
  expect(drops).toEqual({ unacknowledged: 7 })
})

import { expect, it } from '@jest/globals'
import { MAX_MEASURED_REGIONS } from '#src/backend/schemas/session.ts'
import { OfferSender, parseOffers } from '#src/backend/matchmaking/offers.ts'
import { MAX_VALUE_BYTES } from '#src/mesh/wire/limits.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { failOnDiscard } from '#support/discards.ts'

it('splits large offers into batches that fit in a mesh message', async () => {
  const { runtime, advance } = manualRuntime()
  const batches: string[] = []
  const sender = new OfferSender(runtime, (_queue, json) => batches.push(json))
  const regions = Array.from({ length: MAX_MEASURED_REGIONS }, (_, index) => String(index).padEnd(32, 'x'))
  const latenciesMs = Object.fromEntries(regions.map((region) => [region, 123.45678901234567]))
  const request = { queue: 'duel', skill: 0, pool: '語'.repeat(64), latenciesMs }
  // Vary the size of the offers, so that the batches end at different offsets.
  for (let length = 16; length <= 512; length += 16) {
    const trace = { traceparent: '0'.repeat(55), tracestate: 'x'.repeat(length) }
    for (let index = 0; index < 20; index++) {
      const userId = String(index).padEnd(128, '語')
      const offer = { userId, version: 1, number: 1, createdAtMs: 0, expiresAtMs: 0, request, trace }
      sender.add({ offer, isWithdrawn: false })
    }
    await advance(200)
  }
  expect(batches.flatMap((json) => parseOffers(json, failOnDiscard))).toHaveLength(32 * 20)
  expect(Math.max(...batches.map((json) => Buffer.byteLength(json)))).toBeLessThanOrEqual(MAX_VALUE_BYTES)
})

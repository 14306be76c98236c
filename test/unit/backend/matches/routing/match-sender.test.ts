import { expect, it } from '@jest/globals'
import { MatchSender } from '#src/backend/matches/routing/match-sender.ts'
import { MAX_VALUE_BYTES } from '#src/mesh/wire/limits.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

function senderToPeer(roundTripMs: number, isAcknowledged: boolean) {
  const { runtime, advance } = manualRuntime()
  const seen = { messages: [] as string[], broadcasts: 0, inFlight: 0, mostInFlight: 0 }
  const sender = new MatchSender({
    discovery: {
      async send(_name, _topic, json) {
        seen.messages.push(json)
        seen.mostInFlight = Math.max(seen.mostInFlight, ++seen.inFlight)
        await runtime.sleep(roundTripMs)
        seen.inFlight -= 1
        return isAcknowledged
      },
    },
    publisher: { ticketChanged: () => void seen.broadcasts++ },
    runtime,
  })
  const send = (index: number, peerName = 'peer') =>
    sender.send(peerName, {
      rowJson: JSON.stringify('я'.repeat(500)),
      versions: [[`player-${index}`, [1, 1]]],
    })
  return { send, advance, seen }
}

it("a frozen server cannot use up the mesh's queries", async () => {
  const { send, advance, seen } = senderToPeer(1_000, false)
  for (let index = 0; index < 500; index++) {
    send(index)
    await advance(10)
  }
  await advance(3_000)

  expect(seen.mostInFlight).toBeLessThanOrEqual(30)
  expect(seen.broadcasts).toBe(500)
})

it('many frozen servers share a limit on the messages in flight', () => {
  const { send, seen } = senderToPeer(1_000, false)
  for (let index = 0; index < 500; index++) send(index, `peer-${index}`)
  expect(seen).toMatchObject({ mostInFlight: 400, broadcasts: 100 })
})

it('a burst is sent as versions, with the rows that fit, and the rest is broadcast', async () => {
  const { send, advance, seen } = senderToPeer(10, true)
  for (let index = 0; index < 1_000; index++) send(index)
  await advance(100)

  const sent = seen.messages.flatMap((json) => JSON.parse(json).versions)
  expect(seen.messages).toHaveLength(2)
  expect(sent.length + seen.broadcasts).toBe(1_000)
  for (const json of seen.messages) expect(Buffer.byteLength(json)).toBeLessThanOrEqual(MAX_VALUE_BYTES)
})

import { expect, it } from '@jest/globals'
import { ChangePublisher, dispatchChanges } from '#src/backend/live/change-events.ts'
import { createMetrics } from '#src/backend/telemetry/metrics.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { activeSession } from '#support/backend/api-fixture.ts'
import { failOnDiscard } from '#support/discards.ts'

it('[LIVE-3] changes are batched into messages that fit the mesh size limit', async () => {
  const { runtime, advance } = manualRuntime()
  const sent: string[] = []
  const publisher = new ChangePublisher(runtime, (text) => sent.push(text))
  publisher.sessionChanged(activeSession)
  await advance(0)
  expect(sent).toHaveLength(1)
  const longId = (index: number) => `${'"'.repeat(100)} ${index}`
  for (let index = 0; index < 1_000; index++) publisher.playerRemoved(longId(index), 7n)
  await advance(49)
  expect(sent).toHaveLength(1)
  await advance(10_000)
  const received = { sessions: [] as unknown[], removed: new Map<string, bigint>() }
  for (const text of sent) {
    expect(Buffer.byteLength(text)).toBeLessThan(32_768)
    dispatchChanges(
      text,
      {
        sessionChanged: (id, version) => received.sessions.push([id, version]),
        sessionsRelocated: () => {},
        ticketChanged: () => {},
        matchChanged: () => {},
        writeDelayed: () => {},
        playerRemoved: (id, timestamp) => received.removed.set(id, timestamp),
      },
      failOnDiscard,
    )
  }
  expect(received.sessions).toEqual([[activeSession.sessionId, 1]])
  expect(received.removed.size).toBe(1_000)
  expect(received.removed.get(longId(999))).toBe(7n)
})

it('an event for an old match does not replace the event for a new ticket', async () => {
  const { runtime, advance } = manualRuntime()
  const sent: unknown[] = []
  const publisher = new ChangePublisher(runtime, (json) => sent.push(...JSON.parse(json).tickets))
  publisher.ticketChanged('bob', [2, 0])
  publisher.ticketChanged('bob', [1, 9])
  await advance(0)
  expect(sent).toEqual([['bob', [2, 0]]])
})

it('[LIVE-3] changes that do not fit in the queue are counted', async () => {
  const metrics = createMetrics('eu')
  const publisher = new ChangePublisher(manualRuntime().runtime, () => {}, metrics)

  for (let id = 0; id < 10_003; id++) publisher.ticketChanged(`player ${id}`, [1, 1])
  publisher.ticketChanged('player 0', [1, 2])

  const { text } = await metrics.text()
  expect(text).toContain('gamemesh_change_events_dropped_total{kind="ticket",server_region="eu"} 3')
})

it.each(['', '7', 'null', '{}', '{"sessions":[["x"],["",null]],"removed":[["a","{}"]]}', '{"sessions":7}'])(
  '[LIVE-3] malformed change events are ignored: %s',
  (text) => {
    const fail = () => {
      throw new Error('this is no news')
    }
    expect(() =>
      dispatchChanges(
        text,
        {
          sessionChanged: fail,
          playerRemoved: fail,
          sessionsRelocated: fail,
          ticketChanged: fail,
          matchChanged: fail,
          writeDelayed: fail,
        },
        () => {},
      ),
    ).not.toThrow()
  },
)

import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import type { RoundSpan } from '#src/mesh/sdk/round-span.ts'
import { FullExchange } from '#src/gossiper/full-exchange.ts'
import { type PeerResponse, PeerError } from '#src/gossiper/peer-client.ts'
import { noGossiperEvents } from '#support/no-events.ts'
import { traced } from '#src/gossiper/context.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { plainBoard } from '#support/backend/score-samples.ts'

const EMPTY: PeerResponse = {
  status: 200,
  contentType: 'application/json',
  header: () => undefined,
  body: Buffer.from('{}'),
}

type Responder = (runtime: Runtime) => Promise<PeerResponse>

async function rounds(count: number, respond: Responder, hook?: (span: RoundSpan) => void) {
  const { runtime, advance } = manualRuntime()
  const spans: RoundSpan[] = []
  const errors: string[] = []
  const log = { ...silentLogger, error: (message: string) => void errors.push(message) }
  const onSpan = hook ?? ((span: RoundSpan) => void spans.push(span))
  const notifications: string[] = []
  const metrics = {
    ...noGossiperEvents,
    exchanged: (peer: string) => void notifications.push(peer),
    exchangeFailed: (_peer: string, reason: string) => void notifications.push(reason),
  }
  const events = traced({ events: metrics, runtime, log, onSpan })
  const deps = {
    peers: ['a:1'],
    intervalMs: 1000,
    fanout: 1,
    board: plainBoard(),
    client: { post: () => respond(runtime) },
  }
  const exchange = new FullExchange({ ...deps, runtime, log, events })
  for (let round = 0; round < count; round++) {
    const ended = exchange.round()
    await advance(20)
    await ended
  }
  return { spans, errors, notifications }
}

describe("a gossiper's trace hook", () => {
  it('receives a span for each round, with its duration and whether the states differed', async () => {
    const { spans, notifications } = await rounds(2, async () => EMPTY)
    expect(notifications).toEqual(['a:1', 'a:1'])
    expect(spans.map(({ name, attributes }) => ({ name, ...attributes }))).toEqual([
      { name: 'gossip.round', 'peer.name': 'a:1', 'gossip.round_trip_ms': 0, 'gossip.mismatch': false },
      { name: 'gossip.round', 'peer.name': 'a:1', 'gossip.round_trip_ms': 0, 'gossip.mismatch': false },
    ])
    const [one, two] = spans
    expect(one?.trace_id).toMatch(/^[0-9a-f]{32}$/)
    expect(one?.span_id).toMatch(/^[0-9a-f]{16}$/)
    expect(one?.trace_id).not.toBe(two?.trace_id)
    expect(one?.span_id).not.toBe(two?.span_id)
    expect(Date.parse(two?.start_time ?? '')).toBeGreaterThan(Date.parse(one?.end_time ?? ''))
  })

  it('receives the reason and duration of a failed round', async () => {
    const { spans } = await rounds(1, async (runtime) => {
      await runtime.sleep(7)
      throw new PeerError('unreachable', 'ECONNREFUSED')
    })
    expect(spans.map(({ attributes }) => attributes)).toEqual([
      { 'peer.name': 'a:1', 'gossip.round_trip_ms': 7, 'error.type': 'unreachable' },
    ])
  })

  it('does not disrupt gossip if it throws', async () => {
    const { notifications, errors } = await rounds(
      1,
      async () => EMPTY,
      () => {
        throw new Error('no collector')
      },
    )
    expect(notifications).toEqual(['a:1'])
    expect(errors).toEqual([expect.stringContaining('unexpected error')])
  })
})

import type { Runtime } from '../../base/runtime-port.ts'

/** The result of one gossip exchange. */
export interface EndedRound {
  readonly peer: string
  readonly durationMs: number
  /** Whether the two nodes were out of sync. Undefined if the exchange failed. */
  readonly mismatch?: boolean
  /** A short code that says why the exchange failed. */
  readonly failure?: string
}

/** A trace span that uses OpenTelemetry's field names. */
export type RoundSpan = ReturnType<typeof roundSpan>

const MICROSECONDS_PER_MS = 1_000
/** A trace ID has 32 hex digits, like a UUID, and a span ID has half as many. */
const SPAN_ID_DIGITS = 16

/** Creates the span for an exchange that has just ended. */
export function roundSpan(round: EndedRound, runtime: Runtime) {
  const { peer, durationMs, mismatch, failure } = round
  const endMs = runtime.wallNowMs()
  const hexId = () => runtime.newId().replaceAll('-', '')
  return {
    name: 'gossip.round',
    trace_id: hexId(),
    span_id: hexId().slice(-SPAN_ID_DIGITS),
    start_time: new Date(endMs - durationMs).toISOString(),
    end_time: new Date(endMs).toISOString(),
    attributes: {
      'peer.name': peer,
      'gossip.round_trip_ms': Math.round(durationMs * MICROSECONDS_PER_MS) / MICROSECONDS_PER_MS,
      ...(mismatch !== undefined && { 'gossip.mismatch': mismatch }),
      ...(failure !== undefined && { 'error.type': failure }),
    },
  }
}

import { BoundedMap } from '../../base/bounded-map.ts'
import { MAX_MEMBERS } from './member-table.ts'

/** Smoothing factors for the round-trip time and its variation, as in TCP (Jacobson 1988). */
const SMOOTHING = 1 / 8
const VARIATION_SMOOTHING = 1 / 4
const VARIATIONS = 4
/** Samples are capped at this multiple of `boundMs`, so that one long pause does not distort the estimate. */
const OUTLIER_FACTOR = 4

interface RoundTrip {
  readonly smoothedMs: number
  readonly variationMs: number
  /** An estimated upper bound that round trips rarely exceed. */
  readonly boundMs: number
}

/** Tracks round-trip times for each peer and for the mesh as a whole. */
export class RoundTrips {
  readonly #peers = new BoundedMap<string, RoundTrip>(MAX_MEMBERS)
  readonly #outlierFloorMs: number
  #mesh: RoundTrip | undefined

  /** @param outlierFloorMs Samples up to this value are never treated as outliers. */
  constructor(outlierFloorMs: number) {
    this.#outlierFloorMs = outlierFloorMs
  }

  get mesh(): RoundTrip | undefined {
    return this.#mesh
  }

  record(peer: string, sampleMs: number): void {
    const known = this.#peers.get(peer) ?? this.#mesh
    const limitMs = known ? Math.max(this.#outlierFloorMs, OUTLIER_FACTOR * known.boundMs) : Infinity
    const sample = Math.min(Math.max(0, sampleMs), limitMs)
    const next = this.#next(peer, sample)
    this.#peers.setAsNewest(peer, next)
    this.#mesh = smooth(this.#mesh, sample)
  }

  get(peer: string): RoundTrip | undefined {
    return this.#peers.get(peer)
  }

  /** Returns the peer's round-trip bound, or the mesh-wide bound if the peer has not been measured. */
  boundMs(peer: string): number | undefined {
    return (this.#peers.get(peer) ?? this.#mesh)?.boundMs
  }

  forget(peer: string): void {
    this.#peers.delete(peer)
  }

  /** Returns the peer's updated estimate. For a peer's first sample, the variation starts at the mesh-wide value. */
  #next(peer: string, sampleMs: number): RoundTrip {
    const before = this.#peers.get(peer)
    if (before || !this.#mesh) return smooth(before, sampleMs)
    const { smoothedMs, variationMs } = this.#mesh
    return roundTrip(sampleMs, Math.max(variationMs, Math.abs(sampleMs - smoothedMs) / 2))
  }
}

export function smooth(before: RoundTrip | undefined, sampleMs: number): RoundTrip {
  if (!before) return roundTrip(sampleMs, sampleMs / 2)
  const error = sampleMs - before.smoothedMs
  const variation = before.variationMs + VARIATION_SMOOTHING * (Math.abs(error) - before.variationMs)
  return roundTrip(before.smoothedMs + SMOOTHING * error, variation)
}

function roundTrip(smoothedMs: number, variationMs: number): RoundTrip {
  return { smoothedMs, variationMs, boundMs: smoothedMs + VARIATIONS * variationMs }
}

/** The maximum number of unacknowledged pings to track. The oldest is evicted first. */
export const MAX_SENT_PINGS = 1024

interface SentPing {
  readonly target: string
  sentMs: number
}

/** Matches acks to pings. Each ping can be acknowledged only once. */
export class SentPings {
  readonly #pings = new BoundedMap<number, SentPing>(MAX_SENT_PINGS)
  #seq = 0

  get size(): number {
    return this.#pings.size
  }

  /** Pings and relay requests share one sequence counter. */
  nextSeq(): number {
    this.#seq += 1
    return this.#seq
  }

  send(target: string, nowMs: number): number {
    const seq = this.nextSeq()
    this.#pings.set(seq, { target, sentMs: nowMs })
    return seq
  }

  /** Returns the round-trip time, or undefined if the ack does not match a ping sent to `from`. */
  receiveAck(from: string, seq: number, nowMs: number): number | undefined {
    const ping = this.#pings.get(seq)
    if (!ping || ping.target !== from) return undefined
    this.#pings.delete(seq)
    return nowMs - ping.sentMs
  }

  /** Excludes a pause of this process from the measured round-trip times. */
  shift(byMs: number): void {
    for (const ping of this.#pings.values()) ping.sentMs += byMs
  }
}

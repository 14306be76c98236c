export type TimingPreset = 'local' | 'lan' | 'wan'

const MINUTE_MS = 60_000

/** Timing for nodes that run on one machine. The other presets override these values. */
const LOCAL = {
  /** In each interval, a node sends one probe and also pings every suspect. */
  probeIntervalMs: 100,
  /** Limits on the direct probe timeout, which adapts to the measured round-trip time. */
  minProbeTimeoutMs: 50,
  maxProbeTimeoutMs: 2_000,
  /** The round-trip time to assume before the first measurement. */
  firstRoundTripMs: 500,
  /** The number of relays used for an indirect probe. */
  indirectProbes: 3,
  /** The minimum suspicion timeout, in probe intervals. */
  suspicionIntervals: 3,
  /**
   * In a mesh of N members, the minimum suspicion timeout is at least this value times log10(N), in probe intervals.
   */
  suspicionLogIntervals: 1.8,
  /**
   * The number of round trips that are added to the suspicion timeout, so that the suspect has time to refute the
   * suspicion.
   */
  suspicionRoundTrips: 1.5,
  /** An unconfirmed suspicion lasts this many times the minimum timeout. */
  maxSuspicionFactor: 5,
  /** After this many confirmations, a suspicion has the minimum timeout. */
  confirmations: 2,
  /** If a node receives no frames at all, it waits this many probe intervals before it declares other members dead. */
  isolationIntervals: 100,
  deadMemoryMs: 10 * MINUTE_MS,
  healIntervalMs: 1_000,
  /** A member is flapping if it refutes more than this many suspicions within `flapWindowMs`. */
  flapLimit: 3,
  flapWindowMs: MINUTE_MS,
}

export type MembershipTiming = Readonly<typeof LOCAL>

/**
 * Based on the LAN profile of HashiCorp memberlist. The suspicion timeout is shorter here, because suspects are pinged
 * in every interval.
 */
const LAN: MembershipTiming = {
  ...LOCAL,
  probeIntervalMs: 1_000,
  minProbeTimeoutMs: 500,
  maxProbeTimeoutMs: 3_000,
  suspicionIntervals: 1,
  suspicionLogIntervals: 0.8,
  isolationIntervals: 20,
  deadMemoryMs: 60 * MINUTE_MS,
  healIntervalMs: 10_000,
  flapWindowMs: 10 * MINUTE_MS,
}

const WAN: MembershipTiming = {
  ...LAN,
  probeIntervalMs: 5_000,
  minProbeTimeoutMs: 3_000,
  maxProbeTimeoutMs: 10_000,
  firstRoundTripMs: 1_000,
  suspicionLogIntervals: 1.5,
  suspicionIntervals: 2,
  isolationIntervals: 10,
  healIntervalMs: 60_000,
}

export const TIMING_PRESETS: Readonly<Record<TimingPreset, MembershipTiming>> = {
  local: LOCAL,
  lan: LAN,
  wan: WAN,
}

/** Slack for timer and event loop delays. */
const GRANULARITY_MS = 10
/** An indirect probe takes two round trips: one to the relay and one from the relay to the target. */
const INDIRECT_ROUND_TRIPS = 2

export interface SuspicionTimeouts {
  readonly minMs: number
  readonly maxMs: number
  /** The number of confirmations that reduces the timeout from `maxMs` to `minMs`. */
  readonly confirmations: number
}

/** Returns the timeout for a direct probe. `health` is the `LocalHealth` score. */
export function probeTimeoutMs(
  timing: MembershipTiming,
  roundTripBoundMs: number | undefined,
  health: number,
): number {
  const expected = (roundTripBoundMs ?? timing.firstRoundTripMs) + GRANULARITY_MS
  return clamp(expected, timing.minProbeTimeoutMs, timing.maxProbeTimeoutMs) * (health + 1)
}

export function indirectProbeTimeoutMs(
  timing: MembershipTiming,
  roundTripBoundMs: number | undefined,
  health: number,
): number {
  return INDIRECT_ROUND_TRIPS * probeTimeoutMs(timing, roundTripBoundMs, health)
}

/**
 * Returns the minimum and maximum suspicion timeouts. The minimum allows O(log N) intervals for the suspicion to
 * spread, plus time for a refutation. The maximum applies until other members confirm the suspicion (Lifeguard).
 */
export function suspicionTimeouts(
  timing: MembershipTiming,
  liveMembers: number,
  roundTripBoundMs: number | undefined,
): SuspicionTimeouts {
  const spread = timing.suspicionLogIntervals * Math.log10(Math.max(1, liveMembers))
  const intervals = Math.max(timing.suspicionIntervals, spread)
  const refutation = timing.suspicionRoundTrips * (roundTripBoundMs ?? timing.firstRoundTripMs)
  const minMs = intervals * timing.probeIntervalMs + refutation
  const witnesses = Math.max(0, liveMembers - 2)
  return {
    minMs,
    maxMs: minMs * timing.maxSuspicionFactor,
    confirmations: witnesses < timing.confirmations ? 0 : timing.confirmations,
  }
}

/** Returns how much time a member gets to refute a report of its death. */
export function refutationTimeoutMs(timing: MembershipTiming, roundTripBoundMs: number | undefined): number {
  return (
    2 * timing.probeIntervalMs + timing.suspicionRoundTrips * (roundTripBoundMs ?? timing.firstRoundTripMs)
  )
}

/** Returns `Infinity` if there are no items. */
export function earliestDeadlineMs(items: Iterable<{ readonly deadlineMs: number }>): number {
  let earliestMs = Infinity
  for (const { deadlineMs } of items) earliestMs = Math.min(earliestMs, deadlineMs)
  return earliestMs
}

function clamp(value: number, low: number, high: number): number {
  return Math.min(high, Math.max(low, value))
}

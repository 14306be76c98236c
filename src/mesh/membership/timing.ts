export type TimingPreset = 'local' | 'lan' | 'wan'

const MINUTE_MS = 60_000

/** How often members are probed, and how long a suspicion lasts. */
const LOCAL = {
  /** One probe per interval, plus one ping to every suspect. */
  probeIntervalMs: 100,
  /** Bounds of the timeout of a direct probe, which follows the measured round trip. */
  minProbeTimeoutMs: 50,
  maxProbeTimeoutMs: 2_000,
  /** Assumed round trip before the first measurement. */
  firstRoundTripMs: 500,
  /** Number of relays of an indirect probe. */
  indirectProbes: 3,
  /** The shortest suspicion lasts this many intervals, */
  suspicionIntervals: 3,
  /** or this many times log10(N) intervals if that is more, */
  suspicionLogIntervals: 1.8,
  /** plus this many round trips: time to receive the suspicion and to refute it. */
  suspicionRoundTrips: 1.5,
  /** An unconfirmed suspicion lasts this many times as long as the shortest. */
  maxSuspicionFactor: 5,
  /** The number of confirmations after which a suspicion has its shortest duration. */
  confirmations: 2,
  /** A node that receives nothing at all waits this many intervals before it declares other members dead. */
  isolationIntervals: 100,
  deadMemoryMs: 10 * MINUTE_MS,
  healIntervalMs: 1_000,
  /** A member with more refuted suspicions than this within the window is flapping. */
  flapLimit: 3,
  flapWindowMs: MINUTE_MS,
}

export type MembershipTiming = Readonly<typeof LOCAL>

/** Like memberlist's LAN profile, with shorter suspicions because suspects are pinged every interval. */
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

/** Resolution of timers and event loops. */
const GRANULARITY_MS = 10
/** An indirect probe includes the relay's own probe. */
const INDIRECT_ROUND_TRIPS = 2

export interface SuspicionTimeouts {
  readonly minMs: number
  readonly maxMs: number
  /** The number of confirmations that reduce it from the longest to the shortest. */
  readonly confirmations: number
}

/** The timeout of a direct probe. `health` is the score of `LocalHealth`. */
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
 * The duration of a suspicion: O(log N) intervals, which is the time of dissemination (SWIM), plus the round trips of a
 * refutation. The longest duration applies until other members confirm the suspicion (Lifeguard).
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

/** The time for a single refutation, for a member that others have declared dead already. */
export function refutationTimeoutMs(timing: MembershipTiming, roundTripBoundMs: number | undefined): number {
  return (
    2 * timing.probeIntervalMs + timing.suspicionRoundTrips * (roundTripBoundMs ?? timing.firstRoundTripMs)
  )
}

function clamp(value: number, low: number, high: number): number {
  return Math.min(high, Math.max(low, value))
}

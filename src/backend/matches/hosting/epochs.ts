import {
  placeOnFirstServer,
  placeOnReplacementServer,
  cancelStart,
  closeMatch,
  rejectMatch,
  runOnGameServer,
} from '../life-cycle.ts'
import type { MatchConfig } from '../match-config.ts'
import {
  currentEpoch,
  currentRegion,
  hasStarted,
  type HostedMatch,
  type Hosting,
  isEmpty,
  type LobbyMatch,
  type Match,
  type MatchDraft,
  type MatchFields,
  type PlacingMatch,
  type StartError,
  type Wait,
} from '../match.ts'
import type { Allocation } from '../ports.ts'

/** The number of consecutive failed allocations after which the match is closed. */
export const MAX_FAILURES = 3
export const MAX_FAILOVERS = 5
/** The row lists every epoch that had a game server, but only this many of the others. */
const RECENT_EPOCHS = 5
/** The bounds of the backoff between two rounds of requests, which is added to the allocator's `Retry-After`. */
const FIRST_BACKOFF_MS = 1_000
export const MAX_ROUND_BACKOFF_MS = 4_000

const REJECTED = 'The allocator rejected the ticket. Check the pool and the data.'

const NEW_ROUND: Omit<Wait, 'waitedMs' | 'rounds'> = {
  step: 'calling',
  stepMs: undefined,
  failures: 0,
  hasFailed: undefined,
  tried: [],
  retryAfterMs: undefined,
}
const NEW_WAIT: Wait = { ...NEW_ROUND, waitedMs: 0, rounds: 0 }

/** `timer` means that the current step has taken all the time that it may take. */
export type WaitEvent = Allocation | { readonly kind: 'failed' | 'timer' }

export interface WaitContext {
  /** The regions that can host a game server now. */
  readonly available: readonly string[]
  /** The queue's `allocation_wait_seconds`. */
  readonly limitMs: number
  /** How long the current step took, on the caller's own timer. */
  readonly elapsedMs: number
  /** A random number from 0 to 1. */
  readonly jitter: number
  readonly nowMs: number
}

/** Returns true if both versions of a match are waiting in the same step of the same epoch. */
export function isSameStep(a: PlacingMatch, b: PlacingMatch): boolean {
  return currentEpoch(a) === currentEpoch(b) && a.wait.step === b.wait.step
}

export function isRunningEpoch(match: Match, epoch: number): boolean {
  return match.status === 'running' && currentEpoch(match) === epoch
}

/** Begins the wait for a match's first game server. A lobby that starts again continues with its next epoch. */
export function beginHosting(
  match: MatchDraft | LobbyMatch,
  config: MatchConfig,
  secret: string,
  nowMs: number,
): PlacingMatch {
  const earlier = match.hosting ?? { secret, epochs: [] }
  const hosting = addEpoch(earlier, chooseRegion(match, match.regions), nowMs)
  return placeOnFirstServer(match, config, hosting, NEW_WAIT, nowMs)
}

/**
 * Begins the next epoch, which fences off the game server. Ends the match instead if it has used all of its failovers.
 */
export function failOver(match: HostedMatch, available: readonly string[], nowMs: number): Match {
  if (isEmpty(match)) return closeMatch(match, 'abandoned', nowMs)
  const serversUsed = match.hosting.epochs.filter(({ isAllocated }) => isAllocated).length
  if (serversUsed > MAX_FAILOVERS) return closeMatch(match, 'server_lost', nowMs)

  const hosting = addEpoch(match.hosting, chooseRegion(match, available), nowMs)
  return placeOnReplacementServer(match, hosting, NEW_WAIT)
}

/**
 * Moves a match that is waiting for a game server to its next step. The match tries the regions in rounds. If a round
 * ends and any region had no capacity, a running match backs off before the next round, and a new match gives up.
 */
export function advanceWait(match: PlacingMatch, event: WaitEvent, context: WaitContext): Match {
  const { available, limitMs, elapsedMs, jitter, nowMs } = context
  const { step, waitedMs, failures, rounds, tried, retryAfterMs } = match.wait
  const current = { ...match.wait, waitedMs: waitedMs + Math.ceil(elapsedMs) }
  const remainingMs = Math.max(0, limitMs - current.waitedMs)
  const giveUp = (reason: StartError = 'allocation_failed') =>
    hasStarted(match) ? closeMatch(match, 'server_lost', nowMs) : cancelStart(match, reason)

  if (event.kind === 'ready') return runOnGameServer(match, JSON.stringify(event.server), nowMs)
  if (event.kind === 'starting')
    return { ...match, wait: { ...current, step: 'starting', stepMs: remainingMs } }
  if (event.kind === 'rejected' && !hasStarted(match))
    return match.lobby
      ? giveUp('rejected')
      : rejectMatch(match, { userIds: event.userIds ?? [], reason: REJECTED })
  if (step === 'starting') return giveUp()
  if (step === 'backing-off') return beginEpoch(match, { ...current, ...NEW_ROUND }, available, nowMs)

  // If the response was never recorded, the allocator may not have failed, so only the time limit applies.
  const isUnknown = event.kind === 'timer' && hasStarted(match)
  const wait: Wait = {
    ...current,
    tried: [...new Set([...tried, currentRegion(match)])],
    ...(event.kind === 'failed' && { hasFailed: true }),
    ...(event.kind === 'no_capacity'
      ? { failures: 0, retryAfterMs: Math.max(retryAfterMs ?? 0, event.retryAfterMs) }
      : { failures: isUnknown ? failures : failures + 1 }),
  }
  if (wait.failures >= MAX_FAILURES || (isUnknown && remainingMs === 0)) return giveUp()
  if (wait.retryAfterMs === undefined || available.some((region) => !wait.tried.includes(region)))
    return beginEpoch(match, wait, available, nowMs)
  if (!hasStarted(match) || remainingMs === 0) return giveUp('no_capacity')
  const backoffMs = (Math.min(MAX_ROUND_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** rounds) * (1 + jitter)) / 2
  const stepMs = Math.min(remainingMs, Math.ceil(wait.retryAfterMs + backoffMs))
  return { ...match, wait: { ...wait, step: 'backing-off', stepMs, rounds: rounds + 1 } }
}

function beginEpoch(
  match: PlacingMatch,
  wait: Wait,
  available: readonly string[],
  nowMs: number,
): PlacingMatch {
  const region = chooseRegion(match, available, wait.tried)
  return { ...match, hosting: addEpoch(match.hosting, region, nowMs), wait }
}

/** Chooses the best available region that this round has not tried, or the best of all if it has tried every region. */
function chooseRegion(
  match: MatchFields,
  available: readonly string[],
  tried: readonly string[] = [],
): string {
  const ranked = [...new Set([...match.regions, ...available])].filter((region) => available.includes(region))
  return ranked.find((region) => !tried.includes(region)) ?? ranked[0] ?? currentRegion(match)
}

function addEpoch(hosting: Hosting, region: string, nowMs: number): Hosting {
  const { epochs } = hosting
  const number = (epochs.at(-1)?.number ?? 0) + 1
  const kept = epochs.filter((epoch) => epoch.isAllocated || epoch.number > number - RECENT_EPOCHS)
  return { ...hosting, epochs: [...kept, { number, region, startedAtMs: nowMs, isAllocated: false }] }
}

import { between } from '../../../base/rng.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { MatchClock } from '../../matches/rules/match-clock.ts'
import {
  isRunningOnGameServer,
  isRunningWithRules,
  type Match,
  type RulesMatch,
} from '../../matches/match.ts'
import { isPlaying, type TicketState } from '../../matchmaking/ticket.ts'
import { SECOND_POLL_MS } from '../followed-sessions.ts'
import type { MatchRouter } from '../../matches/routing/match-router.ts'

/** The poll interval for a waiting ticket, a lobby, and a match that offers seats or whose rows may not reach this server. */
const ACTIVE_POLL_MS = 2_000
/** The poll interval for a running match whose rows are sent to this server. */
const ROUTED_POLL_MS = 10_000
const IDLE_POLL_MS = 30_000
/**
 * The interval between serial reads. Other polls use local reads, which can miss a write from another site until the
 * store is repaired. A serial read sees every write.
 */
const SERIAL_POLL_MS = 10_000

/** Decides when one ticket is polled next, and whether that poll is a serial read. */
export class PollSchedule {
  readonly #clock: MatchClock
  readonly #router: Pick<MatchRouter, 'isRoutedHere'>
  readonly #runtime: Runtime
  #nextAtMs: number
  /** Happens only if the match's rows may not reach this server, the match has expired, or it has a pause to save. */
  #earlyPoll: { readonly atMs: number; readonly match: Match } | undefined
  #nextSerialAtMs = 0
  /** The longest delay after a failed poll. */
  #retryMs = ACTIVE_POLL_MS

  constructor(clock: MatchClock, router: Pick<MatchRouter, 'isRoutedHere'>, runtime: Runtime) {
    this.#clock = clock
    this.#router = router
    this.#runtime = runtime
    this.#nextAtMs = runtime.monotonicNowMs() + SECOND_POLL_MS
  }

  isDue(nowMs: number): boolean {
    if (this.#nextAtMs <= nowMs) return true
    if (!this.#earlyPoll || nowMs < this.#earlyPoll.atMs) return false

    const { match } = this.#earlyPoll
    const wallNowMs = this.#runtime.wallNowMs()
    if (!this.#router.isRoutedHere(match) || match.expiresAtMs <= wallNowMs) return true
    // A poll saves the pause before another server fires the timer.
    return isRunningWithRules(match) && this.#clock.hasUnsavedLocalPause(match, wallNowMs)
  }

  pollIn(delayMs: number): void {
    this.#nextAtMs = this.#runtime.monotonicNowMs() + delayMs
    this.#earlyPoll = undefined
  }

  /** Schedules the next poll at the idle interval. For an open ticket, `bringForward` then shortens the wait. */
  postpone(readAtMs: number): void {
    this.#nextAtMs = readAtMs + IDLE_POLL_MS
    this.#earlyPoll = undefined
  }

  bringForward(state: TicketState, hasOffer: boolean): void {
    const nowMs = this.#runtime.monotonicNowMs()
    this.#nextAtMs = Math.min(this.#nextAtMs, nowMs + pollDelayMs(state, hasOffer, this.#clock))

    const { match } = state
    if (match && !match.hosting)
      this.#earlyPoll = { atMs: this.#earlyPoll?.atMs ?? nowMs + ACTIVE_POLL_MS, match }
  }

  needsSerialRead(nowMs: number): boolean {
    return this.#nextSerialAtMs <= nowMs
  }

  requireSerialRead(): void {
    this.#nextSerialAtMs = 0
  }

  recordSerialRead(readAtMs: number): void {
    this.#nextSerialAtMs = readAtMs + SERIAL_POLL_MS
  }

  /** Records that another player's poll has read the match for this player too. */
  recordSharedRead(reader: PollSchedule): void {
    this.#nextSerialAtMs = reader.#nextSerialAtMs
  }

  /** Returns the delay after a failed poll. */
  backOff(hasOpenTicket: boolean): number {
    // Most players have no open ticket. Without backoff, their polls would multiply while the store is slow.
    if (!hasOpenTicket) this.#retryMs = Math.min(IDLE_POLL_MS, 2 * this.#retryMs)
    return between(this.#runtime.random('ticket-polls'), this.#retryMs / 2, this.#retryMs)
  }

  resetBackoff(): void {
    this.#retryMs = ACTIVE_POLL_MS
  }
}

function pollDelayMs(state: TicketState, hasOffer: boolean, clock: MatchClock): number {
  if (!isPlaying(state) || state.match.status !== 'running') return ACTIVE_POLL_MS

  const { match } = state
  if (isRunningOnGameServer(match) && !hasOffer) return IDLE_POLL_MS
  const intervalMs = hasOffer ? ACTIVE_POLL_MS : ROUTED_POLL_MS
  return isRunningWithRules(match) ? Math.min(timerDelayMs(match, clock), intervalMs) : intervalMs
}

/** Reading a match fires its timer, so a poll must happen when the timer is due. */
function timerDelayMs(match: RulesMatch, clock: MatchClock): number {
  const delayMs = clock.timerDelayMs(match)
  // If a timer is long overdue, this server lacks the rules or has throttled them.
  return delayMs > -ACTIVE_POLL_MS ? delayMs : ACTIVE_POLL_MS
}

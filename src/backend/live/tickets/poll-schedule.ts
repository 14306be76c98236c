import { between } from '../../../base/rng.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { MatchClock } from '../../matches/rules/match-clock.ts'
import { isRunningOnGameServer, isRunningWithRules, type RulesMatch } from '../../matches/match.ts'
import { isPlaying, type TicketState } from '../../matchmaking/ticket.ts'
import { SECOND_POLL_MS } from '../followed-sessions.ts'

/** The poll interval for a player who is in a queue or a match, unless a game server runs that match and it offers no seats. */
const ACTIVE_POLL_MS = 2_000
const IDLE_POLL_MS = 30_000
/**
 * The interval between serial reads. Other polls use local reads, which can miss a write from another site until the
 * store is repaired. A serial read sees every write.
 */
const SERIAL_POLL_MS = 10_000

/** Decides when one ticket is polled next, and whether that poll is a serial read. */
export class PollSchedule {
  readonly #clock: MatchClock
  readonly #runtime: Runtime
  #nextAtMs: number
  #nextSerialAtMs = 0
  /** The longest delay after a failed poll. */
  #retryMs = ACTIVE_POLL_MS

  constructor(clock: MatchClock, runtime: Runtime) {
    this.#clock = clock
    this.#runtime = runtime
    this.#nextAtMs = runtime.monotonicNowMs() + SECOND_POLL_MS
  }

  isDue(nowMs: number): boolean {
    return this.#nextAtMs <= nowMs
  }

  pollIn(delayMs: number): void {
    this.#nextAtMs = this.#runtime.monotonicNowMs() + delayMs
  }

  /** Schedules the next poll at the idle interval. For an open ticket, `bringForward` then shortens the wait. */
  postpone(readAtMs: number): void {
    this.#nextAtMs = readAtMs + IDLE_POLL_MS
  }

  bringForward(state: TicketState, hasOffer: boolean): void {
    const delayMs = pollDelayMs(state, hasOffer, this.#clock)
    this.#nextAtMs = Math.min(this.#nextAtMs, this.#runtime.monotonicNowMs() + delayMs)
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
  if (!isPlaying(state)) return ACTIVE_POLL_MS
  if (isRunningWithRules(state.match)) return Math.min(timerDelayMs(state.match, clock), ACTIVE_POLL_MS)
  return isRunningOnGameServer(state.match) && !hasOffer ? IDLE_POLL_MS : ACTIVE_POLL_MS
}

/** Reading a match fires its timer, so a poll must happen when the timer is due. */
function timerDelayMs(match: RulesMatch, clock: MatchClock): number {
  const delayMs = clock.timerDelayMs(match)
  // If a timer is long overdue, this server lacks the rules or has throttled them.
  return delayMs > -ACTIVE_POLL_MS ? delayMs : Infinity
}

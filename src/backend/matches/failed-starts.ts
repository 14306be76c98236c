import { between } from '../../base/rng.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { rejectMatch, voidMatch } from './life-cycle.ts'
import {
  groupKey,
  type MatchDraft,
  type MatchFields,
  type Member,
  type PlacingMatch,
  type VoidMatch,
} from './match.ts'

const FIRST_BACKOFF_MS = 2_000
const MAX_BACKOFF_MS = 16_000
/** The end of an outage can give an innocent player one strike. */
const STRIKES_UNTIL_REJECTED = 2
const MAX_RECENT_FAILURES = 8
const MEMORY_MS = 600_000
const MAX_PLAYERS = 50_000

const REASON = 'Matches keep failing to start with this ticket, but they start without it. Check its data.'

interface FailedStart {
  /** How many matches the queue had started. All failures within one outage have the same number. */
  readonly successes: number
  readonly size: number
  /** The group of each ticket that has not started another match since. */
  readonly suspects: Map<string, string>
}

interface PlayerFailures {
  readonly recent: readonly FailedStart[]
  readonly backoffMs: number
  readonly untilMs: number
}

/**
 * Remembers the players whose public matches failed to start because the allocator or the rules failed. The cause can
 * be an outage or one bad ticket, so each player backs off for a random time, which separates them.
 *
 * A failure becomes a strike against a player once everyone outside their party has started another match. No match
 * starts during an outage, so an outage rejects nobody.
 */
export class FailedStarts {
  readonly #runtime: Runtime
  /** Keyed by player, so that a new ticket does not reset the backoff. */
  readonly #players = new Map<string, PlayerFailures>()
  readonly #successesByQueue = new Map<string, number>()

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  isBackingOff(queue: string, userId: string): boolean {
    const failures = this.#players.size > 0 ? this.#find(queue, userId) : undefined
    return failures !== undefined && this.#runtime.monotonicNowMs() < failures.untilMs
  }

  /** Voids a match that failed to start, and rejects the members who have too many strikes. Call it before `failed`. */
  giveUp(match: MatchDraft | PlacingMatch): VoidMatch {
    const userIds = match.members
      .filter(
        (member) => countStrikes(this.#find(match.queue, member.userId), member) >= STRIKES_UNTIL_REJECTED,
      )
      .map(({ userId }) => userId)
    return userIds.length > 0 ? rejectMatch(match, { userIds, reason: REASON }) : voidMatch(match)
  }

  failed({ queue, members }: MatchFields): void {
    const suspects = new Map(members.map((member) => [ticketKey(member), groupKey(member)]))
    const failure = { successes: this.#successesByQueue.get(queue) ?? 0, size: members.length, suspects }

    for (const member of members) {
      const previous = this.#find(queue, member.userId)
      const backoffMs = previous ? Math.min(MAX_BACKOFF_MS, 2 * previous.backoffMs) : FIRST_BACKOFF_MS
      // With a narrower range, the same players would return together and meet again.
      const delayMs = between(this.#runtime.random('failed-starts'), 0, backoffMs)
      const untilMs = this.#runtime.monotonicNowMs() + delayMs
      const recent = [...(previous?.recent ?? []), failure].slice(-MAX_RECENT_FAILURES)
      this.#remember(`${queue} ${member.userId}`, { recent, backoffMs, untilMs })
    }
  }

  succeeded({ queue, members }: MatchFields): void {
    this.#successesByQueue.set(queue, (this.#successesByQueue.get(queue) ?? 0) + 1)

    for (const member of members) {
      for (const { suspects } of this.#find(queue, member.userId)?.recent ?? [])
        suspects.delete(ticketKey(member))
      this.#players.delete(`${queue} ${member.userId}`)
    }
  }

  #find(queue: string, userId: string): PlayerFailures | undefined {
    const failures = this.#players.get(`${queue} ${userId}`)
    return failures && this.#runtime.monotonicNowMs() < failures.untilMs + MEMORY_MS ? failures : undefined
  }

  #remember(key: string, failures: PlayerFailures): void {
    this.#players.delete(key)
    this.#players.set(key, failures)
    const [oldest = ''] = this.#players.keys()
    if (this.#players.size > MAX_PLAYERS) this.#players.delete(oldest)
  }
}

function countStrikes(failures: PlayerFailures | undefined, member: Member): number {
  const blamed = failures?.recent.filter((failure) => isOnlySuspect(failure, member)) ?? []
  return new Set(blamed.map(({ successes }) => successes)).size
}

function isOnlySuspect({ size, suspects }: FailedStart, member: Member): boolean {
  return suspects.size < size && suspects.values().every((group) => group === groupKey(member))
}

/** Only the same ticket can clear a suspect. Otherwise, a player could shift the blame by replacing a bad ticket. */
function ticketKey({ userId, queuedAtMs }: Member): string {
  return `${queuedAtMs} ${userId}`
}

// A match as the server sends it.
import type { LobbySnapshot } from './lobby.ts'
import type { ClockReading } from './match-clock.ts'
import type { MatchEvents } from './match-events.ts'
import type { LogSnapshot } from './match-log.ts'

export interface StateSnapshot {
  readonly state_version?: number
  readonly state?: unknown
}

export interface MatchSnapshot extends StateSnapshot, LobbySnapshot, LogSnapshot, ClockReading {
  readonly match_id: string
  readonly version: number
  readonly status: 'lobby' | 'placing' | 'running' | 'ended'
  readonly queue: string
  readonly async?: boolean
  readonly private?: boolean
  readonly region: string
  readonly settings_version?: number
  readonly left: readonly string[]
  readonly away: readonly string[]
  readonly turn?: readonly string[]
  readonly summary?: unknown
  readonly deadline_at?: string
  readonly log_truncated?: boolean
  readonly applied_update_ids?: readonly string[]
  readonly removed?: boolean
  readonly code?: string
  readonly host?: string
  readonly start_error?: MatchEvents['roster']['startError']
  readonly rematch_of?: string
  readonly rematch_accepted?: readonly string[]
  readonly started_at?: string
  readonly epoch?: number
  readonly waiting_for?: MatchEvents['placing']['waitingFor']
  readonly server?: unknown
  readonly join_token?: string
  readonly ended_at?: string
  readonly end_reason?: MatchEvents['ended']['reason']
  readonly result?: unknown
}

/** A player who left a lobby is in neither `left` nor `teams`. */
export function hasLeft({ teams, left }: Pick<MatchSnapshot, 'teams' | 'left'>, userId: string): boolean {
  return left.includes(userId) || !teams.flat().includes(userId)
}

/** Returns why the match is over for this player, if it is. */
export function endReason(snapshot: MatchSnapshot, userId: string): MatchSnapshot['end_reason'] {
  if (snapshot.removed) return 'removed'
  return hasLeft(snapshot, userId) ? 'left' : knownEndReason(snapshot.end_reason)
}

const END_REASONS = ['finished', 'abandoned', 'expired', 'server_lost', 'rules_failed']

/** Replaces a reason from a newer server, so that the game gets only the values that its types list. */
export function knownEndReason<Reason extends string>(
  reason: Reason | undefined,
): Reason | 'other' | undefined {
  return !reason || END_REASONS.includes(reason) ? reason : 'other'
}

/** A status from a newer server counts as running, because only `ended` is final. */
export function knownStatus<Status extends string>(status: Status): Status | 'running' {
  return ['lobby', 'placing', 'ended'].includes(status) ? status : 'running'
}

export function toDate(timestamp: string | undefined): Date | undefined {
  return timestamp === undefined ? undefined : new Date(timestamp)
}

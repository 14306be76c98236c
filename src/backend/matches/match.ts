import type { TraceContext } from '../../base/tracer-port.ts'

/** After the last member has left, the game server has this long to send the result. */
const RESULT_GRACE_MS = 30_000

/** A match is one row, stored as JSON. */
export interface Match {
  readonly matchId: string
  readonly version: number
  /**
   * - `placing`: the match is waiting for a game server.
   * - `void`: the match will never start, so its tickets return to the queue.
   */
  readonly status: 'placing' | 'running' | 'ended' | 'void'
  readonly queue: string
  readonly pool: string
  /** The regions, sorted by the highest latency of any player, lowest first. */
  readonly regions: readonly string[]
  readonly teams: readonly (readonly Member[])[]
  /** The members who have left, in order. In a void match, the member who canceled during allocation. */
  readonly left: readonly string[]
  /** When the first member left. Absent if the match had lost its game server at that time. */
  readonly firstLeftAtMs?: number
  /** When the match first became `running`. Players cannot see a match before then. */
  readonly startedAtMs?: number
  readonly expiresAtMs: number
  /** The `…Json` fields are kept as strings, because parsing a malicious value can take 20 ms. */
  readonly stateJson: string
  readonly stateVersion: number
  /** The IDs of the most recent updates, oldest first. An update without an ID is recorded as an empty string. */
  readonly updateIds: readonly string[]
  readonly updateTimesMs: readonly number[]
  readonly endedAtMs?: number
  readonly endReason?: EndReason
  readonly resultJson?: string
  /** True if the match is void because the allocator rejected its tickets. */
  readonly isRejected?: boolean
  /** The state of the `match.ended` webhook. Absent if the queue has no webhook. */
  readonly webhook?: 'pending' | 'delivered'
  /** Absent in shared-state mode. */
  readonly hosting?: Hosting
  /** The trace context of one of the tickets. */
  readonly trace?: TraceContext | undefined
}

export interface Member {
  readonly userId: string
  readonly skill: number
  readonly dataJson?: string | undefined
  /** The version of the member's ticket after it was claimed. */
  readonly ticketVersion: number
  readonly queuedAtMs: number
  readonly previousMatchId?: string | undefined
}

export type EndReason = 'finished' | 'abandoned' | 'expired' | 'server_lost'

export interface Hosting {
  /** The key that signs the server tokens and join tokens. It is never exposed. */
  readonly secret: string
  /** The epochs that had a game server, and the most recent others. The last one is the current epoch. */
  readonly epochs: readonly Epoch[]
  /** The allocator's description of the current game server. Absent while the match is `placing`. */
  readonly serverJson?: string
  /** Present while the match is `placing`. */
  readonly wait?: Wait
}

/** The progress of a match that is waiting for a game server. Durations come from timers, so no clocks are compared. */
export interface Wait {
  /**
   * - `calling`: the allocator has been called for the current epoch and has not responded yet.
   * - `starting`: the game server is starting, and will call `ready`.
   * - `backing-off`: no region had capacity, so the match pauses before the next round.
   */
  readonly step: 'calling' | 'starting' | 'backing-off'
  /** How long the step may take. Absent while `calling`, which takes up to the allocator's timeout. */
  readonly stepMs?: number
  /** The total duration of the earlier steps. */
  readonly waitedMs: number
  /** The number of consecutive failed allocations. */
  readonly failures: number
  /** The number of rounds that found no capacity. */
  readonly rounds: number
  /** The regions that the current round has tried. */
  readonly tried: readonly string[]
  /** The longest `Retry-After` in this round. Absent until a region has had no capacity. */
  readonly retryAfterMs?: number
}

/** One request to the allocator. */
export interface Epoch {
  readonly number: number
  readonly region: string
  readonly beganAtMs: number
  /** True if the allocator provided a game server for this epoch. */
  readonly isAllocated: boolean
}

export function hasStarted(match: Match): boolean {
  return match.startedAtMs !== undefined
}

export function isActive({ status }: Match): boolean {
  return status === 'placing' || status === 'running'
}

export function currentEpoch({ hosting }: Match): number {
  return hosting?.epochs.at(-1)?.number ?? 0
}

export function currentRegion({ hosting, regions }: Match): string {
  return hosting?.epochs.at(-1)?.region ?? regions[0] ?? ''
}

export function isMember({ teams }: Match, userId: string): boolean {
  return teams.some((team) => team.some((member) => member.userId === userId))
}

export function remainingMembers({ teams, left }: Match): string[] {
  return teams.flat().flatMap(({ userId }) => (left.includes(userId) ? [] : userId))
}

// Each state transition function in this folder returns the next version of the match, or the same object if nothing
// changes.

/** Ends an active match. A match that never started becomes `void` instead, and its tickets return to the queue. */
export function closeMatch(match: Match, endReason: EndReason, nowMs: number, resultJson = 'null'): Match {
  if (!isActive(match)) return match
  const version = match.version + 1
  if (!hasStarted(match)) return { ...match, version, status: 'void' }
  return { ...match, version, status: 'ended', endedAtMs: nowMs, endReason, resultJson }
}

export function expireMatch(match: Match, nowMs: number): Match {
  if (nowMs < match.expiresAtMs) return match
  return closeMatch(match, remainingMembers(match).length > 0 ? 'expired' : 'abandoned', match.expiresAtMs)
}

/** Leaving a match that has not started voids it. */
export function leaveMatch(match: Match, userId: string, nowMs: number): Match {
  const remaining = remainingMembers(match)
  if (!isActive(match) || !remaining.includes(userId)) return match
  const isExcused = match.left.length > 0 || (hasStarted(match) && match.status === 'placing')
  const left = { ...match, left: [...match.left, userId], ...(!isExcused && { firstLeftAtMs: nowMs }) }
  const next = { ...left, version: match.version + 1 }
  if (hasStarted(match) && remaining.length > 1) return next
  if (!match.hosting || match.status === 'placing') return closeMatch(left, 'abandoned', nowMs)
  return { ...next, expiresAtMs: Math.min(match.expiresAtMs, nowMs + RESULT_GRACE_MS) }
}

/**
 * Returns a `void` match row, which cancels a claim. After this row is stored, the matcher cannot insert the real
 * match.
 */
export function voidMatch(matchId: string): Match {
  return {
    ...NO_STATE,
    matchId,
    version: 1,
    status: 'void',
    queue: '',
    pool: '',
    regions: [],
    teams: [],
    expiresAtMs: 0,
  }
}

export const NO_STATE = {
  left: [],
  stateJson: 'null',
  stateVersion: 0,
  updateIds: [],
  updateTimesMs: [],
} as const

import type { TraceContext } from '../../base/tracer-port.ts'

/** A match is one row, stored as JSON. */
export interface Match {
  readonly matchId: string
  readonly version: number
  /**
   * - `placing`: the allocator has been called for the current epoch and has not responded yet.
   * - `void`: the match will never start, so its tickets return to the queue.
   */
  readonly status: 'placing' | 'running' | 'ended' | 'void'
  readonly queue: string
  readonly pool: string
  /** The regions, sorted by the highest latency of any player, lowest first. */
  readonly regions: readonly string[]
  readonly teams: readonly (readonly Member[])[]
  readonly left: readonly string[]
  /** When the match first became `running`. Players cannot see a match before then. */
  readonly startedAtMs?: number
  readonly expiresAtMs: number
  /** The `…Json` fields are kept as strings, because parsing a malicious value can take 20 ms. */
  readonly stateJson: string
  readonly stateVersion: number
  /** The IDs of the most recent updates, oldest first. An update without an ID is recorded as an empty string. */
  readonly updateIds: readonly string[]
  readonly updateTimesMs: readonly number[]
  readonly endReason?: EndReason
  readonly resultJson?: string
  /** Absent in shared-state mode. */
  readonly hosting?: Hosting
  /** The trace context of one of the tickets. */
  readonly trace?: TraceContext | undefined
}

export interface Member {
  readonly userId: string
  readonly skill: number
  /** The version of the member's ticket after it was claimed. */
  readonly ticketVersion: number
  readonly queuedAtMs: number
}

export type EndReason = 'finished' | 'abandoned' | 'expired' | 'server_lost'

export interface Hosting {
  /** The key that signs the server tokens and join tokens. It is never exposed. */
  readonly secret: string
  /** One entry per allocation attempt. The current epoch number is the length of this list. */
  readonly epochs: readonly Epoch[]
  /** The allocator's description of the current game server. Absent while the match is `placing`. */
  readonly serverJson?: string
}

export interface Epoch {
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
  return hosting?.epochs.length ?? 0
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
export function closeMatch(match: Match, endReason: EndReason, resultJson = 'null'): Match {
  if (!isActive(match)) return match
  const version = match.version + 1
  if (!hasStarted(match)) return { ...match, version, status: 'void' }
  return { ...match, version, status: 'ended', endReason, resultJson }
}

export function expireMatch(match: Match, nowMs: number): Match {
  return nowMs >= match.expiresAtMs ? closeMatch(match, 'expired') : match
}

export function leaveMatch(match: Match, userId: string): Match {
  const remaining = remainingMembers(match)
  if (!isActive(match) || !remaining.includes(userId)) return match
  const next = { ...match, left: [...match.left, userId] }
  return remaining.length === 1 ? closeMatch(next, 'abandoned') : { ...next, version: match.version + 1 }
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

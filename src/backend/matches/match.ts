import type { TraceContext } from '../../base/tracer-port.ts'
import type { Queue } from './queue.ts'

/** How many recent update IDs a match stores. A retry of an older update fails with `version_too_old`. */
const MAX_UPDATE_IDS = 100

/** A match is one row, stored as JSON. */
export interface Match {
  readonly matchId: string
  readonly version: number
  /**
   * - `lobby`: players can join with the code until the host starts the match.
   * - `placing`: the match is waiting for a game server.
   * - `void`: the match will never start, so its tickets return to the queue.
   */
  readonly status: 'lobby' | 'placing' | 'running' | 'ended' | 'void'
  readonly queue: string
  readonly pool: string
  /** The regions, sorted by the highest latency of any player, lowest first. */
  readonly regions: readonly string[]
  /** The seats are copied from the queue, so that every server counts them alike. */
  readonly teams: number
  readonly teamSize: number
  /** Everyone who has had a seat, in the order in which they joined. */
  readonly members: readonly Member[]
  /** A claim can be seated only while the match has the roster version that the claim expects. */
  readonly rosterVersion: number
  /** When the match first became `running`. Players cannot see a public match before then. */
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
  /** True if the match is void because the allocator or the rules rejected its tickets. */
  readonly isRejected?: boolean
  /** The state of the `match.ended` webhook. Absent if the queue has no webhook, and in a lobby. */
  readonly webhook?: 'pending' | 'delivered' | undefined
  /** True while new players can take the free seats of the running match. */
  readonly backfill?: boolean | undefined
  /** Present if the match is private, even after it has started. */
  readonly lobby?: Lobby
  /** The key for the rules' random numbers. It is never exposed. A match has rules if and only if it has this key. */
  readonly rulesSecret?: string
  /** When the rules get their next `timer` event. */
  readonly timerAtMs?: number | undefined
  /** Present only in game-server mode. */
  readonly hosting?: Hosting
  /** The trace context of one of the tickets. */
  readonly trace?: TraceContext | undefined
}

/** One successful claim. A player who leaves and rejoins is listed once for each claim. */
export interface Member {
  readonly userId: string
  readonly team: number
  readonly skill: number
  readonly dataJson?: string | undefined
  /** The version of the claimed ticket. It identifies the claim, because a ticket is never rewritten while its claim is pending or has succeeded. */
  readonly ticketVersion: number
  readonly queuedAtMs: number
  readonly joinedAtMs: number
  readonly previousMatchId?: string | undefined
  readonly departure?: Departure
  /** Set once the member has started a lobby. It replaces `refilledAtMs` in the player's history. */
  readonly refilledAtMs?: number
  /** When the member made the most recent moves, in a match with rules. */
  readonly moveTimesMs?: readonly number[]
}

export interface Departure {
  /** The number of members who left earlier. */
  readonly order: number
  readonly atMs: number
  /** True if the member left a lobby, and therefore never played. */
  readonly isFromLobby?: true
  /** True if the member abandoned a match that had just begun, which leads to a cooldown. */
  readonly isEarly?: true
  /** True if someone else removed the member, who then cannot rejoin. */
  readonly isRemoved?: true
}

export interface Lobby {
  readonly code: string
  /** When the lobby ends unless it has started. */
  readonly expiresAtMs: number
  /** Why the last start failed. */
  readonly startError?: StartError | undefined
}

export type StartError = 'no_capacity' | 'rejected' | 'allocation_failed' | 'member_left'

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

/** Returns true if the match's members can see it. */
export function isVisible(match: Match): boolean {
  return hasStarted(match) || match.lobby !== undefined
}

export function isActive({ status }: Match): boolean {
  return status === 'lobby' || status === 'placing' || status === 'running'
}

export function hasRules({ rulesSecret }: Match): boolean {
  return rulesSecret !== undefined
}

export function acceptsBackfill(match: Match): boolean {
  return match.backfill === true && match.status === 'running' && !isEmpty(match)
}

export function isEmpty({ members }: Match): boolean {
  return members.every(({ departure }) => departure)
}

export function currentEpoch({ hosting }: Match): number {
  return hosting?.epochs.at(-1)?.number ?? 0
}

export function currentRegion({ hosting, regions }: Match): string {
  return hosting?.epochs.at(-1)?.region ?? regions[0] ?? ''
}

/** Builds a new match with the status `void`. */
export function draftMatch(
  matchId: string,
  { name, teams, teamSize }: Pick<Queue, 'name' | 'teams' | 'teamSize'>,
  pool: string,
  regions: readonly string[],
  members: readonly Member[],
): Match {
  return {
    matchId,
    version: 1,
    status: 'void',
    queue: name,
    pool,
    regions,
    teams,
    teamSize,
    members,
    rosterVersion: 1,
    expiresAtMs: 0,
    stateJson: 'null',
    stateVersion: 0,
    updateIds: [],
    updateTimesMs: [],
  }
}

/**
 * Returns a `void` match row, which cancels a claim. After this row is stored, the matcher cannot insert the real
 * match.
 */
export function voidMatch(matchId: string): Match {
  return draftMatch(matchId, { name: '', teams: 0, teamSize: 0 }, '', [], [])
}

// Each state transition function in this folder returns a later version of the match, or the same object if nothing
// changes.

export function withState(match: Match, stateJson: string, updateId: string): Match {
  return {
    ...match,
    version: match.version + 1,
    stateJson,
    stateVersion: match.stateVersion + 1,
    updateIds: [...match.updateIds, updateId].slice(-MAX_UPDATE_IDS),
  }
}

export function setBackfill(match: Match, backfill: boolean): Match {
  return backfill === (match.backfill ?? false) ? match : { ...match, version: match.version + 1, backfill }
}

/** Ends an active match. A public match that never started becomes `void` instead, and its tickets return to the queue. */
export function closeMatch(match: Match, endReason: EndReason, nowMs: number, resultJson = 'null'): Match {
  if (!isActive(match)) return match
  const version = match.version + 1
  if (!isVisible(match)) return { ...match, version, status: 'void' }
  const webhook = hasStarted(match) ? match.webhook : undefined
  return { ...match, version, status: 'ended', endedAtMs: nowMs, endReason, resultJson, webhook }
}

/** Gives up on a match that is waiting for its first game server. A private match becomes a lobby again. */
export function cancelStart(match: Match, startError: StartError): Match {
  const { lobby } = match
  const version = match.version + 1
  if (!lobby)
    return { ...match, version, status: 'void', ...(startError === 'rejected' && { isRejected: true }) }
  const { expiresAtMs } = lobby
  return {
    ...match,
    version,
    status: 'lobby',
    expiresAtMs,
    webhook: undefined,
    lobby: { ...lobby, startError },
  }
}

export function expireMatch(match: Match, nowMs: number): Match {
  if (nowMs < match.expiresAtMs) return match
  return closeMatch(match, isEmpty(match) ? 'abandoned' : 'expired', match.expiresAtMs)
}

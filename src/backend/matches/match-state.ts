import { MatchLimitError, MatchRejectedError } from './errors.ts'
import { closeMatch } from './life-cycle.ts'
import {
  type Actor,
  checkEpoch,
  checkNotLeft,
  checkStarted,
  checkWriter,
  isSuperseded,
  superseded,
} from './match-access.ts'
import type { MatchConfig } from './match-config.ts'
import { isActive, type Match, setBackfill, withState } from './match.ts'

export const UPDATES_PER_SECOND = 5
export const SAVES_PER_SECOND = 1
/** Over a week of saves. A larger gap is a bug in the game server, and could exhaust the versions. */
const MAX_LOST_SAVES = 1_000_000

export interface StateUpdate {
  /** The state version that the caller last read. */
  readonly stateVersion: number
  readonly stateJson: string
  readonly updateId?: string | undefined
}

export function updateState(match: Match, actor: Actor, update: StateUpdate, nowMs: number): Match {
  checkWriter(match, actor)
  // Check for a retry first. A retry of an applied update must succeed even if the match has ended in the meantime.
  if (wasApplied(match, update)) return match
  checkEpoch(match, actor)
  checkStarted(match)
  const base = actor.kind === 'allocated-server' ? fastForward(match, update) : match
  checkVersion(base, update, actor.kind === 'player' ? actor.userId : undefined)
  checkNotLeft(match, actor)
  if (!isActive(base)) throw matchEnded()
  checkRate(match, nowMs)
  return {
    ...withState(base, update.stateJson, update.updateId ?? ''),
    updateTimesMs: withUpdateTime(match, nowMs),
  }
}

/**
 * The first request sets the result, and later requests change nothing. A game server succeeds only if the match has
 * its result.
 */
export function finishMatch(match: Match, actor: Actor, resultJson: string, nowMs: number): Match {
  checkWriter(match, actor)
  if (match.status === 'ended') {
    const hasResult = match.endReason === 'finished' && match.resultJson === resultJson
    if (actor.kind === 'allocated-server' && (!hasResult || isSuperseded(match, actor))) throw superseded()
    return match
  }
  checkEpoch(match, actor)
  checkNotLeft(match, actor)
  return closeMatch(match, 'finished', nowMs, resultJson)
}

export function updateBackfill(
  match: Match,
  actor: Actor,
  isOpen: boolean,
  config: MatchConfig | undefined,
  nowMs: number,
): Match {
  checkWriter(match, actor)
  checkEpoch(match, actor)
  checkStarted(match)
  checkNotLeft(match, actor)
  if (!isActive(match)) throw matchEnded()
  const next = setBackfill(match, isOpen)
  if (next === match || match.hosting) return next
  // Open matches are filled first, so an idle member could otherwise catch every new player.
  if (isOpen && !match.lobby && !config?.backfill && actor.kind !== 'operator')
    throw new MatchRejectedError(
      'forbidden',
      'A member can open a public match only if its queue has "backfill": true.',
    )
  // A member could otherwise crowd out the others' updates by opening and closing the match.
  checkRate(match, nowMs)
  return { ...next, updateTimesMs: withUpdateTime(match, nowMs) }
}

export function matchEnded(): MatchRejectedError {
  return new MatchRejectedError('match_ended', 'The match has ended.')
}

export function checkVersionExists({ stateVersion: current }: Match, stateVersion: number): void {
  if (stateVersion > current)
    throw new MatchRejectedError(
      'invalid_request',
      `Version ${stateVersion} does not exist yet. The current state_version is ${current}. If the cluster was restored from a backup, reload the match.`,
    )
}

export function versionTooOld(
  match: Match,
  stateVersion: number,
  userId: string | undefined,
): MatchRejectedError {
  return new MatchRejectedError(
    'version_too_old',
    `Version ${stateVersion} is too old to check whether this update was already applied. The current state_version is ${match.stateVersion}.`,
    { match, userId },
  )
}

/** A time can be in the future if it came from a server whose clock is ahead. Such a time must not block updates. */
export function isRecent(atMs: number, nowMs: number): boolean {
  return Math.abs(nowMs - atMs) < 1_000
}

/** After a restore, a game server is ahead of the store. It owns the match's state, so its next save closes the gap. */
function fastForward(match: Match, { stateVersion }: StateUpdate): Match {
  const gap = stateVersion - match.stateVersion
  return gap > 0 && gap <= MAX_LOST_SAVES ? { ...match, stateVersion, updateIds: [] } : match
}

function wasApplied(match: Match, { stateVersion, updateId }: StateUpdate): boolean {
  return (
    stateVersion < match.stateVersion &&
    updateId !== undefined &&
    recordedId(match, stateVersion) === updateId
  )
}

/** Returns the ID of the update that was applied to `stateVersion`, or undefined if that ID is no longer stored. */
function recordedId({ updateIds, stateVersion: current }: Match, stateVersion: number): string | undefined {
  return updateIds.at(stateVersion - current)
}

function checkVersion(
  match: Match,
  { stateVersion, updateId }: StateUpdate,
  userId: string | undefined,
): void {
  if (stateVersion === match.stateVersion) return
  checkVersionExists(match, stateVersion)
  if (updateId !== undefined && recordedId(match, stateVersion) === undefined)
    throw versionTooOld(match, stateVersion, userId)
  throw new MatchRejectedError(
    'version_conflict',
    `The state has changed. The current state_version is ${match.stateVersion}.`,
    { match, userId },
  )
}

function withUpdateTime({ updateTimesMs }: Match, nowMs: number): number[] {
  return [...updateTimesMs, nowMs].slice(-UPDATES_PER_SECOND)
}

function checkRate({ hosting, updateTimesMs }: Match, nowMs: number): void {
  const limit = hosting ? SAVES_PER_SECOND : UPDATES_PER_SECOND
  const oldestMs = updateTimesMs.at(-limit)
  if (oldestMs !== undefined && isRecent(oldestMs, nowMs))
    throw new MatchLimitError(
      'state_updates',
      `This match's state can change at most ${hosting ? 'once' : `${limit} times`} per second.`,
    )
}

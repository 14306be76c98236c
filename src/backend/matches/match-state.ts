import { MatchRejectedError } from './errors.ts'
import {
  type Actor,
  checkEpoch,
  checkNotLeft,
  checkWriter,
  isSuperseded,
  superseded,
} from './match-access.ts'
import { closeMatch, isActive, type Match } from './match.ts'

/** How many recent update IDs a match stores. A retry of an older update fails with `version_too_old`. */
const MAX_UPDATE_IDS = 100
const UPDATES_PER_SECOND = 5
const SAVES_PER_SECOND = 1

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
  checkVersion(match, update)
  checkNotLeft(match, actor)
  if (!isActive(match)) throw new MatchRejectedError('match_ended', 'The match has ended.')
  checkRate(match, nowMs)
  return {
    ...match,
    version: match.version + 1,
    stateJson: update.stateJson,
    stateVersion: match.stateVersion + 1,
    updateIds: [...match.updateIds, update.updateId ?? ''].slice(-MAX_UPDATE_IDS),
    updateTimesMs: [...match.updateTimesMs, nowMs].slice(-UPDATES_PER_SECOND),
  }
}

/** The first request sets the result, and later requests change nothing. A game server succeeds only if the match has its result. */
export function finishMatch(match: Match, actor: Actor, resultJson: string, nowMs: number): Match {
  checkWriter(match, actor)
  if (match.status === 'ended') {
    const hasResult = match.endReason === 'finished' && match.resultJson === resultJson
    if (actor.kind === 'host' && (!hasResult || isSuperseded(match, actor))) throw superseded()
    return match
  }
  checkEpoch(match, actor)
  checkNotLeft(match, actor)
  return closeMatch(match, 'finished', nowMs, resultJson)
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

function checkVersion(match: Match, { stateVersion, updateId }: StateUpdate): void {
  if (stateVersion === match.stateVersion) return
  const current = `The current state_version is ${match.stateVersion}.`
  if (stateVersion > match.stateVersion)
    throw new MatchRejectedError('invalid_request', `Version ${stateVersion} does not exist yet. ${current}`)
  if (updateId !== undefined && recordedId(match, stateVersion) === undefined)
    throw new MatchRejectedError(
      'version_too_old',
      `Version ${stateVersion} is too old to check whether this update was already applied. ${current}`,
      { match },
    )
  throw new MatchRejectedError('version_conflict', `The state has changed. ${current}`, { match })
}

function checkRate({ hosting, updateTimesMs }: Match, nowMs: number): void {
  const limit = hosting ? SAVES_PER_SECOND : UPDATES_PER_SECOND
  const oldestMs = updateTimesMs.at(-limit)
  // `oldestMs` can be in the future if it came from a server whose clock is ahead. Use the absolute value, so that such
  // a timestamp does not block updates.
  if (oldestMs !== undefined && Math.abs(nowMs - oldestMs) < 1_000)
    throw new MatchRejectedError(
      'rate_limited',
      `This match's state can change at most ${hosting ? 'once' : `${limit} times`} per second.`,
    )
}

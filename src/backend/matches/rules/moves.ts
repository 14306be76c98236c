import { createHash } from 'node:crypto'
import { parseWithEscapedKeys } from '../../../base/exact-json.ts'
import { MatchRejectedError } from '../errors.ts'
import { checkNotLeft, checkStarted } from '../match-access.ts'
import {
  checkVersionExists,
  isRecent,
  matchEnded,
  UPDATES_PER_SECOND,
  versionTooOld,
} from '../match-state.ts'
import { hasRules, isRunningWithRules, type Match, type Member } from '../match.ts'
import { currentMembers, findMember, updateMember } from '../roster.ts'
import type { RulesEngine } from './rules-engine.ts'

const ID_LENGTH = 16

export interface Move {
  readonly userId: string
  readonly moveJson: string
  /** The state version that the player had when the move was first sent. Only later versions can contain the move. */
  readonly stateVersion: number
  readonly updateId?: string | undefined
}

/** Applies a move to the current state, even if the state has changed since the player sent the move. */
export function applyMove(match: Match, move: Move, rules: Pick<RulesEngine, 'apply'>, nowMs: number): Match {
  const { userId, moveJson, stateVersion, updateId } = move
  checkStarted(match)
  if (!hasRules(match))
    throw new MatchRejectedError('invalid_request', 'This match has no rules, so it accepts no moves.')
  checkVersionExists(match, stateVersion)
  const id = updateId === undefined ? undefined : scopedId(userId, updateId)
  // Check for a retry first. A retry of an applied move must succeed even if the match has ended in the meantime.
  if (id !== undefined) {
    const firstIndex = match.updateIds.length - (match.stateVersion - stateVersion)
    if (match.updateIds.includes(id, Math.max(0, firstIndex))) return match
    if (firstIndex < 0) throw versionTooOld(match, stateVersion, userId)
  }
  checkNotLeft(match, { kind: 'player', userId })
  const member = findMember(match, userId)
  if (!member || !isRunningWithRules(match)) throw matchEnded()
  checkRate(match, member, nowMs)
  const moveTimesMs = [...(member.moveTimesMs ?? []), nowMs].slice(-UPDATES_PER_SECOND)
  const event = { type: 'move', userId, move: parseWithEscapedKeys(moveJson) } as const
  return rules.apply(updateMember(match, member, { moveTimesMs }), event, nowMs, id)
}

/** Includes the player, so that one player's ID cannot suppress another player's move. */
function scopedId(userId: string, updateId: string): string {
  return createHash('sha256')
    .update(JSON.stringify([userId, updateId]))
    .digest('base64url')
    .slice(0, ID_LENGTH)
}

/** A member who has used less than an equal share can always move. In a large match, that is less than one move per second. */
function checkRate(match: Match, member: Member, nowMs: number): void {
  const members = currentMembers(match)
  const countMoves = ({ moveTimesMs = [] }: Member, windowMs?: number) =>
    moveTimesMs.filter((atMs) => isRecent(atMs, nowMs, windowMs)).length
  const total = members.reduce((sum, other) => sum + countMoves(other), 0)
  const share = UPDATES_PER_SECOND / members.length
  if (total >= UPDATES_PER_SECOND && countMoves(member, 1_000 / Math.min(1, share)) >= share)
    throw new MatchRejectedError(
      'rate_limited',
      `The player has used their share of this match's ${UPDATES_PER_SECOND} moves per second.`,
    )
}

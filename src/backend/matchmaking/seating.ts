import { fnv1a } from '../../base/rng.ts'
import { MatchRejectedError, RulesThrottledError, RulesRejectedError } from '../matches/errors.ts'
import { acceptsBackfill, isRunningWithRules, type Match } from '../matches/match.ts'
import { findMember, findTeam, formerTeam, mayRejoin } from '../matches/roster.ts'
import type { RulesEngine } from '../matches/rules/rules-engine.ts'
import { nextVersion } from '../matches/versioned-rows.ts'
import { type Offer, toMember } from './ticket.ts'

/** If a match rejects more groups in a row, the cause is probably the match, which must not drain the queue. */
const MAX_REJECTED_JOINS = 3
const MAX_EXCLUDED_USERS = 100

export interface Seating {
  readonly match: Match
  /** The tickets to close once their claims are void. */
  readonly rejected: readonly { readonly offer: Offer; readonly reason: string }[]
  /** The newcomers whom the rules did not seat, whether or not their tickets stay in the queue. */
  readonly unseated: readonly Offer[]
}

/** Seats all of a group from the queue, or none of it. The vacancy may be stale, so the match is checked again. */
export function seatGroup(
  seating: Seating,
  group: readonly Offer[],
  rules: Pick<RulesEngine, 'join'>,
  nowMs: number,
): Seating {
  const { match } = seating
  const formerSeats = group.flatMap(({ userId }) => findMember(match, userId) ?? [])
  const requiredTeams = formerSeats.flatMap((seat) => formerTeam(seat) ?? [])
  const team = findTeam(match, group.length, requiredTeams)
  if (team === undefined || !acceptsBackfill(match)) return seating
  if (!formerSeats.every((seat) => mayRejoin(match, seat))) return seating

  const members = group.map((offer) => toMember(offer, nextVersion(offer), team, nowMs))
  try {
    const next = rules.join(match, members)
    return { ...seating, match: isRunningWithRules(next) ? { ...next, rejectedJoinCount: undefined } : next }
  } catch (error) {
    if (error instanceof RulesThrottledError) return { ...seating, unseated: [...seating.unseated, ...group] }
    return rejectOrExclude(seating, group, error)
  }
}

/** Backfill stays open, because one bad ticket could otherwise close it in every match. */
function rejectOrExclude(seating: Seating, group: readonly Offer[], error: unknown): Seating {
  const { match, rejected } = seating
  if (!(error instanceof MatchRejectedError) || !isRunningWithRules(match)) throw error

  const { rejectedJoinCount = 0, excludedUserHashes = [] } = match
  // A player whom this match does not take back can still play in another one.
  const isReturn = group.some(({ userId }) => findMember(match, userId))
  const unseated = isReturn ? seating.unseated : [...seating.unseated, ...group]
  if (error instanceof RulesRejectedError && !isReturn && rejectedJoinCount < MAX_REJECTED_JOINS)
    return {
      match: { ...match, rejectedJoinCount: rejectedJoinCount + 1 },
      rejected: [...rejected, ...group.map((offer) => ({ offer, reason: error.message }))],
      unseated,
    }

  const hashes = [...excludedUserHashes, ...group.map(({ userId }) => fnv1a(userId))]
  return { match: { ...match, excludedUserHashes: hashes.slice(-MAX_EXCLUDED_USERS) }, rejected, unseated }
}

// A player's matches. The ticket has their IDs, so adding one is atomic with the next ticket, and needs no index.
import { type Deadline, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import { MAX_OPEN_SEATS, MAX_UNPLAYED_SEATS, QUIT_SEAT_MS } from '../matches/async/async-match.ts'
import { hasAsyncOpponents, hasUnplayedSeat, seatHolds } from '../matches/async/public-seats.ts'
import { ifUnsupported, MatchRejectedError } from '../matches/errors.ts'
import type { LocalMatches } from '../matches/local-matches.ts'
import { isActive, isRunningWithRules, type Match, type SeatHold } from '../matches/match.ts'
import { currentTurn, findMember, hasOpenSeat, isListed } from '../matches/roster.ts'
import type { MatchClock } from '../matches/rules/match-clock.ts'
import { CooldownError } from './errors.ts'
import type { Queue } from './queue.ts'
import type { PlayerHistory, Ticket } from './ticket.ts'

export const MAX_ENDED_MATCHES = 20

export interface MatchListDeps {
  readonly localMatches: LocalMatches
  readonly clock: Pick<MatchClock, 'deadlineAtMs'>
  readonly runtime: Runtime
}

export interface ListedMatches {
  readonly matches: readonly Match[]
  /** The matches that only a newer version can read. */
  readonly unsupportedIds: readonly string[]
}

/** Returns the IDs of the matches in which the player can have a seat, open or ended. */
export function listedMatchIds(ticket: Ticket): string[] {
  return [...new Set([...possiblyOpenIds(ticket), ...(ticket.history?.endedMatchIds ?? [])])]
}

/** Returns the player's open matches, and the last ones that have ended. */
export async function readList(deps: MatchListDeps, ticket: Ticket, deadline: Deadline): Promise<Match[]> {
  const { matches } = await readMatches(
    deps,
    ticket.userId,
    listedMatchIds(ticket),
    deadline,
    possiblyOpenIds(ticket),
  )
  const listed = matches.filter((match) => isListed(match, ticket.userId))
  return sortMatches(deps, ticket.userId, listed)
}

/** Reads the matches in parallel, and omits those that no longer exist. */
export async function readMatches(
  { localMatches, runtime }: MatchListDeps,
  userId: string,
  matchIds: readonly string[],
  deadline: Deadline,
  openIds = matchIds,
): Promise<ListedMatches> {
  // A stale row must not hide an open seat, reopen an ended one, or show a match that has expired.
  const isUsable = (row: Match) => {
    if (!isActive(row)) return true
    if (!openIds.includes(row.matchId)) return findMember(row, userId)?.departure !== undefined
    const isClosedToJoins = row.status === 'running' && hasAsyncOpponents(row)
    return (hasOpenSeat(row, userId) || isClosedToJoins) && runtime.wallNowMs() < row.expiresAtMs
  }
  const read = async (matchId: string, own: Deadline) => {
    const row = await localMatches.open(matchId).read('local', own)
    return row && isUsable(row) ? row : localMatches.catchUpAndRead(matchId, 'serial', own)
  }

  // The list is admitted as a whole, so that it is never rejected after half of it has been read.
  const options = { priority: deadline.priority, budget: deadline.budget?.admit('read') }
  // With the request's deadline, all of these reads would skip the store limit's queue.
  const rows = await Promise.all(
    matchIds.map((matchId) =>
      withDeadline(runtime, deadline.remainingMs(), (own) => read(matchId, own), options).catch(
        ifUnsupported(matchId),
      ),
    ),
  )
  return {
    matches: rows.filter((row) => typeof row === 'object'),
    unsupportedIds: rows.filter((row) => typeof row === 'string'),
  }
}

function possiblyOpenIds({ matchId, closed, history }: Ticket): readonly string[] {
  const { openMatchIds = [] } = history ?? {}
  return matchId === undefined || closed ? openMatchIds : [matchId, ...openMatchIds]
}

/** Lists the player's turns first, then the other open matches, both by deadline, and then those that ended last. */
function sortMatches({ clock }: MatchListDeps, userId: string, matches: readonly Match[]): Match[] {
  const waitRank = (match: Match) => (currentTurn(match)?.includes(userId) ? 0 : 1)
  const deadlineMs = (match: Match) =>
    (isRunningWithRules(match) ? clock.deadlineAtMs(match) : undefined) ?? Number.MAX_SAFE_INTEGER
  const ticketNumber = (match: Match) => findMember(match, userId)?.ticketNumber ?? 0

  const open = matches
    .filter((match) => hasOpenSeat(match, userId))
    .sort(
      (a, b) =>
        waitRank(a) - waitRank(b) || deadlineMs(a) - deadlineMs(b) || ticketNumber(b) - ticketNumber(a),
    )
  return [...open, ...endedMatches(userId, matches).slice(0, MAX_ENDED_MATCHES)]
}

/** Records a seat that the player's next ticket leaves behind. */
export function recordSeat(previous: PlayerHistory, match: Match, userId: string): PlayerHistory {
  const history = withFailedStarts(previous, [match], userId)
  const hasHold = seatHolds(match, userId).length > 0
  if (!hasHold && !isListed(match, userId)) return history
  if (!hasHold && !hasOpenSeat(match, userId)) return withEnded(history, [match.matchId])
  return { ...history, openMatchIds: [...new Set([match.matchId, ...(history.openMatchIds ?? [])])] }
}

/**
 * Moves the seats that have ended to the other list, and throws if too many remain. `matches` must be the rows of the
 * matches in `history.openMatchIds`.
 */
export function makeRoomForSeat(
  history: PlayerHistory,
  userId: string,
  { matches, unsupportedIds }: ListedMatches,
  nowMs: number,
): PlayerHistory {
  const seats = matches.filter((match) => hasOpenSeat(match, userId))
  const openMatchIds = [...seats.map(({ matchId }) => matchId), ...unsupportedIds]
  if (openMatchIds.length >= MAX_OPEN_SEATS)
    throw new MatchRejectedError(
      'too_many_matches',
      `A player can have ${MAX_OPEN_SEATS} open matches and lobbies. Finish or leave one first.`,
    )

  // A backend's tickets ignore holds, and could otherwise grow the list without a bound.
  const allHeld = endedMatches(userId, matches).filter(
    (match) => activeHolds(match, userId, nowMs).length > 0,
  )
  const heldByQueue = Map.groupBy(allHeld, ({ queue }) => queue)
  const held = [...heldByQueue.values()].flatMap((group) => group.slice(0, MAX_UNPLAYED_SEATS))
  openMatchIds.push(...held.map(({ matchId }) => matchId))

  const listed = matches.filter((match) => isListed(match, userId) && !held.includes(match))
  const endedIds = endedMatches(userId, listed).map(({ matchId }) => matchId)
  return withEnded({ ...withFailedStarts(history, matches, userId), openMatchIds }, endedIds)
}

/** Throws unless the player can take another public seat in the queue. */
export function checkUnplayedSeats(
  matches: readonly Match[],
  userId: string,
  queue: Queue,
  nowMs: number,
): void {
  const inQueue = matches.filter((match) => match.queue === queue.name)
  const limit = `In each queue, a player can have ${MAX_UNPLAYED_SEATS} public seats in which they have not moved yet.`
  const freeCount = MAX_UNPLAYED_SEATS - inQueue.filter((match) => hasUnplayedSeat(match, userId)).length
  if (freeCount <= 0)
    throw new MatchRejectedError(
      'too_many_matches',
      `${limit} Move in one, or leave one in which the player has waited for an hour for their first turn.`,
    )

  const blocking = inQueue
    .flatMap((match) => activeHolds(match, userId, nowMs))
    .filter(({ rulesDigest }) => rulesDigest === queue.rules?.digest)
    .sort((a, b) => b.untilMs - a.untilMs)[freeCount - 1]
  if (blocking)
    throw new CooldownError(
      Math.ceil((blocking.untilMs - nowMs) / 1_000),
      'unplayed_seats',
      `${limit} A seat that the player gave up still counts until a day after it was taken.`,
    )
}

/** A hold that ends in the distant future was recorded by a server whose clock was wrong. */
function activeHolds(match: Match, userId: string, nowMs: number): SeatHold[] {
  return seatHolds(match, userId).filter(
    ({ untilMs }) => untilMs > nowMs && untilMs < nowMs + 2 * QUIT_SEAT_MS,
  )
}

function withFailedStarts(history: PlayerHistory, matches: readonly Match[], userId: string): PlayerHistory {
  const failedStartAtMs = Math.max(...matches.map((match) => findMember(match, userId)?.failedStartAtMs ?? 0))
  return failedStartAtMs > (history.failedStartAtMs ?? 0) ? { ...history, failedStartAtMs } : history
}

function withEnded(history: PlayerHistory, matchIds: readonly string[]): PlayerHistory {
  const endedMatchIds = [...new Set([...matchIds, ...(history.endedMatchIds ?? [])])]
  return { ...history, endedMatchIds: endedMatchIds.slice(0, MAX_ENDED_MATCHES) }
}

/** Returns the matches in which the player's seat has ended, most recent first. */
function endedMatches(userId: string, matches: readonly Match[]): Match[] {
  const endMs = (match: Match) =>
    findMember(match, userId)?.departure?.atMs ?? (match.status === 'ended' ? match.endedAtMs : 0)
  return matches.filter((match) => !hasOpenSeat(match, userId)).sort((a, b) => endMs(b) - endMs(a))
}

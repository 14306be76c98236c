import { cancelStart, closeMatch } from './life-cycle.ts'
import {
  type Departure,
  hasRules,
  hasStarted,
  isActive,
  isEmpty,
  isPrivate,
  isRunningOnGameServer,
  isRunningWithRules,
  isVisible,
  type Match,
  type Member,
} from './match.ts'

/** Members who left stay listed, so that their claims stay decided. This limit bounds the size of the row. */
export const MAX_MEMBERS = 400
/** A join drops the profiles of those who left earlier than this many others, because every move rewrites the row. */
const MAX_DEPARTED_PROFILES = 20
/** After the last member has left, the game server has this long to send the result. */
const RESULT_GRACE_MS = 30_000
/** The first member who leaves a match this soon after its start is penalized. */
const EARLY_LEAVE_MS = 30_000

/** Returns the player's most recent claim. */
export function findMember({ members }: Match, userId: string): Member | undefined {
  // Local play runs this code, and Firefox 100 has no `findLast`.
  for (let index = members.length - 1; index >= 0; index--)
    if (members[index]?.userId === userId) return members[index]
  return undefined
}

/** Returns true for a player who has never been in the match. Operators and background work have no user ID. */
export function isNonmember(match: Match, userId: string | undefined): boolean {
  return userId !== undefined && !findMember(match, userId)
}

export function isCurrentMember(match: Match, userId: string): boolean {
  const member = findMember(match, userId)
  return member !== undefined && !member.departure
}

/** Returns true if the player is in a match that can accept their moves. */
export function isPlaying(match: Match | undefined, userId: string): boolean {
  return match !== undefined && isRunningWithRules(match) && isCurrentMember(match, userId)
}

export function hasOpenSeat(match: Match, userId: string): boolean {
  return isActive(match) && isCurrentMember(match, userId)
}

/**
 * Returns true if the match belongs in the player's list.
 * Of the lobbies that never started, only asynchronous ones stay.
 */
export function isListed(match: Match, userId: string): boolean {
  const member = findMember(match, userId)
  if (!member || !isVisible(match)) return false

  const { departure } = member
  if (match.isAsync) return !departure?.isFromLobby || departure.isRemoved === true
  return hasOpenSeat(match, userId) || (hasStarted(match) && !departure?.isFromLobby)
}

/** Returns the members who have not left, in the order in which they joined. */
export function currentMembers({ members }: Match): Member[] {
  return members.filter(({ departure }) => !departure)
}

/** Returns who must act, if the rules report that. Nobody must act once they have left, or after the end. */
export function currentTurn(match: Match): string[] | undefined {
  return match.turn?.filter((userId) => isActive(match) && isCurrentMember(match, userId))
}

/** The host of a private match is its longest-standing member who is not away, unless all of them are. */
export function findHost(match: Match): Member | undefined {
  if (!isPrivate(match) || match.lobby?.isHostless) return undefined

  const members = currentMembers(match)
  return members.find(({ away }) => !away) ?? members[0]
}

/** Lists each player once, and omits those who only visited the lobby. */
export function participants({ members }: Match): Member[] {
  const played = members.filter(({ departure }) => !departure?.isFromLobby)
  return [...new Map(played.map((member) => [member.userId, member])).values()]
}

/** Returns the user IDs of the participants who have left, in order. */
export function departedUserIds(match: Match): string[] {
  return participants(match)
    .flatMap(({ userId, departure }) => (departure ? { userId, ...departure } : []))
    .sort((a, b) => a.order - b.order)
    .map(({ userId }) => userId)
}

/**
 * A lobby lists all of its teams, so that players can choose one. So does a match with rules, in which a computer can
 * play for an empty team. Other matches omit trailing teams that were never used.
 */
export function groupByTeam(match: Match, members: readonly Member[]): Member[][] {
  const length =
    match.status === 'lobby' || hasRules(match)
      ? match.teams
      : Math.max(0, ...members.map(({ team }) => team + 1))
  return Array.from({ length }, (_, team) => members.filter((member) => member.team === team))
}

/** Returns the number of free seats on each team. */
export function freeSeats(match: Match): number[] {
  const members = currentMembers(match)
  return Array.from(
    { length: match.teams },
    (_, team) => match.teamSize - members.filter((member) => member.team === team).length,
  )
}

/**
 * Returns the team that the group's players require, or else the smallest.
 * Returns undefined if they disagree or do not fit.
 */
export function chooseTeam(free: readonly number[], groupSize: number, required: readonly number[] = []) {
  const team = required[0] ?? free.indexOf(Math.max(...free))
  return required.every((other) => other === team) && (free[team] ?? 0) >= groupSize ? team : undefined
}

/** Returns the team that can seat the group, or undefined if there is none. */
export function findTeam(match: Match, groupSize: number, required?: readonly number[]): number | undefined {
  if (match.members.length + groupSize > MAX_MEMBERS) return undefined
  return chooseTeam(freeSeats(match), groupSize, required)
}

/**
 * A player who has played returns to the same team.
 * Otherwise, they could join the winners, or learn both teams' secrets.
 */
export function formerTeam({ team, departure }: Member): number | undefined {
  return departure?.isFromLobby ? undefined : team
}

export function isBanned({ departure }: Member): boolean {
  return departure?.isRemoved === true && !departure.mayReturn
}

/** Returns true if the queue may seat the player again. Takes the player's most recent claim. */
export function mayRejoin({ allowsRejoin }: Match, member: Member): boolean {
  return allowsRejoin === true && member.departure !== undefined && !isBanned(member)
}

/**
 * Finds the member's claim in an earlier row.
 * It is at the same index, unless a rejoin has dropped an old claim since then.
 */
export function findEarlier(previous: Match | undefined, member: Member, index: number): Member | undefined {
  const isSame = (one: Member) => one.userId === member.userId && one.ticketVersion === member.ticketVersion
  const likely = previous?.members[index]
  return likely && isSame(likely) ? likely : previous?.members.find(isSame)
}

export function newMembers(match: Match, previous: Match | undefined): Member[] {
  return match.members.filter((member, index) => !findEarlier(previous, member, index))
}

/** Seating a member keeps the roster version, so that concurrent joins do not void each other. */
export function addMember<M extends Match>(match: M, member: Member): M {
  const oldestKept = countDepartures(match) - MAX_DEPARTED_PROFILES
  const { members } = dropProfiles(match, ({ departure }) => (departure?.order ?? Infinity) < oldestKept)
  if (!match.allowsRejoin || match.status !== 'running') return { ...match, members: [...members, member] }

  // Returning players must not use up `MAX_MEMBERS`.
  // The previous claim stays, or a stale read would show its ticket as waiting.
  const dropped = members.filter(({ userId }) => userId === member.userId).slice(0, -1)
  const kept = members.filter((other) => !dropped.includes(other))
  return { ...match, members: [...kept, withForgottenMoves(member, dropped)] }
}

/**
 * Dropping a claim drops the IDs of its moves. Without a record of that, a late retry of one of those moves would look
 * new, and be applied again.
 */
function withForgottenMoves(member: Member, dropped: readonly Member[]): Member {
  const versions = dropped.flatMap(
    ({ moveIds, forgottenVersion }) => moveIds?.at(-1)?.[1] ?? forgottenVersion ?? [],
  )
  return versions.length === 0 ? member : { ...member, forgottenVersion: Math.max(...versions) }
}

export function countDepartures({ members }: Match): number {
  return Math.max(0, ...members.map(({ departure }) => (departure ? departure.order + 1 : 0)))
}

/** An ended match's players never change, so it keeps its profiles until it is deleted. */
export function eraseProfile(match: Match, userId: string): Match {
  return isActive(match) ? dropProfiles(match, (member) => member.userId === userId) : match
}

function dropProfiles(match: Match, isDropped: (member: Member) => boolean): Match {
  return match.members
    .filter((member) => member.profileJson !== undefined && isDropped(member))
    .reduce((next, member) => updateMember(next, member, { profileJson: undefined }), match)
}

export function updateMember<M extends Match>(match: M, member: Member, changes: Partial<Member>): M {
  const members = match.members.map((other) => (other === member ? { ...member, ...changes } : other))
  return { ...match, members }
}

/** Voids every claim on the match that has not been seated yet. */
export function voidPendingClaims(match: Match): Match {
  return { ...match, rosterVersion: match.rosterVersion + 1 }
}

/**
 * Records that a member has left, or by whom they were removed. Leaving during the first allocation cancels the start.
 * Call `closeIfEmpty` afterward.
 */
export function leaveMatch(match: Match, userId: string, nowMs: number, by?: 'rules' | 'remover'): Match {
  const isRemoved = by !== undefined
  const mayReturn = by === 'rules' ? match.allowsRejoin : undefined
  const member = findMember(match, userId)
  if (!member || !isActive(match)) return match
  // A player must not escape a removal by leaving first.
  if (member.departure)
    return isRemoved && !isBanned(member)
      ? updateMember(match, member, { departure: { ...member.departure, isRemoved, mayReturn } })
      : match
  const isFromLobby = match.lobby !== undefined && !hasStarted(match)
  const isEliminated = isRemoved && hasRules(match)
  const departure: Departure = {
    order: countDepartures(match),
    atMs: nowMs,
    ...(hasRules(match) && { stateVersion: match.stateVersion }),
    ...(isFromLobby
      ? { isFromLobby }
      : !isEliminated && isEarlyLeave(match, member, nowMs) && { isEarly: true }),
    ...(isRemoved && { isRemoved, mayReturn }),
  }
  const left = updateMember(match, member, {
    departure,
    ...(isFromLobby && {
      dataJson: undefined,
      profileJson: undefined,
      isProfileLocked: undefined,
      isReady: undefined,
    }),
  })
  return left.status === 'placing' && !hasStarted(left) ? cancelStart(left, 'member_left') : left
}

/** Ends a match that has no members left. A running game server first gets time to send the result. */
export function closeIfEmpty(match: Match, nowMs: number): Match {
  if (!isEmpty(match)) return match
  // A match has only one rematch lobby, which must stay open for the next offer.
  if (match.status === 'lobby' && match.lobby.rematch) return match
  if (!isRunningOnGameServer(match)) return closeMatch(match, 'abandoned', nowMs)
  return { ...match, expiresAtMs: Math.min(match.expiresAtMs, nowMs + RESULT_GRACE_MS) }
}

/**
 * A member is excused if they joined late, if someone else has already left, or if the match has lost its game server.
 */
function isEarlyLeave(match: Match, { joinedAtMs }: Member, nowMs: number): boolean {
  // `async/public-seats.ts` decides this for an asynchronous match.
  if (match.isAsync) return false
  if (!hasStarted(match)) return true
  if (match.status !== 'running') return false
  // A player who plays alone affects nobody by restarting, and wastes no game server.
  if (participants(match).length === 1 && !match.hosting) return false
  // A player who accepted a rematch of three against three did not agree to play one against three.
  if (participants(match).length < (match.lobby?.rematch?.playerCount ?? 0)) return false

  const { members, startedAtMs } = match
  const isFirst = members.every(({ departure }) => !departure || departure.isFromLobby)
  return isFirst && joinedAtMs <= startedAtMs && nowMs - startedAtMs < EARLY_LEAVE_MS
}

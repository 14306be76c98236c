import type { Match } from './match.ts'
import type { Offer } from './ticket.ts'

/** Members who left stay listed, so that their claims stay decided. This limit bounds the size of the row. */
export const MAX_MEMBERS = 400

/** One successful claim. A player who leaves and rejoins is listed once for each claim. */
export interface Member {
  readonly userId: string
  readonly team: number
  readonly skill: number
  readonly dataJson?: string | undefined
  /** The version of the claimed ticket. It identifies the claim, because a ticket is never rewritten while its claim counts. */
  readonly ticketVersion: number
  readonly queuedAtMs: number
  readonly joinedAtMs: number
  readonly previousMatchId?: string | undefined
  readonly departure?: Departure
  /** Set once the member has started a lobby. It replaces the value in the player's history. */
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

export function toMember(offer: Offer, ticketVersion: number, team: number, nowMs: number): Member {
  const { userId, request, createdAtMs, history } = offer
  return {
    userId,
    team,
    skill: request.skill,
    dataJson: request.dataJson,
    ticketVersion,
    queuedAtMs: createdAtMs,
    joinedAtMs: nowMs,
    previousMatchId: history?.lastMatchId,
  }
}

/** Returns the player's most recent claim. */
export function findMember({ members }: Match, userId: string): Member | undefined {
  return members.findLast((member) => member.userId === userId)
}

export function isCurrentMember(match: Match, userId: string): boolean {
  const member = findMember(match, userId)
  return member !== undefined && !member.departure
}

/** Returns the members who have not left, in the order in which they joined. */
export function currentMembers({ members }: Match): Member[] {
  return members.filter(({ departure }) => !departure)
}

/** The host of a private match is its longest-standing member. */
export function findHost(match: Match): Member | undefined {
  return match.lobby && currentMembers(match)[0]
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

/** A lobby lists all of its teams, so that players can choose one. Other matches omit trailing teams that were never used. */
export function groupByTeam(match: Match, members: readonly Member[]): Member[][] {
  const length = match.status === 'lobby' ? match.teams : Math.max(0, ...members.map(({ team }) => team + 1))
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

/** Returns the smallest team, or undefined if it has no room for the group. */
export function chooseTeam(free: readonly number[], groupSize: number): number | undefined {
  const most = Math.max(...free)
  return most >= groupSize ? free.indexOf(most) : undefined
}

/** Returns the team that can seat the group, or undefined if there is none. */
export function findTeam(match: Match, groupSize: number, requested?: number): number | undefined {
  if (match.members.length + groupSize > MAX_MEMBERS) return undefined
  const free = freeSeats(match)
  if (requested === undefined) return chooseTeam(free, groupSize)
  return (free[requested] ?? 0) >= groupSize ? requested : undefined
}

/** Seating a member keeps the roster version, so that concurrent joins do not void each other. */
export function addMember(match: Match, member: Member): Match {
  return { ...match, version: match.version + 1, members: [...match.members, member] }
}

export function updateMember(match: Match, member: Member, changes: Partial<Member>): Match {
  const members = match.members.map((other) => (other === member ? { ...member, ...changes } : other))
  return { ...match, version: match.version + 1, members }
}

/** Voids every claim on the match that has not been seated yet. */
export function voidPendingClaims(match: Match): Match {
  return { ...match, version: match.version + 1, rosterVersion: match.rosterVersion + 1 }
}

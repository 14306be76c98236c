import { CooldownError, MatchRejectedError } from '../errors.ts'
import { acceptsBackfill, draftMatch, type Match, type Member } from '../match.ts'
import { burstWaitMs, countMatch } from '../player-history.ts'
import type { Queue } from '../queue.ts'
import { currentMembers, findMember, findTeam, MAX_MEMBERS, toMember, updateMember } from '../roster.ts'
import type { Offer, Ticket } from '../ticket.ts'
import { lobbyMatchId } from './codes.ts'

const LOBBY_DURATION_MS = 30 * 60_000
/** Keeps one player from using up `MAX_MEMBERS` by leaving and rejoining. */
const MAX_JOINS_PER_PLAYER = 20

/** Returns a new lobby whose host is the ticket's player. */
export function openLobby(
  code: string,
  ticket: Offer,
  queue: Queue,
  regions: readonly string[],
  nowMs: number,
): Match {
  const host = toMember(ticket, ticket.version, ticket.request.team ?? 0, nowMs)
  const expiresAtMs = nowMs + LOBBY_DURATION_MS
  return {
    ...draftMatch(lobbyMatchId(code), queue, ticket.request.pool, regions, [host]),
    status: 'lobby',
    expiresAtMs,
    lobby: { code, expiresAtMs },
  }
}

export function checkLobby(match: Match | undefined): Match {
  if (!match?.lobby) throw lobbyNotFound()
  return match
}

export function lobbyNotFound(): MatchRejectedError {
  return new MatchRejectedError(
    'lobby_not_found',
    'No lobby has this code. Check the code, the queue and the pool.',
  )
}

/** Returns the team that the player would join, or throws the reason why the player cannot join. */
export function admit(match: Match, { userId, request }: Offer): number {
  if (match.status !== 'lobby' && !acceptsBackfill(match))
    throw new MatchRejectedError('lobby_closed', 'The match has already started or ended.')
  if (findMember(match, userId)?.departure?.isRemoved)
    throw new MatchRejectedError('lobby_closed', 'The player was removed from this match and cannot rejoin.')
  if (
    match.members.length >= MAX_MEMBERS ||
    match.members.filter((member) => member.userId === userId).length >= MAX_JOINS_PER_PLAYER
  )
    throw new MatchRejectedError(
      'lobby_closed',
      'This match has been joined too many times. Create a new lobby.',
    )
  const team = findTeam(match, 1, request.team)
  if (team !== undefined) return team
  throw new MatchRejectedError(
    'lobby_full',
    request.team === undefined ? 'The lobby is full.' : 'The team is full.',
  )
}

export function checkPlayerCount(match: Match, { minPlayers }: Queue): void {
  const members = currentMembers(match)
  if (members.length < minPlayers)
    throw new MatchRejectedError(
      'not_enough_players',
      `The match needs at least ${minPlayers} players, but the lobby has ${members.length}.`,
    )
  if (match.teams > 1 && members.every(({ team }) => team === members[0]?.team))
    throw new MatchRejectedError('not_enough_players', 'The match needs players on at least two teams.')
}

/** Counts a start as a match against the host's limit. Otherwise, a host could have game servers allocated in a loop. */
export function chargeHost(match: Match, host: Member, ticket: Ticket | undefined, nowMs: number): Match {
  const refilledAtMs = host.refilledAtMs ?? ticket?.history?.refilledAtMs ?? 0
  const waitSeconds = Math.ceil(burstWaitMs(refilledAtMs, nowMs) / 1_000)
  if (waitSeconds > 0) throw new CooldownError(waitSeconds)
  return updateMember(match, host, { refilledAtMs: countMatch(refilledAtMs, nowMs) })
}

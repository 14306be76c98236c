import { v5 } from 'uuid'
import { MatchRejectedError } from '../errors.ts'
import { draftMatch, openLobby } from '../life-cycle.ts'
import { checkReader, checkStarted } from '../match-access.ts'
import type { MatchConfig } from '../match-config.ts'
import {
  type EndedMatch,
  hasStarted,
  isActive,
  type LobbyMatch,
  type Match,
  type Member,
  type RematchOffer,
} from '../match.ts'
import { policyOf } from '../policy.ts'
import { currentMembers, findMember, isCurrentMember } from '../roster.ts'
import { checkPlayerCount, rematchStarted } from './lobby.ts'

/** Differs from the namespace of codes, so that no code leads to a rematch. */
const MATCH_ID_NAMESPACE = 'b3a9e6d4-51c7-4f28-8e0a-7d46c1f92b85'
/** After the first offer, the other players have this long to accept before the host can start without them. */
export const REMATCH_WAIT_MS = 15_000

/** An ended match, and the seat that a player had in it. */
export interface Invitation {
  readonly ended: EndedMatch
  readonly member: Member
}

/** A match has only one rematch lobby, so concurrent callers meet without coordination. */
export function rematchId(endedMatchId: string): string {
  return v5(endedMatchId, MATCH_ID_NAMESPACE)
}

/** Throws unless the player was in the match when it ended. */
export function checkInvitation(row: Match | undefined, matchId: string, userId: string): Invitation {
  const match = checkReader(row, matchId, { kind: 'player', userId })
  checkStarted(match)

  const member = findMember(match, userId)
  // After a withdrawal and a reload, a client sends the rematch's own ID. That rematch has started without the player.
  if (match.lobby?.rematch && member?.departure?.isFromLobby) throw rematchStarted()
  if (!member || member.departure)
    throw new MatchRejectedError('forbidden', 'A player who left or was removed cannot join the rematch.')
  if (match.status !== 'ended')
    throw new MatchRejectedError('match_not_ended', 'Request the rematch after the match has ended.')
  return { ended: match, member }
}

/** The lobby is stored empty before any ticket claims it. Otherwise, a canceled claim would void its only ID. */
export function createRematchLobby(ended: EndedMatch, config: MatchConfig, nowMs: number): LobbyMatch {
  if (!isInRematchWindow(ended, nowMs))
    throw new MatchRejectedError('lobby_closed', 'It is too late for a rematch. Create a new lobby instead.')
  checkPlayerCount(ended, config)

  const { matchId, queue, pool, regions, settingsJson, summaryJson } = ended
  const draft = draftMatch(rematchId(matchId), { ...ended, name: queue }, pool, regions, [])
  return openLobby(
    { ...draft, settingsJson },
    {
      rematch: { endedMatchId: matchId, playerCount: currentMembers(ended).length, summaryJson },
      expiresAtMs: windowEndMs(ended),
      admitsStrangers: config.backfillsPrivate,
    },
  )
}

export function hasEveryoneAccepted(match: Match): boolean {
  return currentMembers(match).length === match.lobby?.rematch?.playerCount
}

/** Throws if the lobby is a rematch that must still wait for the players who have not accepted. */
export function checkRematchWait(match: LobbyMatch, nowMs: number): void {
  if (!match.lobby.rematch || hasEveryoneAccepted(match)) return
  if (match.isAsync)
    throw new MatchRejectedError('not_enough_players', 'A rematch starts when everyone has accepted.')

  // A withdrawn offer does not count. Otherwise, a player could use up the wait while the others see no offer.
  const firstOfferAtMs = currentMembers(match)[0]?.joinedAtMs ?? nowMs
  const seconds = Math.ceil((firstOfferAtMs + REMATCH_WAIT_MS - nowMs) / 1_000)
  if (seconds > 0)
    throw new MatchRejectedError(
      'not_enough_players',
      `Some players have not accepted yet. You can start without them in ${seconds} ${seconds === 1 ? 'second' : 'seconds'}.`,
    )
}

/** Players accept the terms of the ended match, so the host must not be able to change them. */
export function checkNotRematch(match: Match, action: string): void {
  if (match.lobby?.rematch) throw new MatchRejectedError('forbidden', `You cannot ${action} in a rematch.`)
}

/** Returns who is waiting in a rematch's lobby. The revision counts its joins, its departures and its closing. */
export function offerOf(lobby: Match): RematchOffer {
  const accepted = currentMembers(lobby)
  const departures = lobby.members.length - accepted.length
  const revision = lobby.members.length + departures

  // A live rematch can start without some players, who must then stop seeing the offer.
  const isClosed = !isActive(lobby) || (hasStarted(lobby) && !lobby.isAsync)
  if (isClosed) return { userIds: [], revision: revision + 1 }
  return { userIds: accepted.map(({ userId }) => userId), revision }
}

export function recordOffer(match: Match, offer: RematchOffer, nowMs: number): Match {
  if (match.status !== 'ended' || !isInRematchWindow(match, nowMs)) return match
  return offer.revision > (match.rematchOffer?.revision ?? 0) ? { ...match, rematchOffer: offer } : match
}

/** Returns who has accepted the rematch, from either the ended match or the rematch's lobby. */
export function acceptedUserIds(
  match: Match,
  userId: string | undefined,
  nowMs: number,
): readonly string[] | undefined {
  if (match.lobby?.rematch && !hasStarted(match)) return offerOf(match).userIds

  // A player who left is not invited, and must not be shown an offer.
  if (userId !== undefined && !isCurrentMember(match, userId)) return undefined
  return match.status === 'ended' && isInRematchWindow(match, nowMs) ? match.rematchOffer?.userIds : undefined
}

function isInRematchWindow(ended: EndedMatch, nowMs: number): boolean {
  return nowMs < windowEndMs(ended)
}

function windowEndMs(ended: EndedMatch): number {
  return ended.endedAtMs + policyOf(ended).lobbyMs
}

import { MatchRejectedError } from './errors.ts'
import { verifyServerToken } from './hosting/tokens.ts'
import { currentEpoch, hasRules, hasStarted, isActive, isVisible, type Match } from './match.ts'
import { findHost, findMember, isCurrentMember } from './roster.ts'

/** The sender of a request about a match. */
export type Actor =
  | { readonly kind: 'player'; readonly userId: string }
  /** A caller without a token, which is allowed only when authentication is off. */
  | { readonly kind: 'anonymous' }
  /**
   * A caller with the `game-server` role. It cannot write a state or a result, which needs the server token of the
   * match's current epoch. It can still decide any match, because it can remove members and force failovers.
   */
  | { readonly kind: 'game-server' }
  /** The game server that hosts the match. It authenticates with the `server_token` from the allocation request. */
  | { readonly kind: 'allocated-server'; readonly token: string }
  | { readonly kind: 'operator' }

export function playerId(actor: Actor): string | undefined {
  return actor.kind === 'player' ? actor.userId : undefined
}

/** Returns the match if the actor may read it, and throws otherwise. */
export function checkReader(match: Match | undefined, matchId: string, actor: Actor): Match {
  if (actor.kind === 'allocated-server') {
    if (match && serverEpoch(match, actor.token) !== undefined) return match
    throw new MatchRejectedError('unauthorized', 'The server token is not valid for this match.')
  }
  const mayRead =
    match &&
    (actor.kind === 'operator' ||
      (isVisible(match) && (actor.kind !== 'player' || findMember(match, actor.userId))))
  if (!mayRead) throw new MatchRejectedError('match_not_found', `Match ${matchId} was not found.`)
  return match
}

/** Throws if this kind of actor is never allowed to update the match. */
export function checkWriter(match: Match, { kind }: Actor): void {
  if (kind === 'allocated-server' || kind === 'operator') return
  checkStarted(match)
  if (hasRules(match))
    throw new MatchRejectedError('forbidden', 'Only the rules can write this match. Send a move instead.')
  if (match.hosting)
    throw new MatchRejectedError(
      'forbidden',
      'Only the current game server can write this match. Use its server_token.',
    )
  if (kind === 'game-server')
    throw new MatchRejectedError('forbidden', 'Only the members can write a shared-state match.')
}

export function checkStarted(match: Match): void {
  if (!hasStarted(match)) throw new MatchRejectedError('match_not_started', 'The match has not started.')
}

/** Throws unless the actor is an operator or the player who hosts the private match. */
export function checkHost(match: Match, actor: Actor): void {
  const isHost = actor.kind === 'player' && actor.userId === findHost(match)?.userId
  if (isHost || (actor.kind === 'operator' && match.lobby)) return
  throw new MatchRejectedError(
    'forbidden',
    match.lobby?.isHostless
      ? 'This lobby has no host, so only an operator can do this.'
      : 'Only the host of a lobby can do this.',
  )
}

/** Fences game servers: only the current epoch's server can write, and only while that epoch is running. */
export function checkEpoch(match: Match, actor: Actor): void {
  if (actor.kind !== 'allocated-server') return
  checkCurrentServer(match, actor)
  if (match.status === 'placing')
    throw new MatchRejectedError(
      'match_not_running',
      'The match is not running on this game server yet. Try again.',
    )
}

/** Like `checkEpoch`, but also accepts a game server that is still starting. */
export function checkCurrentServer(match: Match, actor: Actor): void {
  if (isRevoked(match, actor)) throw superseded()
}

export function superseded(): MatchRejectedError {
  return new MatchRejectedError(
    'superseded',
    'The match has ended or moved to another game server. Stop running it.',
  )
}

export function isSuperseded(match: Match, actor: Actor): boolean {
  if (actor.kind !== 'allocated-server') return false
  return match.status === 'lobby' || serverEpoch(match, actor.token) !== currentEpoch(match)
}

/** A failover or the end of the match revokes a server token. */
export function isRevoked(match: Match, actor: Actor): boolean {
  return actor.kind === 'allocated-server' && (isSuperseded(match, actor) || !isActive(match))
}

export function checkNotLeft(match: Match, actor: Actor): void {
  if (actor.kind === 'player' && !isCurrentMember(match, actor.userId))
    throw new MatchRejectedError('forbidden', 'The player has left this match.')
}

function serverEpoch({ hosting }: Match, token: string): number | undefined {
  return hosting && verifyServerToken(hosting.secret, token)
}

import { SerializedJson } from '../../../base/serialized-json.ts'
import { currentEpoch, currentRegion, hasStarted, type Match } from '../../matches/match.ts'
import type { TicketState } from '../../matches/ticket.ts'
import { joinToken } from '../../matches/hosting/tokens.ts'

// These views contain `SerializedJson`, so serialize them with `stringifyJson`.

/** Returns a player's view of their ticket. The view includes the match after the match has started. */
export function ticketView({ ticket, match, status }: TicketState, hasJoinToken = true) {
  return {
    number: ticket.number,
    version: ticket.version,
    status,
    ...(ticket.request && { queue: ticket.request.queue, pool: ticket.request.pool }),
    ...(ticket.request?.party && { party_size: ticket.request.party.size }),
    ...(ticket.isFromBackend && { from_backend: true }),
    ...(match &&
      hasStarted(match) && { match: memberMatchView(match, hasJoinToken ? ticket.userId : undefined) }),
  }
}

/** Returns a player's view of a match. In game-server mode, the view has a join token instead of the state. */
export function memberMatchView(match: Match, userId: string | undefined) {
  const { hosting, status, left } = match
  if (!hosting) return { ...matchSummary(match), ...stateView(match) }
  const epoch = currentEpoch(match)
  const isWaitingForCapacity = hosting.wait && hosting.wait.rounds > 0 && hosting.wait.step !== 'starting'
  const canJoin = status === 'running' && userId !== undefined && !left.includes(userId)
  return {
    ...matchSummary(match),
    epoch,
    ...(status === 'placing' && { waiting_for: isWaitingForCapacity ? 'capacity' : 'server' }),
    ...(status === 'running' &&
      hosting.serverJson !== undefined && { server: new SerializedJson(hosting.serverJson) }),
    ...(canJoin && { join_token: joinToken(hosting.secret, epoch, userId) }),
  }
}

/** Returns the view for game servers and operators. The view has the state and the epochs, but no tokens. */
export function fullMatchView(match: Match) {
  return { ...publicMatchView(match), ...stateView(match), webhook: match.webhook }
}

/** Returns the view for unauthenticated callers. The view omits tokens and any state that a game server saved. */
export function publicMatchView(match: Match) {
  const epochs = match.hosting?.epochs.map(({ region, beganAtMs, isAllocated, number }) => ({
    epoch: number,
    region,
    began_at: new Date(beganAtMs).toISOString(),
    allocated: isAllocated,
  }))
  return { ...memberMatchView(match, undefined), ...(epochs && { epochs }) }
}

export function stateView({ stateVersion, stateJson }: Match) {
  return { state_version: stateVersion, state: new SerializedJson(stateJson) }
}

/** Returns the fields that every caller can see. */
export function matchSummary(match: Match) {
  const {
    matchId,
    version,
    status,
    queue,
    teams,
    left,
    startedAtMs,
    endedAtMs,
    endReason,
    resultJson = 'null',
  } = match
  return {
    match_id: matchId,
    version,
    status,
    queue,
    region: currentRegion(match),
    teams: teams.map((team) => team.map(({ userId }) => userId)),
    left,
    ...(startedAtMs !== undefined && { started_at: new Date(startedAtMs).toISOString() }),
    ...(endedAtMs !== undefined && { ended_at: new Date(endedAtMs).toISOString() }),
    ...(status === 'ended' && { end_reason: endReason, result: new SerializedJson(resultJson) }),
  }
}

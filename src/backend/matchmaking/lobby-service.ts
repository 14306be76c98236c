import type { RequestContext } from '../../base/request-context.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { MatchRejectedError, RulesThrottledError } from '../matches/errors.ts'
import type { GameServers } from '../matches/hosting/game-servers.ts'
import { createCode, lobbyMatchId } from '../matches/lobbies/codes.ts'
import { admit, checkLobby, checkPlayerCount, createLobby } from '../matches/lobbies/lobby.ts'
import { type Actor, checkHost, checkReader, playerId } from '../matches/match-access.ts'
import type { Attempt, MatchRows } from '../matches/match-rows.ts'
import { hasStarted, isActive, type Match } from '../matches/match.ts'
import { currentMembers, findHost, voidPendingClaims } from '../matches/roster.ts'
import type { RulesEngine } from '../matches/rules/rules-engine.ts'
import { matchLock } from '../matches/writes/row-locks.ts'
import type { MatchStarter } from './match-starter.ts'
import { rankRegions, toGroup } from './matcher/groups.ts'
import { chargeHost } from './player-history.ts'
import type { Queue, Queues } from './queue.ts'
import { claimTicket, rejectJoin } from './ticket-commands.ts'
import type { TicketRows } from './ticket-rows.ts'
import { claimStatus, type Offer, type Ticket, ticketState, type TicketState, toMember } from './ticket.ts'

export interface LobbyServiceDeps {
  readonly queues: Queues
  readonly rows: MatchRows
  readonly ticketRows: TicketRows
  readonly starter: Pick<MatchStarter, 'activate'>
  readonly gameServers: Pick<GameServers, 'allocate' | 'regionsFor'>
  readonly rules: Pick<RulesEngine, 'join'>
  readonly runtime: Runtime
}

/** Seats players in lobbies, and starts lobbies. A lobby ticket follows the same claim protocol as any other ticket. */
export class LobbyService {
  readonly #deps: LobbyServiceDeps

  constructor(deps: LobbyServiceDeps) {
    this.#deps = deps
  }

  /** Returns the lobby that has the code. Its status and roster can be stale. */
  async find(code: string, { deadline }: RequestContext): Promise<Match> {
    const read = (level: 'local' | 'serial') => this.#deps.rows.readMatch(lobbyMatchId(code), level, deadline)
    return checkLobby((await read('local')) ?? (await read('serial')))
  }

  /** Returns the ticket with a claim on its lobby. Throws if the lobby has no seat for the player. */
  async claim(attempt: Attempt, ticket: Offer): Promise<Ticket> {
    const { lobby = 'new' } = ticket.request
    if (lobby === 'new') {
      const code = createCode(this.#deps.runtime.newId())
      return { ...claimTicket(ticket, lobbyMatchId(code), 0), code }
    }
    const match = checkLobby(await attempt.readMatch(lobbyMatchId(lobby)))
    admit(match, ticket.userId, ticket.request.team)
    return claimTicket(ticket, match.matchId, match.rosterVersion)
  }

  /** Seats a waiting lobby ticket, and first claims it again if its claim is void. Throws if there is no seat. */
  async seat(attempt: Attempt, state: TicketState, queue: Queue): Promise<TicketState> {
    const { ticketRows, gameServers, rules, runtime } = this.#deps
    const { ticket, match } = state
    if (state.status !== 'waiting' || !ticket.request) return state
    const offer = { ...ticket, request: ticket.request }
    if (claimStatus(state) === 'void') {
      await ticketRows.writeClaim(attempt, ticket, await this.claim(attempt, offer))
      return attempt.restart()
    }
    const nowMs = runtime.wallNowMs()
    if (ticket.code !== undefined) {
      const { pool, team = 0 } = offer.request
      const host = toMember(offer, ticket.version, team, nowMs)
      const lobby = createLobby(ticket.code, queue, pool, gameServers.regionsFor(queue.name), host)
      return ticketState(ticket, await attempt.writeMatch(undefined, lobby))
    }
    // A stale read can return an older roster than the claim expects.
    if (!match || match.rosterVersion !== ticket.rosterVersion) return attempt.restart()
    const team = admit(match, ticket.userId, offer.request.team)
    const member = toMember(offer, ticket.version, team, nowMs)
    try {
      return ticketState(ticket, await attempt.writeMatch(match, rules.join(match, [member])))
    } catch (error) {
      if (!(error instanceof MatchRejectedError) || error instanceof RulesThrottledError) throw error
      await attempt.writeMatch(match, voidPendingClaims(match))
      return ticketRows.write(attempt, ticket, rejectJoin(ticket, error.message, nowMs))
    }
  }

  /** Starts the lobby in the region that is best for its worst-off member. Safe to retry. */
  async start(matchId: string, actor: Actor, { deadline }: RequestContext): Promise<Match> {
    const { queues, rows, ticketRows, starter, gameServers, runtime } = this.#deps
    // Only the host may wait for the lock, or anyone could delay the match's joins and failovers.
    const row = await rows.readMatch(matchId, 'serial', deadline, playerId(actor))
    checkHost(checkReader(row, matchId, actor), actor)

    const start = async (attempt: Attempt) => {
      const match = checkReader(await attempt.readMatch(matchId), matchId, actor)
      checkHost(match, actor)
      if (!isActive(match) && !hasStarted(match))
        throw new MatchRejectedError('lobby_closed', 'The lobby has ended.')
      if (match.status !== 'lobby') return match
      const queue = queues.get(match.queue)
      if (!queue)
        throw new MatchRejectedError(
          'match_not_running',
          `The queue "${match.queue}" is not in this server's MATCH_QUEUES file.`,
        )
      checkPlayerCount(match, queue)
      const host = actor.kind === 'player' ? findHost(match) : undefined
      const charged = host
        ? chargeHost(match, host, await ticketRows.readRow(attempt, host.userId), runtime.wallNowMs())
        : match
      const regions = await this.#rankRegions(attempt, match, queue)
      const started = await attempt.writeMatch(match, starter.activate({ ...charged, regions }, queue))
      gameServers.allocate(started)
      return started
    }
    return rows.withLock(matchLock(matchId, playerId(actor)), deadline, () =>
      rows.read('serial', deadline, start),
    )
  }

  /** The latencies come from the members' tickets, which keeps them out of the match row. */
  async #rankRegions(attempt: Attempt, match: Match, queue: Queue): Promise<string[]> {
    const regions = this.#deps.gameServers.regionsFor(queue.name)
    const tickets = await Promise.all(
      currentMembers(match).map(({ userId }) => this.#deps.ticketRows.readRow(attempt, userId)),
    )
    const groups = tickets.flatMap((ticket) =>
      ticket?.request ? toGroup(0, [{ ...ticket, request: ticket.request }], 0, queue, regions, 0) : [],
    )
    return rankRegions(groups, regions)
  }
}

import type { RequestContext } from '../../base/request-context.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { MAX_WAIT_FOR_OTHERS_MS } from '../matches/async/async-match.ts'
import { isSuspect, recordFailedStart } from '../matches/async/public-seats.ts'
import { MatchRejectedError, RulesRejectedError, RulesThrottledError } from '../matches/errors.ts'
import type { GameServers } from '../matches/hosting/game-servers.ts'
import { createCode, lobbyMatchId } from '../matches/lobbies/codes.ts'
import { admit, checkLobby, checkPlayerCount, createLobby } from '../matches/lobbies/lobby.ts'
import {
  checkInvitation,
  checkRematchWait,
  createRematchLobby,
  hasEveryoneAccepted,
  type Invitation,
  rematchId,
} from '../matches/lobbies/rematch.ts'
import { type Actor, checkHost, checkReader, playerId } from '../matches/match-access.ts'
import type { LocalMatches } from '../matches/local-matches.ts'
import type { Attempt, MatchRows } from '../matches/match-rows.ts'
import { hasStarted, isActive, type LobbyMatch, type Match, type Member } from '../matches/match.ts'
import {
  addMember,
  closeIfEmpty,
  currentMembers,
  findMember,
  freeSeats,
  isCurrentMember,
  leaveMatch,
  voidPendingClaims,
} from '../matches/roster.ts'
import type { RulesEngine } from '../matches/rules/rules-engine.ts'
import { matchLock } from '../matches/writes/row-locks.ts'
import type { MatchStarter } from './match-starter.ts'
import { rankRegions, toGroup } from './matcher/groups.ts'
import { chargeHost } from './player-history.ts'
import type { Queue, Queues } from './queue.ts'
import { claimTicket, rejectJoin } from './ticket-commands.ts'
import type { TicketRows } from './ticket-rows.ts'
import {
  isClaimable,
  type Offer,
  type Ticket,
  type TicketRequest,
  ticketState,
  type TicketState,
  toMember,
} from './ticket.ts'
import { isWaitingLobby, openWaitingLobby } from './waiting-lobby.ts'

export interface LobbyServiceDeps {
  readonly queues: Queues
  readonly localMatches: LocalMatches
  readonly rows: MatchRows
  readonly ticketRows: TicketRows
  readonly starter: Pick<MatchStarter, 'activate'>
  readonly gameServers: Pick<GameServers, 'allocate' | 'regionsFor'>
  readonly rules: Pick<RulesEngine, 'join'>
  readonly tokenKey: string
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
    const read = (level: 'local' | 'serial') =>
      this.#deps.localMatches.catchUpAndRead(this.#matchId(code), level, deadline)
    return checkLobby((await read('local')) ?? (await read('serial')))
  }

  /** Returns the player's seat in an ended match, or throws the reason why the player cannot have a rematch. */
  async findInvitation(matchId: string, userId: string, { deadline }: RequestContext): Promise<Invitation> {
    const read = (level: 'local' | 'serial') =>
      this.#deps.localMatches.catchUpAndRead(matchId, level, deadline, userId)
    const local = await read('local')
    return checkInvitation(local?.status === 'ended' ? local : await read('serial'), matchId, userId)
  }

  /** Returns true if the request would seat its player in this match. */
  isTarget(match: Match, request: TicketRequest): boolean {
    return request.lobby === undefined
      ? isWaitingLobby(match, request)
      : match.matchId === this.targetId(request)
  }

  /** Returns the ID of the match that the request names with a code or as a rematch. */
  targetId({ lobby, rematchOf }: TicketRequest): string | undefined {
    if (rematchOf !== undefined) return rematchId(rematchOf)
    return lobby === undefined || lobby === 'new' ? undefined : this.#matchId(lobby)
  }

  /** Returns the ticket with a claim on its lobby. Throws if the lobby has no seat for the player. */
  async claim(attempt: Attempt, ticket: Offer, queue: Queue): Promise<Ticket> {
    if (ticket.request.lobby === 'new') {
      const code = createCode(this.#deps.runtime.newId())
      return { ...claimTicket(ticket, this.#matchId(code), 0), code }
    }
    const match = await this.#findTarget(attempt, ticket, queue)
    admit(match, ticket.userId, ticket.request.team)
    return claimTicket(ticket, match.matchId, match.rosterVersion)
  }

  /** Seats a waiting ticket in its lobby, and first claims it if it has no valid claim. Throws if there is no seat. */
  async seat(attempt: Attempt, state: TicketState, queue: Queue): Promise<TicketState> {
    const { ticketRows, gameServers, rules, runtime } = this.#deps
    const { ticket, match } = state
    if (state.status !== 'waiting' || !ticket.request) return state
    const offer = { ...ticket, request: ticket.request }
    if (isClaimable(state)) {
      await ticketRows.writeClaim(attempt, ticket, await this.claim(attempt, offer, queue))
      return attempt.restart()
    }
    const nowMs = runtime.wallNowMs()
    if (ticket.code !== undefined) {
      const { pool, team = 0 } = offer.request
      const firstMember = toMember(offer, ticket.version, team, nowMs)
      const lobby = createLobby(
        this.#matchId(ticket.code),
        ticket.code,
        queue,
        pool,
        gameServers.regionsFor(queue.name),
        firstMember,
        offer.request,
      )
      return ticketState(ticket, await attempt.writeMatch(undefined, this.#startIfFull(lobby, queue)))
    }
    // A stale read can return an older roster than the claim expects.
    if (!match || match.rosterVersion !== ticket.rosterVersion) return attempt.restart()
    const team = admit(match, ticket.userId, offer.request.team)
    const member = toMember(offer, ticket.version, team, nowMs)
    if (match.status === 'lobby' && match.lobby.rematch && !match.isAsync) {
      const chargedUserId = ticket.isFromBackend ? undefined : ticket.userId
      return ticketState(ticket, await this.#acceptRematch(attempt, match, member, chargedUserId, queue))
    }
    try {
      const joined = this.#startIfFull(rules.join(match, [member]), queue)
      return ticketState(ticket, await attempt.writeMatch(match, joined))
    } catch (error) {
      if (!(error instanceof MatchRejectedError) || error instanceof RulesThrottledError) throw error
      return this.#handleRejection(attempt, ticket, match, member, error)
    }
  }

  /** Starts the lobby in the region that is best for its worst-off member. Safe to retry. */
  async start(matchId: string, actor: Actor, { deadline }: RequestContext): Promise<Match> {
    const { localMatches, rows, gameServers } = this.#deps
    const userId = playerId(actor)
    // Only the host may wait for the lock, or anyone could delay the match's joins and failovers.
    const row = await localMatches.catchUpAndRead(matchId, 'serial', deadline, userId)
    checkHost(checkReader(row, matchId, actor), actor)

    const start = async (attempt: Attempt) => {
      const match = checkReader(await attempt.readMatch(matchId), matchId, actor)
      const queue = this.#checkStart(match, actor)
      if (!queue) return match
      const activate = await this.#prepareStart(attempt, match, userId, queue)

      let isStartedHere = false
      const decide = (current: Match) => {
        isStartedHere = this.#checkStart(current, actor) !== undefined
        return current.status === 'lobby' ? activate(current) : current
      }

      // Outside the match's queue, the write would lose to every lobby update that arrives while the tickets are read.
      const started = await deadline.shield(() => localMatches.change(matchId, { userId, decide }, deadline))
      if (started && isStartedHere) gameServers.allocate(started)
      return checkReader(started, matchId, actor)
    }
    return rows.readLatest(matchLock(matchId, userId), deadline, start)
  }

  /** Returns the lobby's queue, or undefined if the start has already happened. Throws if the actor cannot start it. */
  #checkStart(match: Match, actor: Actor): Queue | undefined {
    checkHost(match, actor)
    if (!isActive(match) && !hasStarted(match))
      throw new MatchRejectedError('lobby_closed', 'The lobby has ended.')
    if (match.status !== 'lobby') return undefined

    const queue = this.#deps.queues.get(match.queue)
    if (!queue)
      throw new MatchRejectedError(
        'match_not_running',
        `The queue "${match.queue}" is not in this server's MATCH_QUEUES file.`,
      )
    checkPlayerCount(match, queue)
    checkRematchWait(match, this.#deps.runtime.wallNowMs())
    return queue
  }

  async #findTarget(attempt: Attempt, { userId, request }: Offer, queue: Queue): Promise<Match> {
    const { gameServers, runtime } = this.#deps
    const { lobby, rematchOf, pool } = request
    if (rematchOf !== undefined) return this.#openRematch(attempt, rematchOf, userId, queue)
    if (lobby === undefined)
      return openWaitingLobby(attempt, queue, pool, gameServers.regionsFor(queue.name), runtime)

    const matchId = this.#matchId(lobby)
    if (attempt.level === 'serial') await this.#screenJoin(attempt, matchId, userId, request.team)
    return checkLobby(await attempt.readMatch(matchId))
  }

  /**
   * The list of lobbies gives every player the codes, which stay valid after a match has started. Serial reads wait in
   * the match's queue, so confirming each stranger's rejection with one would delay the members' moves. A local
   * read is therefore enough to reject a stranger.
   */
  async #screenJoin(attempt: Attempt, matchId: string, userId: string, team?: number): Promise<void> {
    const match = await attempt.readMatch(matchId, 'local')
    if (match && !isCurrentMember(match, userId)) admit(match, userId, team)
  }

  /** One bad ticket must not block its pool, so a waiting lobby also removes the members who can be the cause. */
  async #handleRejection(
    attempt: Attempt,
    ticket: Ticket,
    match: Match,
    member: Member,
    error: MatchRejectedError,
  ): Promise<TicketState> {
    const nowMs = member.joinedAtMs
    const seated = addMember(match, member)
    const rejected = match.lobby?.isPublic ? rejectedUserIds(seated, member, error) : [member.userId]
    const isJoinRejected = rejected.includes(member.userId)
    const isCauseUnknown = rejected.length === 0

    let remaining = isJoinRejected ? voidPendingClaims(match) : seated
    if (isCauseUnknown) remaining = recordFailedStart(seated, nowMs)
    for (const { userId } of currentMembers(match))
      if (isCauseUnknown || rejected.includes(userId))
        remaining = leaveMatch(remaining, userId, nowMs, 'rules')

    const written = await attempt.writeMatch(match, closeIfEmpty(remaining, nowMs))
    if (!isJoinRejected) return ticketState(ticket, written)
    return this.#deps.ticketRows.write(attempt, ticket, rejectJoin(ticket, error.message, nowMs))
  }

  /**
   * Nobody else may be online, so an asynchronous lobby starts when its last seat is filled.
   * Throws if the rules reject that. A lobby without a host waits for the operator, because a player could otherwise
   * start it by giving the code to a friend.
   */
  #startIfFull(lobby: Match, queue: Queue): Match {
    if (lobby.status !== 'lobby' || !lobby.isAsync || lobby.lobby.isHostless) return lobby

    const isFull = lobby.lobby.rematch
      ? hasEveryoneAccepted(lobby)
      : freeSeats(lobby).every((free) => free === 0)
    if (!isFull) return lobby

    const members = lobby.members.map((member): Member =>
      member.departure ? member : { ...member, isReady: true },
    )
    return this.#startAsync({ ...lobby, members }, queue)
  }

  /** The members' tickets have moved on, so they neither pay for the start nor decide its region. */
  #startAsync(lobby: LobbyMatch, queue: Queue): Match {
    return voidPendingClaims(this.#deps.starter.activate(lobby, queue))
  }

  /** Returns the lobby of an ended match's rematch, and creates it for the first caller. */
  async #openRematch(attempt: Attempt, endedMatchId: string, userId: string, queue: Queue): Promise<Match> {
    const { ended } = checkInvitation(await attempt.readMatch(endedMatchId), endedMatchId, userId)
    const lobby = await attempt.readMatch(rematchId(endedMatchId))
    return lobby ?? attempt.writeMatch(undefined, createRematchLobby(ended, queue, attempt.nowMs()))
  }

  /** The write that seats the last player also starts the match, so a crash cannot leave a full lobby waiting. */
  async #acceptRematch(
    attempt: Attempt,
    match: LobbyMatch,
    member: Member,
    chargedUserId: string | undefined,
    queue: Queue,
  ): Promise<Match> {
    const seated = addMember(match, member)
    if (!hasEveryoneAccepted(seated)) return attempt.writeMatch(match, seated)

    const next = await this.#prepareStart(attempt, seated, chargedUserId, queue)
      .then((activate) => activate(seated))
      .catch((error: unknown): Match => {
        if (!(error instanceof MatchRejectedError) || error instanceof RulesThrottledError) throw error
        return { ...seated, lobby: { ...seated.lobby, startError: 'rejected' } }
      })
    const written = await attempt.writeMatch(match, next)
    this.#deps.gameServers.allocate(written)
    return written
  }

  /**
   * Reads the tickets, and returns a function that starts the lobby. The start counts toward the cooldown of `userId`.
   */
  async #prepareStart(
    attempt: Attempt,
    match: Match,
    userId: string | undefined,
    queue: Queue,
  ): Promise<(lobby: LobbyMatch) => Match> {
    const { ticketRows, starter, runtime } = this.#deps
    if (match.isAsync) return (lobby) => this.#startAsync(lobby, queue)

    const ticket = userId === undefined ? undefined : await ticketRows.readRow(attempt, userId)
    const charge = (lobby: LobbyMatch) => {
      const member = userId === undefined ? undefined : findMember(lobby, userId)
      return member ? chargeHost(lobby, member, ticket, runtime.wallNowMs()) : lobby
    }

    const regions = await this.#rankRegions(attempt, match, queue)
    return (lobby) => starter.activate({ ...charge(lobby), regions }, queue)
  }

  #matchId(code: string): string {
    return lobbyMatchId(this.#deps.tokenKey, code)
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

/**
 * Returns the players whom the rules name, or else the suspects. Two suspects take turns, because either can be honest.
 */
function rejectedUserIds(lobby: Match, newcomer: Member, error: MatchRejectedError): string[] {
  const members = currentMembers(lobby)
  const named =
    error instanceof RulesRejectedError ? error.userIds.filter((id) => isCurrentMember(lobby, id)) : []
  if (named.length > 0) return named

  const suspects = members.filter((member) => isSuspect(member, newcomer.joinedAtMs))
  if (members.length > 1 && !suspects.includes(newcomer)) return suspects.map(({ userId }) => userId)

  const overdue = suspects.filter(
    ({ joinedAtMs }) => newcomer.joinedAtMs - joinedAtMs >= MAX_WAIT_FOR_OTHERS_MS,
  )
  return overdue.length > 0 ? overdue.map(({ userId }) => userId) : [newcomer.userId]
}

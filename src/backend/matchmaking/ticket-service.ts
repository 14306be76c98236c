import type { RequestContext } from '../../base/request-context.ts'
import type { Deadline } from '../../base/runtime-port.ts'
import { MAX_UNPLAYED_SEATS } from '../matches/async/async-match.ts'
import { hasUnplayedSeat } from '../matches/async/public-seats.ts'
import { MatchRejectedError } from '../matches/errors.ts'
import { ABANDONED_AFTER_MS, type GameServers } from '../matches/hosting/game-servers.ts'
import { voidMissingMatch } from '../matches/life-cycle.ts'
import type { Attempt, MatchRows } from '../matches/match-rows.ts'
import type { Match } from '../matches/match.ts'
import type { MatchReadLevel } from '../matches/ports.ts'
import { eraseProfile, findMember, hasOpenSeat, leaveMatch, voidPendingClaims } from '../matches/roster.ts'
import type { RulesEngine } from '../matches/rules/rules-engine.ts'
import { matchLock, systemTicketLock, ticketLock } from '../matches/writes/row-locks.ts'
import { TicketRejectedError } from './errors.ts'
import type { LobbyService } from './lobby-service.ts'
import {
  type ListedMatches,
  listedMatchIds,
  type MatchListDeps,
  readList,
  readMatches,
} from './match-list.ts'
import { addMatch } from './player-history.ts'
import type { Queue, Queues } from './queue.ts'
import {
  admitAsyncTicket,
  cancelTicket,
  closeTicket,
  createTicket,
  type CreateTicket,
  isRepeat,
  isUnused,
  targetsCurrentTicket,
  type TicketCommand,
  ticketNotFound,
} from './ticket-commands.ts'
import type { TicketRows } from './ticket-rows.ts'
import {
  claimStatus,
  isClaimable,
  type Offer,
  seatState,
  type Ticket,
  type TicketRequest,
  type TicketState,
} from './ticket.ts'
import { needsWaitingLobby, poolKey } from './waiting-lobby.ts'

/** Keeps a ticket in the queue while its player has no WebSocket connection. */
export interface TicketLeases {
  /** Throws if this server already polls the maximum number of tickets. */
  checkCapacity(userId: string): void
  renew(state: TicketState): void
}

/** Runs before each ticket is created. It returns the request to store, or throws to reject the ticket. */
export type TicketGuard = (
  userId: string,
  request: TicketRequest,
  context: RequestContext,
) => Promise<TicketRequest>

type ReadOpenMatches = (matchIds: readonly string[]) => Promise<ListedMatches>

export interface TicketServiceDeps extends MatchListDeps {
  readonly queues: Queues
  readonly rows: MatchRows
  readonly ticketRows: TicketRows
  readonly gameServers: Pick<GameServers, 'recover'>
  readonly lobbies: Pick<LobbyService, 'claim' | 'seat' | 'isTarget' | 'targetId'>
  readonly rules: Pick<RulesEngine, 'leave'>
  readonly guardTicket?: TicketGuard | undefined
  /** Returns the region of the player's active session, if there is one. */
  readonly findRegion: (userId: string, context: RequestContext) => Promise<string | undefined>
  /** Returns this server's run ID if the player has a WebSocket here. */
  readonly runIdIfConnected: (userId: string) => string | undefined
  readonly leases: TicketLeases
}

export class TicketService {
  readonly #deps: TicketServiceDeps

  constructor(deps: TicketServiceDeps) {
    this.#deps = deps
  }

  /**
   * `charge` runs before each attempt to write a new ticket, and throws to reject it. Replacing an unused ticket is
   * free, because that ticket added no match to the store. If the player already has a seat in the asynchronous match
   * that the request leads to, this returns that seat's ticket and writes nothing.
   */
  async create(command: CreateTicket, context: RequestContext, charge?: () => void): Promise<TicketState> {
    const { queues, rows, ticketRows, guardTicket, findRegion, lobbies, leases } = this.#deps
    const { deadline } = context
    const queue = queues.get(command.request.queue)
    if (!queue)
      throw new MatchRejectedError('invalid_request', `The queue "${command.request.queue}" does not exist.`)
    leases.checkCapacity(command.userId)
    let request = (await guardTicket?.(command.userId, command.request, context)) ?? command.request
    let needsRegion = Object.keys(request.latenciesMs).length === 0
    const lock = ticketLock(command.userId, command.isFromBackend)
    const readOpen = this.#openMatchReader(command.userId, deadline)
    let isExistingSeat = false
    try {
      let state = await rows.change(lock, deadline, async (attempt) => {
        // This read also waits for the lock, so that a flood of requests cannot reach the store.
        if (needsRegion) request = { ...request, sessionRegion: await findRegion(command.userId, context) }
        needsRegion = false

        isExistingSeat = false
        const current = await ticketRows.read(attempt, command.userId)
        if (current && isRepeat(current.ticket, command)) return current

        const created = await this.#findSeatOrCreateTicket(
          attempt,
          current,
          command,
          request,
          queue,
          readOpen,
        )
        if ('status' in created) {
          isExistingSeat = true
          return created
        }

        const ticket = request.lobby === undefined ? created : await lobbies.claim(attempt, created, queue)
        if (!current || !isUnused(current.ticket)) charge?.()

        return ticketRows.write(attempt, current?.ticket, { ...ticket, trace: deadline.span?.trace })
      })
      if (isExistingSeat) return state
      if (request.lobby !== undefined && state.status === 'waiting')
        state = await this.#enterLobby(state.ticket, queue, deadline)
      leases.renew(state)
      return state
    } catch (error) {
      if (error instanceof TicketRejectedError && error.ticket) leases.renew(error.ticket)
      throw error
    }
  }

  /**
   * Returns the seat that the request leads to if the player already has it, and otherwise the ticket to write. Reading
   * all open matches is expensive, so every check that can do without them comes first.
   */
  async #findSeatOrCreateTicket(
    attempt: Attempt,
    current: TicketState | undefined,
    command: CreateTicket,
    request: TicketRequest,
    queue: Queue,
    readOpen: ReadOpenMatches,
  ): Promise<Offer | TicketState> {
    const { lobbies, runIdIfConnected, runtime } = this.#deps
    const { userId } = command
    const nowMs = runtime.wallNowMs()
    if (!queue.isAsync)
      return { ...createTicket(current, command, request, queue, nowMs), server: runIdIfConnected(userId) }

    const openIds = (current && addMatch(current))?.openMatchIds ?? []
    const targetId = lobbies.targetId(request)
    const targetOrLastMatch =
      targetId && openIds.includes(targetId) ? await attempt.readMatch(targetId) : current?.match
    const seat = targetOrLastMatch && this.#findSeat([targetOrLastMatch], userId, request)
    if (seat) return seat

    const ticket = createTicket(current, command, request, queue, nowMs)
    let open = await readOpen(openIds)
    if (attempt.level === 'serial') open = await this.#rereadTargetAndUnplayed(attempt, open, userId, request)
    return this.#findSeat(open.matches, userId, request) ?? admitAsyncTicket(ticket, open, queue, nowMs)
  }

  /** A rejected request runs twice, and its second attempt reuses the rows of the first. */
  #openMatchReader(userId: string, deadline: Deadline): ReadOpenMatches {
    let last: { readonly key: string; readonly open: ListedMatches } | undefined
    return async (matchIds) => {
      const key = matchIds.join()
      if (last?.key !== key) last = { key, open: await readMatches(this.#deps, userId, matchIds, deadline) }
      return last.open
    }
  }

  /** A stale row of one of these few matches could return a seat that has ended, or count a played one as unplayed. */
  async #rereadTargetAndUnplayed(
    attempt: Attempt,
    open: ListedMatches,
    userId: string,
    request: TicketRequest,
  ): Promise<ListedMatches> {
    const unplayed = open.matches
      .filter((match) => match.queue === request.queue && hasUnplayedSeat(match, userId))
      .slice(0, MAX_UNPLAYED_SEATS)
    const reread = async (match: Match) => {
      const mustBeCurrent = unplayed.includes(match) || this.#deps.lobbies.isTarget(match, request)
      return (mustBeCurrent && (await attempt.readMatch(match.matchId))) || match
    }
    return { ...open, matches: await Promise.all(open.matches.map(reread)) }
  }

  #findSeat(matches: readonly Match[], userId: string, request: TicketRequest): TicketState | undefined {
    const match = matches.find((one) => hasOpenSeat(one, userId) && this.#deps.lobbies.isTarget(one, request))
    const member = match && findMember(match, userId)
    return member && seatState(match, member, request)
  }

  /** Like `find`, but also keeps a waiting ticket in the queue. */
  async get(
    userId: string,
    { deadline }: RequestContext,
    isFromBackend = false,
  ): Promise<TicketState | undefined> {
    const state = await this.find(userId, deadline, isFromBackend)
    if (state) this.#deps.leases.renew(state)
    return state
  }

  cancel(command: TicketCommand, { deadline }: Pick<RequestContext, 'deadline'>): Promise<TicketState> {
    const { rows, ticketRows } = this.#deps
    return rows.change(ticketLock(command.userId, command.isFromBackend), deadline, async (attempt) => {
      let current = await ticketRows.read(attempt, command.userId)
      const nowMs = this.#deps.runtime.wallNowMs()
      if (current && targetsCurrentTicket(current, command)) {
        if (current.ticket.closed) return current
        current = await releaseClaim(attempt, current, nowMs)
      }
      return ticketRows.write(attempt, current?.ticket, cancelTicket(current, command, nowMs))
    })
  }

  /**
   * Removes the user from all open matches and deletes the ticket. The ticket is deleted last, because a retry needs
   * its match IDs.
   */
  erase(userId: string, { deadline }: RequestContext): Promise<void> {
    const { rows, ticketRows, localMatches, rules, runtime } = this.#deps
    const decide = (match: Match, nowMs: number) => rules.leave(eraseProfile(match, userId), userId, nowMs)
    const leave = (matchId: string) => localMatches.change(matchId, { decide, isIdempotent: true }, deadline)

    const erase = async (attempt: Attempt) => {
      const current = await ticketRows.read(attempt, userId)
      if (!current) return

      await releaseClaim(attempt, current, runtime.wallNowMs())
      await Promise.all(listedMatchIds(current.ticket).map(leave))
      await attempt.deleteTicket(userId, current.ticket.version)
    }
    return rows.readLatest(systemTicketLock(userId), deadline, erase)
  }

  /** Returns the player's open matches, and the last ones that have ended. */
  async listMatches(userId: string, { deadline }: RequestContext, isFromBackend = false): Promise<Match[]> {
    const { rows, ticketRows } = this.#deps
    const ticket = await rows.readLatest(ticketLock(userId, isFromBackend), deadline, (attempt) =>
      ticketRows.readRow(attempt, userId),
    )
    if (!ticket) return []

    return readList(this.#deps, ticket, deadline)
  }

  /** Reads the current ticket for a request. */
  find(userId: string, deadline: Deadline, isFromBackend = false): Promise<TicketState | undefined> {
    return this.#deps.rows.readLatest(ticketLock(userId, isFromBackend), deadline, (attempt) =>
      this.#deps.ticketRows.read(attempt, userId),
    )
  }

  read(userId: string, level: MatchReadLevel, deadline: Deadline): Promise<TicketState | undefined> {
    const { rows, ticketRows } = this.#deps
    return rows.read(level, deadline, (attempt) => ticketRows.read(attempt, userId))
  }

  /**
   * Does what a ticket's poll finds due: it seats the ticket in its pool's waiting lobby, or finishes a claim or an
   * allocation that another server abandoned. Returns true if there was work to do.
   * `unchangedMs` is the time since this server last saw the state change. That time is measured locally, so clock skew
   * does not affect the decision.
   */
  async recover(state: TicketState, unchangedMs: number, deadline: Deadline): Promise<boolean> {
    const { rows, ticketRows, gameServers } = this.#deps
    const { ticket, match } = state
    const claim = claimStatus(state)
    if (claim === 'succeeded' && match?.status === 'placing')
      return gameServers.recover(match, unchangedMs, deadline)

    if (needsWaitingLobby(state, this.#deps.runtime.wallNowMs()))
      return this.#enterWaitingLobby(ticket, deadline)

    const isLobbyTicket = ticket.request?.lobby !== undefined
    if (unchangedMs < ABANDONED_AFTER_MS || !(claim === 'pending' || (claim === 'void' && isLobbyTicket)))
      return false
    await rows.change(systemTicketLock(ticket.userId), deadline, async (attempt) => {
      const current = await ticketRows.read(attempt, ticket.userId)
      if (current?.ticket.version !== ticket.version || claimStatus(current) === 'succeeded') return
      const released = await releaseClaim(attempt, current, this.#deps.runtime.wallNowMs())
      if (isLobbyTicket) await ticketRows.write(attempt, current.ticket, closeTicket(released, 'canceled'))
    })
    return true
  }

  /** Returns false if this server lacks the queue. After a failure, the ticket's next poll tries again. */
  async #enterWaitingLobby({ userId, number, request }: Ticket, deadline: Deadline): Promise<boolean> {
    const { queues, rows, ticketRows, lobbies } = this.#deps
    const queue = request && queues.get(request.queue)
    if (!queue) return false

    await rows.change({ row: poolKey(request), userId }, deadline, async (attempt) => {
      const current = await ticketRows.read(attempt, userId)
      if (current?.ticket.number !== number) return
      // The matcher can have claimed the ticket in the meantime.
      if (isClaimable(current) || current.match?.lobby) await lobbies.seat(attempt, current, queue)
    })
    return true
  }

  /** Seats a lobby ticket. If the lobby has no seat for it, cancels the ticket and throws the reason. */
  async #enterLobby(
    { userId, number, matchId = '' }: Ticket,
    queue: Queue,
    deadline: Deadline,
  ): Promise<TicketState> {
    const { rows, ticketRows, lobbies } = this.#deps
    try {
      return await rows.change(matchLock(matchId, userId), deadline, async (attempt) => {
        const current = await ticketRows.read(attempt, userId)
        if (current?.ticket.number !== number) throw ticketNotFound(userId)
        return lobbies.seat(attempt, current, queue)
      })
    } catch (error) {
      if (!(error instanceof MatchRejectedError) || error.code === 'ticket_not_found') throw error
      // If a duplicate of this request has seated the ticket in the meantime, this throws `already_matched`.
      await this.cancel({ userId, number }, { deadline })
      throw error
    }
  }
}

/**
 * Voids a waiting ticket's claim. This function races with the write that seats the ticket. Both are conditional writes
 * to the same match row, so the ticket is either canceled or matched, but never both.
 */
async function releaseClaim(attempt: Attempt, state: TicketState, nowMs: number): Promise<TicketState> {
  const { ticket, match, status } = state
  const claim = claimStatus(state)
  if (status !== 'waiting' || ticket.matchId === undefined || claim === 'void') return state
  let voided: Match = voidMissingMatch(ticket.matchId)
  if (match) voided = claim === 'pending' ? voidPendingClaims(match) : leaveMatch(match, ticket.userId, nowMs)
  return { ...state, match: await attempt.writeMatch(match, voided) }
}

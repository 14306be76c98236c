import type { RequestContext } from '../../base/request-context.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import { MatchRejectedError } from './errors.ts'
import type { GameServers } from './hosting/game-servers.ts'
import type { Attempt, MatchRows } from './match-rows.ts'
import { leaveMatch, type Match, voidMatch } from './match.ts'
import type { MatchReadLevel } from './ports.ts'
import type { Queues } from './queue.ts'
import {
  cancelTicket,
  createTicket,
  type CreateTicket,
  isRepeat,
  targetsCurrentTicket,
  type TicketCommand,
  ticketNotFound,
} from './ticket-commands.ts'
import { isClaimable, type TicketRequest, type TicketState } from './ticket.ts'

/**
 * If a claim or an allocation is overdue by this long, other servers assume that the responsible server has crashed.
 */
const ABANDONED_AFTER_MS = 2_000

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

export interface TicketServiceDeps {
  readonly queues: Queues
  readonly rows: MatchRows
  readonly gameServers: Pick<GameServers, 'stepMs' | 'advance'>
  readonly guardTicket?: TicketGuard | undefined
  /** Returns the region of the player's active session, if there is one. */
  readonly findRegion: (userId: string, context: RequestContext) => Promise<string | undefined>
  readonly leases: TicketLeases
  readonly runtime: Runtime
}

export class TicketService {
  readonly #deps: TicketServiceDeps

  constructor(deps: TicketServiceDeps) {
    this.#deps = deps
  }

  async create(command: CreateTicket, context: RequestContext): Promise<TicketState> {
    const { queues, rows, guardTicket, findRegion, leases, runtime } = this.#deps
    const { deadline } = context
    const queue = queues.get(command.request.queue)
    if (!queue)
      throw new MatchRejectedError('invalid_request', `The queue "${command.request.queue}" does not exist.`)
    leases.checkCapacity(command.userId)
    let request = (await guardTicket?.(command.userId, command.request, context)) ?? command.request
    if (Object.keys(request.latenciesMs).length === 0)
      request = { ...request, sessionRegion: await findRegion(command.userId, context) }
    try {
      const state = await rows.change(deadline, async (attempt) => {
        const current = await attempt.readTicket(command.userId)
        if (current && isRepeat(current.ticket, command)) return current
        const ticket = createTicket(current, command, request, queue, runtime.wallNowMs())
        return attempt.writeTicket(current?.ticket, { ...ticket, trace: deadline.span?.trace })
      })
      leases.renew(state)
      return state
    } catch (error) {
      if (error instanceof MatchRejectedError && error.current.ticket) leases.renew(error.current.ticket)
      throw error
    }
  }

  async get(userId: string, { deadline }: RequestContext): Promise<TicketState> {
    const state = await this.read(userId, 'serial', deadline)
    if (!state) throw ticketNotFound(userId)
    this.#deps.leases.renew(state)
    return state
  }

  cancel(command: TicketCommand, { deadline }: RequestContext): Promise<TicketState> {
    return this.#deps.rows.change(deadline, async (attempt) => {
      let current = await attempt.readTicket(command.userId)
      const nowMs = this.#deps.runtime.wallNowMs()
      if (current && targetsCurrentTicket(current, command)) {
        if (current.ticket.closed) return current
        current = await releaseClaim(attempt, current, nowMs)
      }
      return attempt.writeTicket(current?.ticket, cancelTicket(current, command, nowMs))
    })
  }

  /**
   * Removes the user from the current match and deletes the ticket. The ticket is deleted last, because a retry needs
   * the ticket's match ID.
   */
  erase(userId: string, { deadline }: RequestContext): Promise<void> {
    return this.#deps.rows.read('serial', deadline, async (attempt) => {
      const current = await attempt.readTicket(userId)
      if (!current) return
      const { ticket, match, status } = current
      const nowMs = this.#deps.runtime.wallNowMs()
      if (match && status === 'matched') await attempt.writeMatch(match, leaveMatch(match, userId, nowMs))
      else await releaseClaim(attempt, current, nowMs)
      await attempt.deleteTicket(ticket)
    })
  }

  read(userId: string, level: MatchReadLevel, deadline: Deadline): Promise<TicketState | undefined> {
    return this.#deps.rows.read(level, deadline, (attempt) => attempt.readTicket(userId))
  }

  readMatch(matchId: string, level: MatchReadLevel, deadline: Deadline): Promise<Match | undefined> {
    return this.#deps.rows.read(level, deadline, (attempt) => attempt.readMatch(matchId))
  }

  /**
   * Finishes a claim or an allocation that another server abandoned. Returns true if there was work to do.
   * `unchangedMs` is the time since this server last saw the state change. That time is measured locally, so clock skew
   * does not affect the decision.
   */
  async recover(state: TicketState, unchangedMs: number, deadline: Deadline): Promise<boolean> {
    const { rows, gameServers } = this.#deps
    const { ticket, match, status } = state
    const overdueMs = unchangedMs - (match ? gameServers.stepMs(match) : 0)
    if (overdueMs < ABANDONED_AFTER_MS) return false
    if (match?.status === 'placing')
      await gameServers.advance(match, { kind: 'timer' }, unchangedMs, deadline)
    else if (status === 'waiting' && ticket.matchId !== undefined && !match)
      await rows.insertMatch(voidMatch(ticket.matchId), deadline)
    else return false
    return true
  }
}

/**
 * Voids the match that claimed a waiting ticket. This function and the matcher race to insert the same match row. Only
 * one insert succeeds, so the ticket is either canceled or matched, but never both.
 */
async function releaseClaim(attempt: Attempt, state: TicketState, nowMs: number): Promise<TicketState> {
  const { ticket, match, status } = state
  if (status !== 'waiting' || ticket.matchId === undefined || isClaimable(state)) return state
  const voided = match ? leaveMatch(match, ticket.userId, nowMs) : voidMatch(ticket.matchId)
  return { ...state, match: await attempt.writeMatch(match, voided) }
}

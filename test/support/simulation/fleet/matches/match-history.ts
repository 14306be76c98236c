import { isSendable, isValidRow } from '#src/backend/matches/routing/row-schema.ts'
import { hasRules, hasStarted, isRunningWithRules, type Match } from '#src/backend/matches/match.ts'
import { type AllocationRequest, ROW_TTL_MS } from '#src/backend/matches/ports.ts'
import { currentMembers } from '#src/backend/matches/roster.ts'
import { matchTimeMs } from '#src/backend/matches/rules/match-clock.ts'
import { claimStatus, type Ticket, ticketState, type TicketStatus } from '#src/backend/matchmaking/ticket.ts'
import { matchSummary } from '#src/backend/schemas/match-views.ts'
import { Tally, type Violation } from '#src/lab/simulator/world/trace.ts'
import type { FleetWorld } from '../fleet-world.ts'
import { checkBatch } from './batch-history.ts'
import { HostingHistory } from './hosting-history.ts'
import { RosterHistory } from './roster-history.ts'
import { findSecretOwners, type GameView } from './sim-rules.ts'
import type { FleetRule } from '../rules.ts'

/**
 * The situations that a long simulation campaign must cover. The campaign fails unless each one occurs at least once.
 */
export const SITUATIONS = [
  'shared-state match',
  'game-server match',
  'match with rules',
  'match with a party',
  'claim voided',
  'placing match voided',
  'next epoch after a failed allocation',
  'failover',
  'failover from a saved state',
  'failover after a wait for capacity',
  'wait for capacity timed out',
  'wait for ready timed out',
  'new match without capacity',
  'ready before the 202',
  'ready after the 202',
  'ready repeated',
  'ready superseded',
  'false report ignored',
  'member left',
  'member removed by the game server',
  'result after the last member left',
  'result superseded',
  'webhook delivered',
  'webhook delivered again',
  'webhook delivered after a failure',
  'webhook delivered after a shutdown',
  'webhook for an expired match',
  'match finished',
  'match abandoned',
  'match expired',
  'match server_lost',
  'ticket canceled',
  'ticket timed_out',
  'ticket canceled before its PUT',
  'ticket erased',
  'ticket rejected',
  'ticket row expired',
  'update applied',
  'update resent',
  'update confirmed after the end',
  'join token checked',
  'region checked',
  'player reloaded',
  'player disappeared',
  'lobby started in shared_state mode',
  'lobby started in rules mode',
  'lobby started in game_server mode',
  'lobby reopened after a failed allocation',
  'host left during the start',
  'member removed by the host',
  'rematch started',
  'player rejoined',
  'player rejoined from the queue',
  'running match joined by code',
  'player backfilled',
  'party backfilled',
  'late member admitted',
  'pending claims voided',
  'ticket canceled while being added',
  'move resent',
  'move applied on the socket',
  'socket move resent over HTTP',
  'state message',
  'batch of moves',
  'timer event',
  'join event',
  'leave event',
  'secret checked',
  'lobby_full',
  'lobby_closed',
  'illegal_move',
  'already_matched',
  'version_conflict',
  'superseded',
  'match_not_running',
  'rate_limited',
  'cooldown',
] as const
type Situation = (typeof SITUATIONS)[number]

/** The updates applied to a simulated match, in order. */
export type UpdateLog = readonly string[]

export interface MatchView {
  readonly match_id: string
  readonly version: number
  readonly status: Match['status']
  readonly teams: readonly (readonly string[])[]
  readonly left: readonly string[]
  readonly away: readonly string[]
  readonly code?: string
  readonly rematch_of?: string
  readonly started_at?: string
  readonly host?: string
  readonly backfill: boolean
  readonly members?: readonly { readonly user_id: string; readonly join_token: string }[]
  readonly state?: UpdateLog | GameView | null
  readonly state_version?: number
  readonly epoch?: number
  readonly server?: string
  readonly join_token?: string
  readonly result?: unknown
}

export interface TicketView {
  readonly number: number
  readonly version: number
  readonly status: TicketStatus
  readonly match?: MatchView
}

export function toLog(state: MatchView['state']): UpdateLog {
  return (state && 'log' in state ? state.log : state) ?? []
}

export interface UpdateCall {
  readonly matchId: string
  readonly id: string
  /** The caller's epoch, if the caller is a game server. */
  readonly epoch: number | undefined
}

/**
 * Derives a ticket row's ID from its version. A row's first version is a timestamp, so a row that is recreated after an
 * erasure gets a different ID.
 */
export function rowId({ version }: Pick<Ticket, 'version'>): number {
  return Math.floor(version / 1_000)
}

/**
 * Checks the safety invariants of matchmaking. The checker records what players and game servers observe. It compares
 * those observations with each other and with the committed database rows.
 */
export class MatchHistory {
  readonly violations: Violation[] = []
  readonly situations = new Tally()
  readonly hosting = new HostingHistory(this)
  /** Each user's last ticket, unless it was erased. */
  readonly tickets = new Map<string, Ticket>()
  readonly matches = new Map<string, Match>()
  /** When each match's end was committed. */
  readonly endedAtMs = new Map<string, number>()
  readonly erasedUsers = new Set<string>()
  readonly #world: FleetWorld
  readonly #rosters = new RosterHistory(this)
  readonly #matchedAtMs = new Map<string, number>()
  readonly #firstSeen = new Map<string, string | undefined>()
  /** The details of each committed row, keyed by match ID and version. */
  readonly #details = new Map<string, string>()
  readonly #allocations = new Map<string, AllocationRequest>()
  readonly #updates: (UpdateCall & { readonly isApplied: boolean })[] = []

  constructor(world: FleetWorld) {
    this.#world = world
    world.matches.onCommit = (table, key, row) => {
      if (table !== 'tickets' && table !== 'matches') return
      const value = row && { ...JSON.parse(row.data), version: row.version }
      if (table === 'tickets') this.#ticketCommitted(key, value)
      else this.#matchCommitted(value)
    }
  }

  /** The wall-clock time without clock skew, including any cluster downtime. */
  get nowMs(): number {
    return this.#world.trueMs + this.#world.matches.skippedMs
  }

  /** True after a shutdown that lasted about as long as the TTL of tickets and matches. */
  get canRowsExpire(): boolean {
    return this.#world.matches.skippedMs > ROW_TTL_MS / 2
  }

  count(situation: Situation): void {
    this.situations.add(situation)
  }

  fail(rule: FleetRule, detail: string): void {
    this.#world.trace.add('checker', `${rule}: ${detail}`)
    this.violations.push({ rule, detail })
  }

  /**
   * Records a ticket that a player saw. `sentMs` is when the request was sent. Omit `sentMs` for feed messages, because
   * they may be stale.
   */
  sawTicket(userId: string, view: TicketView, sentMs = -Infinity): void {
    const { status, match } = view
    const id = ticketId(userId, view)
    const wasMatched = (this.#matchedAtMs.get(id) ?? Infinity) < sentMs
    if (match) this.sawMatch(match)
    if (status === 'waiting') {
      if (wasMatched) this.fail('a matched ticket is waiting again', id)
    } else this.checkConstant('a ticket has two outcomes', id, match?.match_id ?? status)
  }

  ticketMatched(ticket: Ticket, matchId: string): void {
    const id = ticketId(ticket.userId, ticket)
    this.#matchedAtMs.set(id, this.#world.scheduler.nowMs)
    this.checkConstant('a ticket has two outcomes', id, matchId)
  }

  hasPendingClaim(userId: string): boolean {
    const ticket = this.tickets.get(userId)
    return (
      ticket !== undefined &&
      !this.canRowsExpire &&
      claimStatus(ticketState(ticket, this.matches.get(ticket.matchId ?? ''))) === 'pending'
    )
  }

  /** Searches the raw message, so that a secret is found in any field of any response, error or feed message. */
  sawMessage(recipient: string, message: string): void {
    for (const owner of findSecretOwners(message))
      if (owner === recipient) this.count('secret checked')
      else this.fail("a player received another player's secret", `${recipient}: ${message}`)
  }

  sawMatch({
    match_id: id,
    version,
    teams,
    state,
    epoch,
    server,
    result,
    rematch_of: rematchOf,
  }: MatchView): void {
    this.checkConstant(
      'a roster changed',
      this.#world.plan.matches?.openSeats || rematchOf ? `${id} ${version}` : id,
      teams,
    )
    if (server !== undefined) this.checkConstant('an epoch has two game servers', `${id} ${epoch}`, server)
    if (result !== undefined) this.checkConstant('a match has two results', id, result)
    if (state) this.checkLog(id, toLog(state))
  }

  /** Compares the match that a player built from a `state` message with the committed row. */
  sawStateMessage(match: MatchView): void {
    const key = `${match.match_id} ${match.version}`
    const [stored, seen] = [this.#details.get(key), detailsOf(match)]
    this.count('state message')
    if (seen !== stored) this.fail('a state message hid another change', `${key}: ${seen}, not ${stored}`)
  }

  /** `known` is the match in a `move_applied` message, or else the last match that the socket delivered. */
  sawMoveApplied(matchId: string, id: string, known: Partial<MatchView>): void {
    this.count('move applied on the socket')
    // A late copy of a move can arrive after its player has left, and such a player gets no state.
    const hasLeft = known.state === undefined && known.left?.some((userId) => id.startsWith(`${userId}.`))
    if (known.match_id !== matchId || !(hasLeft || toLog(known.state).includes(id)))
      this.fail("a move's response overtook its state", `${matchId}: ${id}: ${JSON.stringify(known)}`)
  }

  allocated(request: AllocationRequest): void {
    const key = `${request.match_id} ${request.epoch}`
    if (this.#allocations.has(key)) this.fail('the allocator received an epoch twice', key)
    this.#allocations.set(key, request)
  }

  sawCooldown(userId: string): void {
    if (!this.#rosters.canHaveCooldown(userId)) this.fail('a player got a cooldown for no reason', userId)
  }

  /**
   * A player who was not removed may have rejoined by now, so `ticketVersion` identifies the claim that
   * must have ended.
   */
  leaveAcknowledged(matchId: string, userId: string, ticketVersion?: number): void {
    const match = this.matches.get(matchId)
    const member = match?.members.findLast(
      (other) => other.userId === userId && other.ticketVersion === (ticketVersion ?? other.ticketVersion),
    )
    if (match?.status !== 'ended' && !member?.departure)
      this.fail('an acknowledged leave was lost', `${matchId}: ${userId}`)
  }

  /** Records whether a game server's `end` was acknowledged or superseded. No two game servers send the same result. */
  resultSent(matchId: string, result: string, isAcknowledged: boolean): void {
    const match = this.matches.get(matchId)
    const isStored = match?.status === 'ended' && match.resultJson === JSON.stringify(result)
    if (isStored !== isAcknowledged)
      this.fail(
        isAcknowledged ? 'an acknowledged result was dropped' : 'a stored result was rejected',
        `${matchId}: ${result}`,
      )
    if (!isAcknowledged) this.count('result superseded')
    else if (match && currentMembers(match).length === 0) this.count('result after the last member left')
  }

  /** Records whether an update was acknowledged or rejected, as seen by its caller. */
  updated(call: UpdateCall, isApplied: boolean): void {
    if (isApplied) this.count('update applied')
    this.#updates.push({ ...call, isApplied })
  }

  /** Runs the checks that need the final state of each match. */
  finish(): void {
    for (const { matchId, id, epoch, isApplied } of this.#updates) {
      const contains = (state: unknown) => toLog(state as MatchView['state']).includes(id)
      const detail = `${matchId}: ${id}`
      if (contains(JSON.parse(this.matches.get(matchId)?.stateJson ?? 'null')) !== isApplied)
        this.fail(isApplied ? 'an acknowledged update was lost' : 'a rejected update was applied', detail)
      if (!isApplied || epoch === undefined) continue
      for (const later of this.#allocations.values())
        if (later.match_id === matchId && later.epoch > epoch && !contains(later.state))
          this.fail('a new epoch missed an acknowledged save', detail)
    }
  }

  #ticketCommitted(userId: string, ticket: Ticket | undefined): void {
    if (!ticket) {
      this.tickets.delete(userId)
      return this.count('ticket erased')
    }
    const previous = this.tickets.get(userId)
    if (previous && rowId(previous) !== rowId(ticket)) this.count('ticket row expired')
    this.tickets.set(userId, ticket)
    this.#rosters.ticketCommitted(ticket)
    if (ticket.closed)
      this.count(ticket.request ? `ticket ${ticket.closed}` : 'ticket canceled before its PUT')
  }

  #matchCommitted(match: Match): void {
    const { matchId, status } = match
    const previous = this.matches.get(matchId)
    this.matches.set(matchId, match)
    this.#details.set(`${matchId} ${match.version}`, detailsOf(matchSummary(match)))
    if (status === 'void') this.count(previous ? 'placing match voided' : 'claim voided')
    if (previous && currentMembers(match).length < currentMembers(previous).length) this.count('member left')
    if (match.hosting) this.hosting.matchCommitted(match, previous)
    this.#rosters.matchCommitted(match, previous)
    if (isSendable(match) && !isValidRow(match)) this.fail('other servers would ignore a row', matchId)
    if (previous) checkBatch(this, previous, match)
    if (
      previous &&
      isRunningWithRules(previous) &&
      isRunningWithRules(match) &&
      matchTimeMs(match) < matchTimeMs(previous)
    )
      this.fail('match time decreased', matchId)
    if (hasStarted(match) && !(previous && hasStarted(previous)))
      this.count(
        match.hosting ? 'game-server match' : hasRules(match) ? 'match with rules' : 'shared-state match',
      )
    if (status === 'ended' && previous?.status !== 'ended') {
      // The simulated rules never fail.
      if (match.endReason !== 'rules_failed') this.count(`match ${match.endReason}`)
      this.endedAtMs.set(matchId, this.nowMs)
    }
    if (status === 'ended') {
      this.checkConstant('a match has two results', matchId, JSON.parse(match.resultJson))
    }
  }

  /** Checks that all states of a match are prefixes of one sequence of updates, which has no update twice. */
  checkLog(matchId: string, state: UpdateLog): void {
    if (new Set(state).size < state.length)
      this.fail('an update was applied twice', `${matchId}: ${state.join()}`)
    for (const [index, id] of state.entries())
      this.checkConstant('an update was overwritten', `${matchId} version ${index + 1}`, id)
  }

  /** Checks that the value of `subject` never changes. Reports a violation of `rule` if it does. */
  checkConstant(rule: FleetRule, subject: string, value: unknown): void {
    const [key, json] = [`${rule} ${subject}`, JSON.stringify(value)]
    const known = this.#firstSeen.get(key) ?? json
    if (known !== json) this.fail(rule, `${subject}: ${known}, then ${json}`)
    this.#firstSeen.set(key, json)
  }
}

function detailsOf(match: Pick<MatchView, 'status' | 'teams' | 'left' | 'away' | 'backfill'>): string {
  const { status, teams, left, away, backfill } = match
  return JSON.stringify({ status, teams, left, away, backfill })
}

function ticketId(userId: string, ticket: Pick<Ticket, 'version' | 'number'>): string {
  return `${userId} ${rowId(ticket)} #${ticket.number}`
}

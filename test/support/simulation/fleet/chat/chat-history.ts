import type { Match } from '#src/backend/matches/match.ts'
import { isCurrentMember } from '#src/backend/matches/roster.ts'
import type { Ticket } from '#src/backend/matchmaking/ticket.ts'
import { Tally, type Violation } from '#src/lab/simulator/world/trace.ts'
import type { FleetWorld } from '../fleet-world.ts'
import type { FleetRule } from '../rules.ts'

/** A healthy cluster delivers a message, and learns of a departure or a new socket, within this time. */
const DELIVERY_MS = 1_000
/** A match records a player's new server at most once in this interval. */
const MIN_CONNECT_INTERVAL_MS = 2_000

/** Where a player is, according to their socket. */
const PLACES = ['lobby', 'running match', 'ended match', 'rematch lobby', 'withdrawn from a rematch'] as const
const OUTSIDE = ['left', 'removed', 'moved on', 'playing the rematch'] as const
type Place = (typeof PLACES)[number]

export const CHAT_SITUATIONS = [
  ...PLACES.map((place) => `received: ${place}` as const),
  ...OUTSIDE.map((reason) => `withheld: ${reason}` as const),
  'received from another server',
  'received after a change of servers',
  'required delivery',
  'stranger rejected',
  'former member rejected',
] as const
type Situation = (typeof CHAT_SITUATIONS)[number]

export interface MatchView {
  readonly match_id: string
  readonly status: string
  readonly teams: readonly (readonly string[])[]
  readonly left: readonly string[]
  readonly removed?: true
  readonly code?: string
  readonly host?: string
  readonly started_at?: string
  readonly rematch_of?: string
}

export interface TicketView {
  readonly number: number
  readonly status?: string
  readonly match?: MatchView | undefined
}

interface ChatMessage {
  readonly match_id: string
  readonly user_id: string
  readonly text: string
}

/** One player's uninterrupted time in one conversation, on one socket. */
interface Stay {
  readonly conversationId: string
  readonly sinceMs: number
}

/** A player's socket, and what it has shown them. A new socket starts over, because its server can lag behind. */
export interface Connection {
  readonly userId: string
  readonly server: string
  readonly openedAtMs: number
  readonly isAtNewServer: boolean
  ticket?: TicketView
  stay?: Stay | undefined
}

interface Sent {
  readonly sender: Connection
  readonly matchId: string
  readonly atMs: number
  readonly receivedBy: Set<string>
}

export function isSeated({ teams, left }: MatchView, userId: string): boolean {
  return teams.flat().includes(userId) && !left.includes(userId)
}

/** Compares the messages that players receive with what their sockets have shown them, and with the committed rows. */
export class ChatHistory {
  readonly violations: Violation[] = []
  readonly situations = new Tally()
  /** The time from which the cluster must deliver every message. */
  healthyFromMs = Infinity
  readonly #world: FleetWorld
  /** The open sockets, by user ID. */
  readonly #connections = new Map<string, Connection>()
  /** Keyed by the text, which is unique. */
  readonly #sent = new Map<string, Sent>()
  /** Keyed by match ID and user ID. A current member has `Infinity`. */
  readonly #memberUntilMs = new Map<string, number>()
  readonly #endedAtMs = new Map<string, number>()
  /** Keyed by the ended match's ID. */
  readonly #rematchIds = new Map<string, string>()
  /** The ended match that each ticket asks to replay, by user ID and ticket number. */
  readonly #rematchTickets = new Map<string, string | undefined>()

  constructor(world: FleetWorld) {
    this.#world = world
    world.matches.onCommit = (table, _key, row) => {
      if (row && table === 'matches') this.#recordMatch(JSON.parse(row.data))
      if (row && table === 'tickets') this.#recordTicket(JSON.parse(row.data))
    }
  }

  get messagesSent(): number {
    return this.#sent.size
  }

  connect(userId: string, server: string, previous: Connection | undefined): Connection {
    const isAtNewServer = previous !== undefined && previous.server !== server
    const connection = { userId, server, openedAtMs: this.#nowMs, isAtNewServer }
    this.#connections.set(userId, connection)
    return connection
  }

  disconnect({ userId }: Connection): void {
    this.#connections.delete(userId)
  }

  sawTicket(connection: Connection, ticket: TicketView): void {
    connection.ticket = ticket
    const conversationId = this.#locate(connection)?.conversationId
    if (conversationId === connection.stay?.conversationId) return
    connection.stay = conversationId === undefined ? undefined : { conversationId, sinceMs: this.#nowMs }
  }

  sawChat(recipient: Connection, { match_id: conversationId, user_id: senderId, text }: ChatMessage): void {
    const { userId } = recipient
    const sent = this.#sent.get(text)
    const detail = `${userId} received "${text}" from ${senderId} in ${conversationId}`
    if (sent?.sender.userId !== senderId || !this.#matchIdsOf(conversationId).includes(sent.matchId))
      return this.#fail("a nonmember's chat was delivered", `${detail}, but it was not sent there`)

    // A server can have an outdated row during a fault, or until the match has recorded that a player has moved to it.
    const memberAtMs = sent.atMs < this.healthyFromMs ? 0 : sent.atMs - MIN_CONNECT_INTERVAL_MS - DELIVERY_MS
    if (!this.#wasMember(conversationId, senderId, memberAtMs))
      this.#fail("a nonmember's chat was delivered", detail)

    const hasLeft = recipient.ticket && recipient.stay?.conversationId !== conversationId
    if (hasLeft || !this.#wasMember(conversationId, userId, 0))
      this.#fail('a player outside a match received its chat', `${detail}: ${JSON.stringify(recipient)}`)

    if (sent.receivedBy.has(userId)) this.#fail('a chat message was received twice', detail)
    sent.receivedBy.add(userId)

    const place = this.#locate(recipient)?.place
    if (place) this.#count(`received: ${place}`)
    if (recipient.server !== sent.sender.server) this.#count('received from another server')
    if (recipient.isAtNewServer) this.#count('received after a change of servers')
  }

  /** `post` sends the text once, and resolves with the response's status, if there is one. */
  async send(sender: Connection, matchId: string, post: (text: string) => Promise<number | undefined>) {
    const text = `message ${this.#sent.size}`
    const sent = { sender, matchId, atMs: this.#nowMs, receivedBy: new Set<string>() }
    this.#sent.set(text, sent)
    const stays = new Map(this.#connections.values().map((connection) => [connection, connection.stay]))
    const wasSeated = this.#isMember(matchId, sender.userId)

    const status = await post(text)
    if (status === 204) this.#countWithheld(matchId)
    if (status === 403) this.#count('former member rejected')
    if (status === 404) this.#count('stranger rejected')
    this.#world.scheduler.after(DELIVERY_MS, () => {
      // A player without a seat in a rematch's lobby must use the ended match's ID.
      if (wasSeated && this.#isMember(matchId, sender.userId)) this.#checkDelivery(text, sent, status, stays)
    })
  }

  /** `stays` has each socket's stay at the time when the message was sent. */
  #checkDelivery(
    text: string,
    { sender, matchId, atMs, receivedBy }: Sent,
    status: number | undefined,
    stays: ReadonlyMap<Connection, Stay | undefined>,
  ): void {
    const conversationId = stays.get(sender)?.conversationId
    if (conversationId === undefined || !this.#matchIdsOf(conversationId).includes(matchId)) return

    // An ended match no longer records its players' servers.
    const settledByMs = Math.min(atMs, this.#endedAtMs.get(conversationId) ?? Infinity) - DELIVERY_MS
    const settled = stays.entries().flatMap(([connection, stay]) => {
      const hasStayed = this.#connections.get(connection.userId) === connection && connection.stay === stay
      const recordedAtMs = connection.openedAtMs + MIN_CONNECT_INTERVAL_MS
      const isSettled = stay && Math.max(stay.sinceMs, recordedAtMs, this.healthyFromMs) <= settledByMs
      return hasStayed && isSettled && stay.conversationId === conversationId ? [connection.userId] : []
    })
    const required = new Set(settled)
    if (!required.has(sender.userId)) return

    if (required.size > 1) this.#count('required delivery')
    const missing = [...required.difference(receivedBy)]
    if (status !== 204 || missing.length > 0)
      this.#fail(
        'a healthy cluster lost a chat message',
        `"${text}" got ${status}, and missed ${missing.join()}`,
      )
  }

  /** Returns the conversation that the socket has shown its player to be in, if any. */
  #locate({ userId, ticket }: Connection): { conversationId: string; place: Place } | undefined {
    const match = ticket?.match
    const endedMatchId = this.#rematchTickets.get(`${userId} ${ticket?.number}`)
    const hasPlayed = match?.started_at !== undefined && match.teams.flat().includes(userId)
    const hasSeat = match !== undefined && isSeated(match, userId)

    if (endedMatchId !== undefined && !hasPlayed) {
      const place = !match ? 'ended match' : hasSeat ? 'rematch lobby' : 'withdrawn from a rematch'
      return { conversationId: endedMatchId, place }
    }
    if (!hasSeat) return undefined
    const place = match.status === 'ended' ? 'ended match' : hasPlayed ? 'running match' : 'lobby'
    return { conversationId: match.match_id, place }
  }

  /** Counts the connected former members that an accepted message must not reach. */
  #countWithheld(matchId: string): void {
    for (const { userId, ticket, stay } of this.#connections.values()) {
      if (!ticket || !this.#wasMember(matchId, userId, 0)) continue
      if (stay && this.#matchIdsOf(stay.conversationId).includes(matchId)) continue

      const { match } = ticket
      if (match?.match_id === matchId) this.#count(match.removed ? 'withheld: removed' : 'withheld: left')
      else if (match?.rematch_of === matchId) this.#count('withheld: playing the rematch')
      else if (this.#wasMember(matchId, userId, this.#nowMs)) this.#count('withheld: moved on')
    }
  }

  /** A conversation spans a match and the lobby of its rematch. */
  #matchIdsOf(conversationId: string): string[] {
    const rematchId = this.#rematchIds.get(conversationId)
    return rematchId === undefined ? [conversationId] : [conversationId, rematchId]
  }

  #isMember(matchId: string, userId: string): boolean {
    return this.#memberUntilMs.get(`${matchId} ${userId}`) === Infinity
  }

  /** Returns true if the player has been in the conversation at any time since `sinceMs`. */
  #wasMember(conversationId: string, userId: string, sinceMs: number): boolean {
    return this.#matchIdsOf(conversationId).some(
      (matchId) => (this.#memberUntilMs.get(`${matchId} ${userId}`) ?? -Infinity) >= sinceMs,
    )
  }

  #recordMatch(match: Match): void {
    const { matchId, members, lobby, status } = match
    if (status === 'ended') this.#endedAtMs.getOrInsert(matchId, this.#nowMs)
    if (lobby?.rematch) this.#rematchIds.set(lobby.rematch.endedMatchId, matchId)

    for (const { userId } of members) {
      const key = `${matchId} ${userId}`
      const leftAtMs = Math.min(this.#memberUntilMs.get(key) ?? Infinity, this.#nowMs)
      this.#memberUntilMs.set(key, isCurrentMember(match, userId) ? Infinity : leftAtMs)
    }
  }

  #recordTicket({ userId, number, request }: Ticket): void {
    if (request) this.#rematchTickets.set(`${userId} ${number}`, request.rematchOf)
  }

  get #nowMs(): number {
    return this.#world.scheduler.nowMs
  }

  #count(situation: Situation): void {
    this.situations.add(situation)
  }

  #fail(rule: FleetRule, detail: string): void {
    this.#world.trace.add('checker', `${rule}: ${detail}`)
    this.violations.push({ rule, detail })
  }
}

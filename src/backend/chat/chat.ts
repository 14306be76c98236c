// Chat is never stored. Suppose that Ann, on `eu`, writes to Bob, on `us`:
//
// 1. `eu` takes the members from the match's row, which it usually has in memory (`conversation.ts`).
// 2. It sends the message to the server that the row names for each member (`chat-outbox.ts`).
// 3. `us` checks that Bob's ticket still leads to this conversation, and sends the message to his sockets.
//
// No step is retried, so a request reaches each socket at most once. Decision 33 explains the limits that keep chat
// from delaying moves.
import { z } from 'zod'
import type { ReportDiscard } from '../../base/discards.ts'
import { tryParseJson } from '../../base/exact-json.ts'
import type { RequestContext } from '../../base/request-context.ts'
import { type Deadline, runGuarded } from '../../base/runtime-port.ts'
import { TokenBuckets } from '../../base/token-buckets.ts'
import { entryList, readEntries, readValue } from '../../platform/tolerant-reader.ts'
import { LimitError } from '../admission/admission.ts'
import { MatchRejectedError } from '../matches/errors.ts'
import type { LocalMatches } from '../matches/local-matches.ts'
import { checkNotLeft, checkReader } from '../matches/match-access.ts'
import type { Match } from '../matches/match.ts'
import type { FollowedTickets } from '../matchmaking/followed-tickets.ts'
import type { Queues } from '../matchmaking/queue.ts'
import type { ServerDiscovery } from '../regions/discovery/server-discovery.ts'
import { ChatOutbox, type ChatOutboxDeps } from './chat-outbox.ts'
import { conversationId, conversationMembers, isInConversation } from './conversation.ts'

/** A message costs one unit for each recipient, so 100 members can together send 10 messages per second. */
export const CONVERSATION_RATE = { burstUnits: 2_000, msPerUnit: 1 }

const CONVERSATION_FULL = new LimitError(
  'rate_limited',
  'match_chat',
  'The members of this match are sending too many messages. Try again in a moment.',
  1,
)

const batchSchema = z.object({ deliveries: entryList })
const deliverySchema = z.object({
  matchId: z.string(),
  userId: z.string(),
  text: z.string(),
  to: z.array(z.string()),
})

/** One message, and its recipients on one server. `matchId` is the ID of the conversation. */
type Delivery = z.output<typeof deliverySchema>

export interface SentMessage {
  readonly matchId: string
  readonly userId: string
  readonly text: string
}

/** Runs before a message is delivered. It returns the text to deliver, or throws to reject the message. */
export type ChatGuard = (message: SentMessage, match: Match, context: RequestContext) => Promise<string>

export interface ChatDeps extends ChatOutboxDeps {
  readonly queues: Queues
  readonly localMatches: Pick<LocalMatches, 'readProbableRow'>
  readonly tickets: Pick<FollowedTickets, 'find'>
  readonly discovery: Pick<ServerDiscovery, 'peerName' | 'send'>
  readonly guardChat?: ChatGuard | undefined
  readonly loadShedder: { admitWhenIdle(): Promise<void> }
  readonly reportDiscard: ReportDiscard
}

export class Chat {
  readonly #deps: ChatDeps
  readonly #outbox: ChatOutbox
  readonly #conversationRates: TokenBuckets

  constructor(deps: ChatDeps) {
    this.#deps = deps
    this.#outbox = new ChatOutbox(deps)
    this.#conversationRates = new TokenBuckets(deps.runtime, CONVERSATION_RATE)
  }

  /** Resolves once the message is on its way. If it throws, nobody has received the message. */
  async send(message: SentMessage, context: RequestContext): Promise<void> {
    const { discovery, guardChat } = this.#deps
    const { matchId, match, members } = await this.#readConversation(message, context.deadline)
    const text = (await guardChat?.({ ...message, matchId }, match, context)) ?? message.text
    // The hook comes first, so that the players whom it rejects cannot silence the others.
    if (!this.#conversationRates.tryCharge(matchId, members.length)) throw CONVERSATION_FULL

    // Each member's message goes to one server, or a member who switches servers could receive it twice. If the row
    // names no working peer, this server is the only one that can still reach the member.
    const byPeer = Map.groupBy(members, ({ server }) => server && discovery.peerName(server))
    for (const [peerName, group] of byPeer) {
      const delivery = { matchId, userId: message.userId, text, to: group.map(({ userId }) => userId) }
      if (peerName) this.#outbox.add(peerName, JSON.stringify(delivery), group.length)
      else this.#deliver(delivery)
    }
  }

  /** Handles a batch from another server. An overloaded server drops it. */
  receive(json: string): void {
    const { loadShedder, runtime } = this.#deps
    const deliver = () => this.#deliverBatch(json)
    const drop = () => this.#dropBatch(json)
    runGuarded(runtime, () => loadShedder.admitWhenIdle().then(deliver, drop))
  }

  #deliverBatch(json: string): void {
    for (const delivery of this.#readBatch(json)) {
      // Each server counts by itself, so guests who send through 100 servers could otherwise multiply the rate here.
      if (this.#conversationRates.tryCharge(delivery.matchId, delivery.to.length)) this.#deliver(delivery)
      else this.#deps.metrics?.chatDropped('match_chat', delivery.to.length)
    }
  }

  #dropBatch(json: string): void {
    for (const { to } of this.#readBatch(json)) this.#deps.metrics?.chatDropped('overloaded', to.length)
  }

  #readBatch(json: string): Delivery[] {
    const { reportDiscard } = this.#deps
    const batch = readValue(batchSchema, tryParseJson(json), 'chat_message', reportDiscard)
    return readEntries(deliverySchema, batch?.deliveries ?? [], 'chat_message', reportDiscard)
  }

  /**
   * Returns the conversation's ID, its match and its members. Throws unless the sender is one of them. It makes no
   * serial read, so a stranger cannot delay the match.
   */
  async #readConversation({ matchId, userId }: SentMessage, deadline: Deadline) {
    const { queues, localMatches, runtime } = this.#deps
    const sender = { kind: 'player', userId } as const
    const match = checkReader(await localMatches.readProbableRow(matchId, deadline), matchId, sender)
    if (!queues.get(match.queue)?.hasChat)
      throw new MatchRejectedError(
        'forbidden',
        `The queue "${match.queue}" has no chat. To turn it on, set "chat": true in the MATCH_QUEUES file.`,
      )

    const id = conversationId(match)
    const ended = id === matchId ? undefined : await localMatches.readProbableRow(id, deadline)
    const members = conversationMembers(ended ? [ended, match] : [match], runtime.wallNowMs())
    if (members.some((member) => member.userId === userId))
      return { matchId: id, match: ended ?? match, members }

    checkNotLeft(match, sender)
    throw new MatchRejectedError('match_ended', 'The match has ended, and its chat has closed.')
  }

  #deliver({ matchId, userId, text, to }: Delivery): void {
    const { tickets, metrics } = this.#deps
    const json = JSON.stringify({ type: 'chat', match_id: matchId, user_id: userId, text })
    for (const recipientId of to) {
      const ticket = tickets.find(recipientId)
      const state = ticket?.state
      if (!state || !ticket.hasFeed) metrics?.chatDropped('not_connected', 1)
      else if (isInConversation(state, matchId) && !ticket.sendChat(json))
        metrics?.chatDropped('slow_socket', 1)
    }
  }
}

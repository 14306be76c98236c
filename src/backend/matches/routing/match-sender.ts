import { runGuarded, type Runtime } from '../../../base/runtime-port.ts'
import type { ServerDiscovery } from '../../regions/discovery/server-discovery.ts'
import { encodeMatchMessage, type MatchUpdate } from './match-message.ts'
import type { TicketChange } from './ticket-position.ts'

/**
 * A message waits this long for each unacknowledged message to the same server. A slow or distant server therefore gets
 * larger batches, and has about 30 in flight, or 80 if it stops responding while it counts as slow.
 */
const DELAY_PER_MESSAGE_MS = 5
/** Leaves room for other senders within the mesh's 1,000 open queries. */
const MAX_IN_FLIGHT = 400

export interface MatchSenderDeps {
  readonly discovery: Pick<ServerDiscovery, 'send'>
  readonly publisher: { ticketChanged(...change: TicketChange): void }
  readonly runtime: Runtime
}

/** Batches updates per server, and broadcasts the versions of those that it cannot deliver. */
export class MatchSender {
  readonly #deps: MatchSenderDeps
  readonly #pending = new Map<string, MatchUpdate[]>()
  readonly #inFlight = new Map<string, number>()
  #totalInFlight = 0

  constructor(deps: MatchSenderDeps) {
    this.#deps = deps
  }

  send(peerName: string, update: MatchUpdate): void {
    const pending = this.#pending.get(peerName)
    if (pending) pending.push(update)
    else runGuarded(this.#deps.runtime, () => this.#sendBatch(peerName, [update]))
  }

  broadcast(updates: readonly MatchUpdate[]): void {
    for (const [userId, position] of updates.flatMap(({ versions }) => versions))
      this.#deps.publisher.ticketChanged(userId, position)
  }

  async #sendBatch(peerName: string, updates: MatchUpdate[]): Promise<void> {
    const { discovery, runtime } = this.#deps
    const inFlight = this.#inFlight.get(peerName) ?? 0
    if (inFlight > 0) {
      this.#pending.set(peerName, updates)
      await runtime.sleep(inFlight * DELAY_PER_MESSAGE_MS)
      this.#pending.delete(peerName)
    }

    if (this.#totalInFlight >= MAX_IN_FLIGHT) return this.broadcast(updates)

    const { json, omitted } = encodeMatchMessage(updates)
    this.broadcast(omitted)

    const trySend = () => discovery.send(peerName, 'matches', json)
    this.#countInFlight(peerName, 1)
    // Without the resend, a lost message would delay a move until the next poll.
    const isDelivered = (await trySend()) || (await trySend())
    this.#countInFlight(peerName, -1)

    // A broadcast can reach the server through a third one.
    if (!isDelivered) this.broadcast(updates)
  }

  #countInFlight(peerName: string, change: 1 | -1): void {
    this.#totalInFlight += change
    const count = (this.#inFlight.get(peerName) ?? 0) + change
    if (count > 0) this.#inFlight.set(peerName, count)
    else this.#inFlight.delete(peerName)
  }
}

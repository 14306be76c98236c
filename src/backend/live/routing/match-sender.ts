import { runGuarded, type Runtime } from '../../../base/runtime-port.ts'
import type { ServerDiscovery } from '../../regions/discovery/server-discovery.ts'
import type { ChangePublisher } from '../change-events.ts'
import { encodeMatchMessage, type MatchUpdate } from './match-message.ts'

/**
 * A message waits this long for each unacknowledged message to the same server. A slow or distant server therefore gets
 * larger batches, and never has more than about 30 in flight.
 */
const DELAY_PER_MESSAGE_MS = 5

export interface MatchSenderDeps {
  readonly discovery: Pick<ServerDiscovery, 'send'>
  readonly publisher: Pick<ChangePublisher, 'ticketChanged'>
  readonly runtime: Runtime
}

/** Sends updates to one server at a time, and broadcasts the versions of those that it cannot deliver. */
export class MatchSender {
  readonly #deps: MatchSenderDeps
  readonly #pending = new Map<string, MatchUpdate[]>()
  readonly #inFlight = new Map<string, number>()

  constructor(deps: MatchSenderDeps) {
    this.#deps = deps
  }

  send(server: string, update: MatchUpdate): void {
    const pending = this.#pending.get(server)
    if (pending) pending.push(update)
    else runGuarded(this.#deps.runtime, () => this.#sendBatch(server, [update]))
  }

  broadcast({ versions }: MatchUpdate): void {
    for (const [userId, position] of versions) this.#deps.publisher.ticketChanged(userId, position)
  }

  async #sendBatch(server: string, updates: MatchUpdate[]): Promise<void> {
    const { discovery, runtime } = this.#deps
    const inFlight = this.#inFlight.get(server) ?? 0
    if (inFlight > 0) {
      this.#pending.set(server, updates)
      await runtime.sleep(inFlight * DELAY_PER_MESSAGE_MS)
      this.#pending.delete(server)
    }

    const { json, omitted } = encodeMatchMessage(updates)
    for (const update of omitted) this.broadcast(update)

    const trySend = () => discovery.send(server, 'matches', json)
    this.#countInFlight(server, 1)
    // Without the resend, a lost message would delay a move until the next poll.
    const isDelivered = (await trySend()) || (await trySend())
    this.#countInFlight(server, -1)

    // A broadcast can reach the server through a third one.
    if (!isDelivered) for (const update of updates) this.broadcast(update)
  }

  #countInFlight(server: string, change: 1 | -1): void {
    const count = (this.#inFlight.get(server) ?? 0) + change
    if (count > 0) this.#inFlight.set(server, count)
    else this.#inFlight.delete(server)
  }
}

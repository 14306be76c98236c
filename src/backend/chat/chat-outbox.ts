import { runGuarded, type Runtime } from '../../base/runtime-port.ts'
import type { MatchmakingMetrics } from '../matchmaking/ports.ts'
import type { ServerDiscovery } from '../regions/discovery/server-discovery.ts'

/** Just under the maximum size of a mesh message. */
export const MAX_BATCH_BYTES = 32_000
export const MAX_WAITING_BATCHES = 8

export interface ChatOutboxDeps {
  readonly discovery: Pick<ServerDiscovery, 'send'>
  readonly metrics?: Pick<MatchmakingMetrics, 'chatDropped'> | undefined
  readonly runtime: Runtime
}

interface Batch {
  readonly deliveries: string[]
  bytes: number
  recipients: number
}

/**
 * Sends chat to the other servers, one batch at a time for each. Chat thus stays in order, and takes at most one of the
 * mesh's open queries for each server. A batch is never resent, because only its acknowledgment may have been lost.
 */
export class ChatOutbox {
  readonly #deps: ChatOutboxDeps
  /** The batches that wait for each peer. A peer is listed while a batch to it is in flight. */
  readonly #waiting = new Map<string, Batch[]>()

  constructor(deps: ChatOutboxDeps) {
    this.#deps = deps
  }

  /** Drops the delivery if too much is waiting for the peer. */
  add(peerName: string, json: string, recipients: number): void {
    const { metrics, runtime } = this.#deps
    const bytes = Buffer.byteLength(json) + ','.length
    const newBatch = { deliveries: [json], bytes, recipients }
    const batches = this.#waiting.get(peerName)
    if (!batches) return runGuarded(runtime, () => this.#sendAll(peerName, [newBatch]))

    const last = batches.at(-1)
    if (last && last.bytes + bytes <= MAX_BATCH_BYTES) {
      last.deliveries.push(json)
      last.bytes += bytes
      last.recipients += recipients
    } else if (batches.length < MAX_WAITING_BATCHES) batches.push(newBatch)
    else metrics?.chatDropped('outbox_full', recipients)
  }

  async #sendAll(peerName: string, batches: Batch[]): Promise<void> {
    const { discovery, metrics } = this.#deps
    this.#waiting.set(peerName, batches)
    try {
      for (let batch = batches.shift(); batch; batch = batches.shift()) {
        const json = `{"deliveries":[${batch.deliveries.join()}]}`
        const isAcknowledged = await discovery.send(peerName, 'chat', json)
        if (!isAcknowledged) metrics?.chatDropped('unacknowledged', batch.recipients)
      }
    } finally {
      this.#waiting.delete(peerName)
    }
  }
}

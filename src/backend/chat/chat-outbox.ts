import { runGuarded, type Runtime } from '../../base/runtime-port.ts'
import type { ServerDiscovery } from '../regions/discovery/server-discovery.ts'

/** Just under the maximum size of a mesh message. */
const MAX_BATCH_BYTES = 32_000
const MAX_WAITING_BATCHES = 8

export interface ChatOutboxDeps {
  readonly discovery: Pick<ServerDiscovery, 'send'>
  readonly runtime: Runtime
}

interface Batch {
  readonly deliveries: string[]
  bytes: number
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
  add(peerName: string, json: string): void {
    const bytes = Buffer.byteLength(json) + ','.length
    const batches = this.#waiting.get(peerName)
    if (!batches)
      return runGuarded(this.#deps.runtime, () => this.#sendAll(peerName, [{ deliveries: [json], bytes }]))

    const last = batches.at(-1)
    if (last && last.bytes + bytes <= MAX_BATCH_BYTES) {
      last.deliveries.push(json)
      last.bytes += bytes
    } else if (batches.length < MAX_WAITING_BATCHES) batches.push({ deliveries: [json], bytes })
  }

  async #sendAll(peerName: string, batches: Batch[]): Promise<void> {
    this.#waiting.set(peerName, batches)
    try {
      for (let batch = batches.shift(); batch; batch = batches.shift())
        await this.#deps.discovery.send(peerName, 'chat', `{"deliveries":[${batch.deliveries.join()}]}`)
    } finally {
      this.#waiting.delete(peerName)
    }
  }
}

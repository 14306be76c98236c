import { between } from '../../../base/rng.ts'
import { runGuarded, type Runtime } from '../../../base/runtime-port.ts'
import type { ServerDiscovery } from '../../regions/discovery/server-discovery.ts'
import type { ChangeKind, ChangeMetrics } from '../change-events.ts'
import { encodeScoreEvent, encodeScoreMessage, type ScoreEvent } from './score-events.ts'

const ROUND_INTERVAL_MS = 50
/** Just under the maximum size of a mesh message. */
const MAX_MESSAGE_BYTES = 32_000
const MAX_MESSAGES_PER_ROUND = 16
/** The peers that have a queue share this limit, which leaves most of the mesh's capacity to matches. */
const MAX_MESSAGES_IN_FLIGHT = 200
const MAX_QUEUE_BYTES = 4 * 1024 * 1024
const MAX_ATTEMPTS = 3
const MIN_RETRY_DELAY_MS = 250
const MAX_RETRY_DELAY_MS = 750

export interface ScoreOutboxDeps {
  readonly discovery: Pick<ServerDiscovery, 'runId' | 'peerName' | 'send'>
  readonly metrics: ChangeMetrics
  readonly runtime: Runtime
}

interface QueuedEvent {
  /** An event replaces a queued event that has the same key. */
  readonly key: string
  readonly kind: ChangeKind
  readonly json: string
  readonly bytes: number
}

/**
 * Sends events to each peer in rounds. A round starts only after the previous one has finished, so the events of one
 * player stay in order, and a slow peer gets fewer and larger messages.
 */
export class ScoreOutbox {
  readonly #deps: ScoreOutboxDeps
  readonly #stopped: AbortSignal
  readonly #queues = new Map<string, EventQueue>()

  constructor(deps: ScoreOutboxDeps, stopped: AbortSignal) {
    this.#deps = deps
    this.#stopped = stopped
  }

  send(peers: readonly string[], event: ScoreEvent): void {
    if (peers.length === 0) return

    const json = encodeScoreEvent(event)
    const queued: QueuedEvent = {
      key: 'id' in event ? `${event.type} ${event.id}` : event.type,
      kind: event.type === 'score' ? 'score' : 'score_route',
      json,
      bytes: Buffer.byteLength(json) + ','.length,
    }

    for (const peer of peers) {
      const queue = this.#queues.get(peer) ?? this.#openQueue(peer)
      if (!queue.tryAdd(queued)) this.#deps.metrics.changeEventDropped(queued.kind)
    }
  }

  #openQueue(peer: string): EventQueue {
    const queue = new EventQueue()
    this.#queues.set(peer, queue)
    runGuarded(this.#deps.runtime, () => this.#drain(peer, queue))
    return queue
  }

  async #drain(peer: string, queue: EventQueue): Promise<void> {
    const { runtime } = this.#deps
    try {
      await runtime.sleep(0)
      while (!queue.isEmpty && !this.#stopped.aborted)
        await Promise.all([this.#sendRound(peer, queue), runtime.sleep(ROUND_INTERVAL_MS, this.#stopped)])

      // Events remain only during a shutdown.
      while (!queue.isEmpty) this.#countDropped(queue.takeMessage())
    } finally {
      this.#queues.delete(peer)
    }
  }

  async #sendRound(peer: string, queue: EventQueue): Promise<void> {
    const limit = Math.min(MAX_MESSAGES_PER_ROUND, MAX_MESSAGES_IN_FLIGHT / this.#queues.size)
    const deliveries: Promise<void>[] = []
    while (!queue.isEmpty && deliveries.length < limit)
      deliveries.push(this.#deliver(peer, queue.takeMessage()))
    await Promise.all(deliveries)
  }

  async #deliver(peer: string, events: readonly QueuedEvent[]): Promise<void> {
    const { discovery, runtime } = this.#deps
    const message = encodeScoreMessage(
      discovery.runId,
      events.map(({ json }) => json),
    )

    for (let attempt = 1; ; attempt++) {
      // A new peer's registration can arrive before its descriptor, so an unknown peer is also worth a retry.
      const name = discovery.peerName(peer)
      if (name !== undefined && (await discovery.send(name, 'scores', message))) return
      if (attempt === MAX_ATTEMPTS) return this.#countDropped(events)

      const delayMs = between(runtime.random('score-retries'), MIN_RETRY_DELAY_MS, MAX_RETRY_DELAY_MS)
      await runtime.sleep(delayMs, this.#stopped)
    }
  }

  #countDropped(events: readonly QueuedEvent[]): void {
    for (const { kind } of events) this.#deps.metrics.changeEventDropped(kind)
  }
}

class EventQueue {
  readonly #events = new Map<string, QueuedEvent>()
  #bytes = 0

  get isEmpty(): boolean {
    return this.#events.size === 0
  }

  tryAdd(event: QueuedEvent): boolean {
    const bytes = this.#bytes + event.bytes - (this.#events.get(event.key)?.bytes ?? 0)
    if (bytes > MAX_QUEUE_BYTES) return false

    this.#events.set(event.key, event)
    this.#bytes = bytes
    return true
  }

  /** Removes as many of the oldest events as fit in one message. */
  takeMessage(): QueuedEvent[] {
    const taken: QueuedEvent[] = []
    let bytes = 0
    for (const event of this.#events.values()) {
      if (taken.length > 0 && bytes + event.bytes > MAX_MESSAGE_BYTES) break
      this.#events.delete(event.key)
      taken.push(event)
      bytes += event.bytes
    }

    this.#bytes -= bytes
    return taken
  }
}

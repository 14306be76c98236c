import { runGuarded, type Runtime } from '../../../base/runtime-port.ts'
import type { ServerLoad } from '../../admission/server-load.ts'
import { LATE_RESPONSE_MS, RESPONSE_MS } from './intervals.ts'
import type { Mesh, MessageTopic } from './mesh-port.ts'

/** A peer is slow for this long after a late response, which leaves time for its next late response to arrive. */
const MEMORY_MS = 10_000

export interface SlowPeersDeps {
  readonly send: Mesh['send']
  readonly load: Pick<ServerLoad, 'isLoopSaturated'>
  readonly runtime: Runtime
}

/**
 * Sets the timeout of the messages to other servers.
 *
 * Suppose that `eu` is saturated, and takes 2 s to acknowledge a message. With a fixed timeout of a second, `us` would
 * send every message twice and then broadcast it, which gives `eu` three times the work when it can least afford that.
 * A peer that has recently responded late is therefore slow, and gets 8 s to respond. Every peer is slow while this
 * server's own event loop is saturated, because it then reads all responses late.
 *
 * A dead peer never responds, so it keeps the short timeout, and so does a peer whose message was simply lost.
 */
export class SlowPeers {
  readonly #deps: SlowPeersDeps
  /** When each peer last responded late, by its name in the mesh. */
  readonly #lateAtMs = new Map<string, number>()
  /** The peers with a ping in flight that shows whether they are slow. */
  readonly #measuring = new Set<string>()

  constructor(deps: SlowPeersDeps) {
    this.#deps = deps
  }

  isSlow(name: string): boolean {
    return this.respondsLate(name) || this.#deps.load.isLoopSaturated
  }

  respondsLate(name: string): boolean {
    return this.#deps.runtime.monotonicNowMs() - (this.#lateAtMs.get(name) ?? -Infinity) < MEMORY_MS
  }

  forget(name: string): void {
    this.#lateAtMs.delete(name)
  }

  /** Resolves with true if the peer acknowledges the message in time. */
  async send(
    name: string,
    topic: MessageTopic,
    message: string,
    timeoutMs = this.isSlow(name) ? LATE_RESPONSE_MS : RESPONSE_MS,
  ): Promise<boolean> {
    const { send, runtime } = this.#deps
    const sentAtMs = runtime.monotonicNowMs()
    const hasResponded = await send(name, topic, message, timeoutMs)

    const nowMs = runtime.monotonicNowMs()
    if (hasResponded && nowMs - sentAtMs >= RESPONSE_MS) this.#lateAtMs.set(name, nowMs)
    if (!hasResponded && timeoutMs < LATE_RESPONSE_MS) runGuarded(runtime, () => this.#measure(name))
    return hasResponded
  }

  /**
   * The mesh discards a response that follows its timeout, so one ping waits for longer. If every message did that, a
   * frozen peer would use up the mesh's open queries.
   */
  async #measure(name: string): Promise<void> {
    if (this.#measuring.has(name)) return
    this.#measuring.add(name)
    await this.send(name, 'ping', '', LATE_RESPONSE_MS).finally(() => this.#measuring.delete(name))
  }
}

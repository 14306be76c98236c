import type { NodeContext } from '../../node/program.ts'

/** Short, so that nodes agree again well within a second after a partition has healed. */
export const DEFAULT_RETRY_MS = 300
/** A node that has been silent for longer is probably dead, and is asked less often. */
const LONG_SILENCE_MS = 60_000
const SLOW_RETRY_MS = 5_000
/** How long the previous neighbour may take to confirm. */
const CONFIRM_MS = 400

/**
 * Finds differences between nodes, and asks for what is missing.
 *
 * All nodes form a ring. When no more news arrives, each node confirms its state to the next one: if all neighbours agree,
 * all nodes do, at the cost of one message per node. A node without a confirmation asks the previous one. A node that is
 * asked gets one request at once, and then in turn with others, until it answers.
 */
export class Repair {
  /** Gets the confirmations of this node. */
  readonly next: string | undefined
  readonly #previous: string | undefined
  readonly #context: NodeContext
  readonly #retryMs: number
  readonly #sendRequest: (peer: string) => void
  /** In the order in which they are asked. */
  readonly #pendingPeers = new Set<string>()
  #waitedMs = 0
  #isWaiting = false
  #confirmations = 0

  constructor(context: NodeContext, retryMs: number, sendRequest: (peer: string) => void) {
    const { nodes, self } = context
    const index = nodes.indexOf(self)
    this.#context = context
    this.#retryMs = retryMs
    this.#sendRequest = sendRequest
    this.next = nodes.length > 1 ? nodes[(index + 1) % nodes.length] : undefined
    this.#previous = nodes.length > 1 ? nodes.at(index - 1) : undefined
  }

  /** Asks `peer` until `receiveReply`. */
  request(peer: string): void {
    if (this.#pendingPeers.has(peer)) return
    this.#pendingPeers.add(peer)
    this.#waitedMs = 0
    this.#sendRequest(peer)
    this.#scheduleRetry()
  }

  receiveReply(peer: string): void {
    if (this.#pendingPeers.delete(peer)) this.#waitedMs = 0
  }

  #scheduleRetry(): void {
    if (this.#isWaiting || this.#pendingPeers.size === 0) return
    this.#isWaiting = true
    const waitMs = this.#waitedMs < LONG_SILENCE_MS ? this.#retryMs : SLOW_RETRY_MS
    this.#context.host.after(waitMs, () => {
      this.#isWaiting = false
      this.#waitedMs += waitMs
      const [peer] = this.#pendingPeers
      if (peer !== undefined) {
        this.#pendingPeers.delete(peer)
        this.#pendingPeers.add(peer)
        this.#sendRequest(peer)
      }
      this.#scheduleRetry()
    })
  }

  /** A confirmation counts for a while: the neighbour's clock may be ahead, so it may precede `expectConfirmation`. */
  receiveConfirmation(peer: string): void {
    if (peer !== this.#previous) return
    const count = ++this.#confirmations
    this.#context.host.after(CONFIRM_MS, () => {
      if (this.#confirmations === count) this.#confirmations = 0
    })
  }

  expectConfirmation(): void {
    if (this.#confirmations > 0) return
    this.#context.host.after(CONFIRM_MS, () => {
      if (this.#confirmations === 0 && this.#previous !== undefined) this.request(this.#previous)
    })
  }
}

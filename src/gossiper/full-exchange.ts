import { isUtf8 } from 'node:buffer'
import { errorMessage } from '../base/errors.ts'
import type { Logger } from '../base/logger-port.ts'
import { runGuarded, every, type Runtime } from '../base/runtime-port.ts'
import type { RandomStream } from '../base/rng.ts'
import { sample } from '../mesh/membership/sample.ts'
import type { Board } from './player-board.ts'
import type { GossiperEvents } from './events.ts'
import { MAX_GOSSIP_BYTES, type PeerResponse, PeerError, type PeerPort } from './peer-client.ts'
import { wallNanos } from './router.ts'
import { JSON_TYPE } from '../platform/http/headers.ts'

export interface FullExchangeDeps {
  readonly peers: readonly string[]
  readonly intervalMs: number
  readonly fanout: number
  readonly board: Board
  readonly client: PeerPort
  readonly runtime: Runtime
  readonly log: Logger
  readonly events: GossiperEvents
}

/**
 * The timeout for one exchange. An unresponsive peer does not block the other peers, because each round skips any peer
 * whose previous exchange is still in flight.
 */
export const CALL_DEADLINE_MS = 5_000

const UTF8_DECODER = new TextDecoder('utf-8', { fatal: true })

/** Push-pull gossip. Each round sends this node's full state to random peers and merges the state they return. */
export class FullExchange {
  readonly #deps: FullExchangeDeps
  readonly #random: RandomStream
  readonly #stop = new AbortController()
  readonly #busy = new Set<string>()
  /**
   * Peers that have rejected this node, so that each rejection is logged only once. A successful exchange removes the
   * peer from this set.
   */
  readonly #rejectingPeers = new Set<string>()
  /** Peers whose exchanges fail because a state is too large, so that each failure is logged only once. */
  readonly #oversizedPeers = new Set<string>()
  #loop: Promise<void> | undefined

  constructor(deps: FullExchangeDeps) {
    this.#deps = deps
    this.#random = deps.runtime.random('gossiper peers')
  }

  start(): void {
    this.#loop ??= this.#run()
  }

  /** Stops the gossip loop. In-flight requests end when their connections are closed. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  /** Exchanges state with `fanout` random peers concurrently. Resolves when all exchanges have finished. */
  async round(): Promise<void> {
    const idle = this.#deps.peers.filter((peer) => !this.#busy.has(peer))
    const chosen = sample(this.#random, idle, this.#deps.fanout)
    this.#deps.events.roundStarted()
    for (const peer of chosen) this.#busy.add(peer)
    await Promise.all(chosen.map((peer) => this.#exchange(peer).finally(() => this.#busy.delete(peer))))
  }

  async #run(): Promise<void> {
    const { runtime, intervalMs, peers } = this.#deps
    if (peers.length === 0) return
    // Start after a random delay so that nodes launched together do not gossip in lockstep.
    await runtime.sleep(this.#random.next() * intervalMs, this.#stop.signal)
    const tick = async () => runGuarded(runtime, () => this.round())
    await every(runtime, this.#stop.signal, tick, () => intervalMs)
  }

  /**
   * Exchanges state with one peer. Peer failures are expected, so they only increment a counter. Any other error is
   * reported as a bug.
   */
  async #exchange(peer: string): Promise<void> {
    const { board, client, runtime, events } = this.#deps
    const startedAtMs = runtime.monotonicNowMs()
    const seconds = () => (runtime.monotonicNowMs() - startedAtMs) / 1000
    const failed = (reason: string, detail: string) => this.#failed(peer, reason, detail, seconds())
    try {
      const sent = board.bytes()
      // The peer would reject this body, and may close the connection before its response arrives.
      if (sent.length > MAX_GOSSIP_BYTES)
        return failed('too_large', `this node's state is larger than ${MAX_GOSSIP_BYTES} bytes`)
      events.gossipBytes('sent', sent.length)
      const response = await client.post(peer, sent, { 'content-type': JSON_TYPE }, CALL_DEADLINE_MS)
      if (this.#stop.signal.aborted) return
      events.gossipBytes('received', response.body.length)
      const failure = this.#mergeResponse(peer, response)
      if (failure !== undefined) return failed(failure, `status ${response.status}`)
      events.exchanged(peer, response.body.equals(sent), seconds())
    } catch (error) {
      failed(error instanceof PeerError ? error.reason : 'broken', errorMessage(error))
      if (!(error instanceof PeerError)) runtime.reportError(error)
    }
  }

  /** Merges the peer's state. Returns a failure reason if any part of the response is invalid. */
  #mergeResponse(peer: string, response: PeerResponse): string | undefined {
    const { board, runtime, events, log } = this.#deps
    if (response.status !== 200 || response.contentType !== JSON_TYPE) {
      if (response.status >= 400 && response.status < 500 && !this.#rejectingPeers.has(peer)) {
        this.#rejectingPeers.add(peer)
        log.warn("a peer rejected this node's state", {
          peer,
          status: response.status,
          detail: bodyExcerpt(response),
        })
      }
      return 'rejected'
    }
    this.#rejectingPeers.delete(peer)
    this.#oversizedPeers.delete(peer)
    if (!isUtf8(response.body)) return 'bad_response'
    const outcome = board.mergeResponse(UTF8_DECODER.decode(response.body), wallNanos(runtime))
    if (!outcome.ok) {
      log.debug("could not merge a peer's response", { peer, detail: outcome.detail })
      return 'bad_response'
    }
    if (outcome.agesNanos.length > 0) events.merged(outcome.agesNanos)
    if (outcome.leftOut > 0) events.leftOut(outcome.leftOut)
    return outcome.invalid > 0 ? 'bad_response' : undefined
  }

  #failed(peer: string, reason: string, detail: string, seconds: number): void {
    if (this.#stop.signal.aborted) return
    this.#deps.events.exchangeFailed(peer, reason, seconds)
    this.#deps.log.debug('gossip with a peer failed', { peer, reason, detail })
    if (reason !== 'too_large' || this.#oversizedPeers.has(peer)) return
    this.#oversizedPeers.add(peer)
    this.#deps.log.warn('the state is too large to exchange with a peer; run every node with --delta', {
      peer,
      detail,
    })
  }
}

const MAX_EXCERPT_BYTES = 300

function bodyExcerpt({ body }: PeerResponse): string {
  return body.subarray(0, MAX_EXCERPT_BYTES).toString()
}

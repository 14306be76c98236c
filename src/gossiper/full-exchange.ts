import { isUtf8 } from 'node:buffer'
import { errorMessage } from '../base/errors.ts'
import type { Logger } from '../base/logger-port.ts'
import { contain, every, type Runtime } from '../base/runtime-port.ts'
import { integerBelow, type RandomStream } from '../base/rng.ts'
import type { Board } from './player-board.ts'
import type { GossiperEvents } from './events.ts'
import { type PeerAnswer, PeerError, type PeerPort } from './peer-client.ts'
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

/** The limit for one call. A peer is not chosen again during a call, so a hung one does not delay the others. */
export const CALL_DEADLINE_MS = 5_000

const TEXT = new TextDecoder('utf-8', { fatal: true })

/** Gossip of full states: some random peers get the state of this node and answer with theirs, so that both have the union. */
export class FullExchange {
  readonly #parts: FullExchangeDeps
  readonly #random: RandomStream
  readonly #stop = new AbortController()
  readonly #busy = new Set<string>()
  /** Peers whose refusal was logged. It is logged again only after an exchange has succeeded. */
  readonly #refusing = new Set<string>()
  #loop: Promise<void> | undefined

  constructor(parts: FullExchangeDeps) {
    this.#parts = parts
    this.#random = parts.runtime.random('gossiper peers')
  }

  start(): void {
    this.#loop ??= this.#run()
  }

  /** Open calls end with their connections. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  /** Exchanges with `fanout` random peers at the same time. Resolves when all have ended. */
  async round(): Promise<void> {
    const chosen = this.#chosen()
    this.#parts.events.roundBegan(chosen.length)
    for (const peer of chosen) this.#busy.add(peer)
    await Promise.all(chosen.map((peer) => this.#exchange(peer).finally(() => this.#busy.delete(peer))))
  }

  async #run(): Promise<void> {
    const { runtime, intervalMs, peers } = this.#parts
    if (peers.length === 0) return
    // A random start, so that nodes started together do not call at the same times.
    await runtime.sleep(this.#random.next() * intervalMs, this.#stop.signal)
    const tick = async () => contain(runtime, () => this.round())
    await every(runtime, this.#stop.signal, tick, () => intervalMs)
  }

  #chosen(): string[] {
    const idle = this.#parts.peers.filter((peer) => !this.#busy.has(peer))
    const chosen: string[] = []
    while (chosen.length < this.#parts.fanout && idle.length > 0)
      chosen.push(...idle.splice(integerBelow(this.#random, idle.length), 1))
    return chosen
  }

  /** An absent peer is ordinary and only counted. Any other error is a bug, and is reported. */
  async #exchange(peer: string): Promise<void> {
    const { board, client, runtime, events } = this.#parts
    const beganMs = runtime.monotonicNowMs()
    const seconds = () => (runtime.monotonicNowMs() - beganMs) / 1000
    const failed = (reason: string, detail: string) => this.#failed(peer, reason, detail, seconds())
    try {
      const sent = board.bytes()
      events.gossipBytes('sent', sent.length)
      const answer = await client.post(peer, sent, { 'content-type': JSON_TYPE }, CALL_DEADLINE_MS)
      if (this.#stop.signal.aborted) return
      events.gossipBytes('received', answer.body.length)
      const failure = this.#take(peer, answer)
      if (failure !== undefined) return failed(failure, `status ${answer.status}`)
      events.exchanged(peer, answer.body.equals(sent), seconds())
    } catch (error) {
      failed(error instanceof PeerError ? error.reason : 'broken', errorMessage(error))
      if (!(error instanceof PeerError)) runtime.reportError(error)
    }
  }

  /** Merges the peer's state. Returns the reason if the answer cannot be used. */
  #take(peer: string, answer: PeerAnswer): string | undefined {
    const { board, runtime, events, log } = this.#parts
    if (answer.status !== 200 || answer.contentType !== JSON_TYPE) {
      if (answer.status >= 400 && answer.status < 500 && !this.#refusing.has(peer)) {
        this.#refusing.add(peer)
        log.warn('a peer refuses the state of this node', {
          peer,
          status: answer.status,
          detail: detailOf(answer),
        })
      }
      return 'refused'
    }
    this.#refusing.delete(peer)
    if (!isUtf8(answer.body)) return 'bad_answer'
    const outcome = board.merge(TEXT.decode(answer.body), wallNanos(runtime))
    if (!outcome.ok) {
      log.debug('a peer answered what cannot be merged', { peer, detail: outcome.detail })
      return 'bad_answer'
    }
    if (outcome.agesNanos.length > 0) events.merged(outcome.agesNanos)
    if (outcome.leftOut > 0) events.leftOut(outcome.leftOut)
    return undefined
  }

  #failed(peer: string, reason: string, detail: string, seconds: number): void {
    if (this.#stop.signal.aborted) return
    this.#parts.events.exchangeFailed(peer, reason, seconds)
    this.#parts.log.debug('gossip with a peer failed', { peer, reason, detail })
  }
}

const MAX_SHOWN = 300

function detailOf({ body }: PeerAnswer): string {
  return body.subarray(0, MAX_SHOWN).toString()
}

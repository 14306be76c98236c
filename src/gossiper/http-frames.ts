import { runGuarded } from '../base/runtime-port.ts'
import {
  Traffic,
  type Transport,
  type TransportCounts,
  type TransportHandler,
} from '../mesh/transport/transport.ts'
import { FrameSplitter } from '../mesh/wire/frame-splitter.ts'
import { isAddress } from '../mesh/wire/strings.ts'
import type { GossiperEvents } from './events.ts'
import { PeerError, type PeerPort } from './peer-client.ts'
import { FRAMES_TYPE, FROM_HEADER } from '../platform/http/headers.ts'

export interface HttpFramesOptions {
  /** The address at which peers reach this node. Available once the HTTP server is listening. */
  readonly address: () => string
  readonly client: PeerPort
  readonly events: GossiperEvents
  /** Runs a callback on a later event loop iteration. */
  readonly schedule: (run: () => void) => void
  readonly nowMs: () => number
}

const CALL_DEADLINE_MS = 3_000
/** The maximum number of bytes queued per peer, and the maximum number of peers that have a queue. */
const MAX_WAITING_BYTES = 4 * 1024 * 1024
const MAX_PEERS = 4_096

interface PeerQueue {
  frames: Uint8Array[]
  bytes: number
  isPosting: boolean
}

/**
 * A mesh transport over `POST /gossip`. The request body carries all frames queued for a peer, and the response carries
 * the frames that the peer sends back.
 */
export class HttpFrames implements Transport {
  readonly #options: HttpFramesOptions
  readonly #peers = new Map<string, PeerQueue>()
  readonly #traffic = new Traffic()
  readonly #errors = { reportError: (error: unknown) => this.#handler?.onError(error) }
  #handler: TransportHandler | undefined

  constructor(options: HttpFramesOptions) {
    this.#options = options
  }

  get address(): string {
    return this.#options.address()
  }

  get counts(): TransportCounts {
    let queuedFrames = 0
    for (const { frames } of this.#peers.values()) queuedFrames += frames.length
    return this.#traffic.snapshot({ links: 0, queuedFrames })
  }

  listen(handler: TransportHandler): Promise<void> {
    this.#handler = handler
    return Promise.resolve()
  }

  /** Priority is ignored, because the next request carries every queued frame. */
  send(address: string, frame: Uint8Array): void {
    if (!this.#handler) return
    const waiting = this.#peers.get(address) ?? { frames: [], bytes: 0, isPosting: false }
    const isFull = waiting.bytes + frame.length > MAX_WAITING_BYTES
    if (isFull || (this.#peers.size >= MAX_PEERS && !this.#peers.has(address)))
      return this.#traffic.dropped.add('queue_full')
    if (waiting.frames.length === 0 && !waiting.isPosting) this.#postSoon(address)
    waiting.frames.push(frame)
    waiting.bytes += frame.length
    this.#peers.set(address, waiting)
  }

  drop(address: string): void {
    this.#takeFrames(address)
  }

  /** Delivers a peer's frames to the engine and returns the frames queued for that peer. */
  receive(from: string, body: Uint8Array): Uint8Array {
    // This node sent the request to itself, using another hostname. The sending code detects this case from the
    // response header.
    if (from === this.address) return new Uint8Array()
    this.#deliver(from, body)
    return Buffer.concat(this.#takeFrames(from))
  }

  close(): Promise<void> {
    this.#handler = undefined
    this.#peers.clear()
    return Promise.resolve()
  }

  #postSoon(address: string): void {
    this.#options.schedule(() => runGuarded(this.#errors, () => this.#post(address)))
  }

  async #post(address: string): Promise<void> {
    const waiting = this.#peers.get(address)
    // The queued frames may already have been sent in a response to this peer.
    if (!waiting || waiting.isPosting || waiting.frames.length === 0) return
    const frames = this.#takeFrames(address, true)
    const body = Buffer.concat(frames)
    this.#traffic.add(0, body.length, frames.length)
    const startedAtMs = this.#options.nowMs()
    const failure = await this.#call(address, body).catch((error: unknown) => {
      if (error instanceof PeerError) return error.reason
      this.#errors.reportError(error)
      return 'broken'
    })
    const seconds = (this.#options.nowMs() - startedAtMs) / 1000
    // An uncaught exception here would leave `isPosting` set and block the peer's queue forever.
    if (failure !== undefined) runGuarded(this.#errors, () => this.#failed(address, failure, seconds))
    waiting.isPosting = false
    if (waiting.frames.length > 0) this.#postSoon(address)
    else if (this.#peers.get(address) === waiting) this.#peers.delete(address)
  }

  /** Posts the frames. Returns a failure reason if the response is unusable. */
  async #call(address: string, body: Uint8Array): Promise<string | undefined> {
    const { client, events } = this.#options
    events.gossipBytes('sent', body.length)
    const headers = { 'content-type': FRAMES_TYPE, [FROM_HEADER]: this.address }
    const response = await client.post(address, body, headers, CALL_DEADLINE_MS)
    if (response.status !== 200 || response.contentType !== FRAMES_TYPE) return 'rejected'
    events.gossipBytes('received', response.body.length)
    const from = response.header(FROM_HEADER)
    if (from === this.address) return 'own_address'
    this.#deliver(from !== undefined && isAddress(from) ? from : address, response.body)
    return undefined
  }

  #failed(address: string, reason: string, seconds: number): void {
    this.#options.events.exchangeFailed(address, reason, seconds)
    this.#handler?.onUnreachable(address, reason)
  }

  #deliver(from: string, body: Uint8Array): void {
    const splitter = new FrameSplitter()
    this.#traffic.add(body.length, 0, 0)
    for (const frame of splitter.push(body).frames) {
      this.#traffic.frameIn()
      this.#handler?.onFrame(from, frame)
    }
    const error = splitter.end()
    if (error !== undefined) this.#handler?.onFault(from, error)
  }

  #takeFrames(address: string, isPosting = false): Uint8Array[] {
    const waiting = this.#peers.get(address)
    if (!waiting) return []
    const { frames } = waiting
    waiting.frames = []
    waiting.bytes = 0
    if (isPosting) waiting.isPosting = true
    else if (!waiting.isPosting) this.#peers.delete(address)
    return frames
  }
}

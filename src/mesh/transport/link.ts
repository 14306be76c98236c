import type { Socket } from 'node:net'
import { runGuarded } from '../../base/runtime-port.ts'
import { encodeHello, type Hello } from './hello.ts'
import { LINGER_MS, TCP_KEEP_ALIVE_MS, type TcpLimits } from './limits.ts'
import { LinkReader, LinkWriter } from './link-streams.ts'
import type { SendQueue } from './send-queue.ts'
import { errorCode } from './socket-layer.ts'
import { INTERNAL_ERROR } from './transport.ts'

export interface LinkHandler {
  /** Returns the reason to reject the peer, or undefined to accept it. */
  onHello(link: Link, hello: Hello): string | undefined
  onFrame(link: Link, frame: Uint8Array): void
  onTraffic(read: number, written: number, framesWritten: number): void
  reportError(error: unknown): void
  /** Called once when the link closes. No callbacks follow it. */
  onClosed(link: Link, end: LinkEnd): void
}

export interface LinkEnd {
  readonly reason: string
  /** True if the peer violated the protocol. */
  readonly fault: boolean
  /** True if some sent frames may not have arrived. */
  readonly lost: boolean
}

interface LinkSetup {
  readonly hello: Hello
  /** The address that this node dialed. Undefined for an incoming connection. */
  readonly dialed?: string
  readonly limits: TcpLimits
  readonly handler: LinkHandler
}

/** One connection to a peer. Each side sends a hello and then any number of frames. */
export class Link {
  readonly dialed: string | undefined
  /** The dialed address, or the remote IP address of an incoming connection. */
  readonly remote: string
  readonly socket: Socket
  readonly #localHello: Hello
  readonly #limits: TcpLimits
  readonly #handler: LinkHandler
  readonly #reader: LinkReader
  readonly #writer: LinkWriter
  #peer: Hello | undefined
  #end: LinkEnd | undefined
  #deadline: NodeJS.Timeout | undefined
  #idle: NodeJS.Timeout | undefined

  constructor(socket: Socket, { hello, dialed, limits, handler }: LinkSetup) {
    this.dialed = dialed
    this.remote = dialed ?? socket.remoteAddress ?? 'unknown'
    this.#localHello = hello
    this.#limits = limits
    this.#handler = handler
    this.socket = socket
    this.#writer = new LinkWriter(
      socket,
      limits.writeStallMs,
      () => this.abort('write_stalled', true),
      (bytes) => this.#countTraffic(0, bytes),
    )
    this.#reader = new LinkReader(socket, limits, {
      onBytes: (bytes) => this.#countTraffic(bytes, 0),
      onHello: (peer) => this.#receiveHello(peer),
      onFrame: (frame) => {
        if (this.#end?.lost !== true) this.#handler.onFrame(this, frame)
      },
      onFault: (reason) => this.abort(reason, true),
    })
    this.#deadline = setTimeout(() => this.abort('hello_timeout', true), limits.helloTimeoutMs)
    this.#open()
  }

  /** The peer's hello, or undefined if it has not arrived yet. */
  get peer(): Hello | undefined {
    return this.#peer
  }

  get isClosing(): boolean {
    return this.#end !== undefined
  }

  /** Identifies which node opened the link. Both endpoints compute the same value. */
  get origin(): LinkOrigin {
    return this.dialed === undefined && this.#peer ? this.#peer : this.#localHello
  }

  serve(queue: SendQueue): void {
    this.#writer.serve(queue)
    this.#startIdleTimer()
  }

  pump(): void {
    this.#writer.pump()
  }

  /**
   * Flushes the written frames and then closes gracefully. Incoming frames are still read unless `discardInput` is set.
   */
  finish(reason: string, { fault = false, discardInput = false } = {}): void {
    if (discardInput) this.#reader.stop()
    if (this.#end) return
    this.#end = { reason, fault, lost: false }
    this.#writer.stop()
    // Defer the call to `end`. Ending a TLS socket inside its data handler would discard the rest of the received data.
    setImmediate(() => {
      if (this.socket.writable) this.socket.end()
    })
    clearTimeout(this.#deadline)
    this.#deadline = setTimeout(() => this.socket.destroy(), LINGER_MS)
  }

  /** Closes immediately without flushing. */
  abort(reason: string, fault = false): void {
    if (this.#end?.lost !== true) this.#end = { reason, fault, lost: true }
    this.socket.destroy()
  }

  #open(): void {
    const socket = this.socket
    socket.setKeepAlive(true, TCP_KEEP_ALIVE_MS)
    socket.on('error', (error) => {
      this.#end ??= { reason: errorCode(error), fault: false, lost: true }
    })
    socket.on('data', (chunk: Buffer) => this.#runGuarded(() => this.#reader.receive(chunk)))
    socket.on('drain', () => this.#runGuarded(() => this.#writer.drained()))
    // Node.js ends the writable side of the socket automatically after this event.
    socket.on('end', () => this.#ended())
    const closed = () => this.#runGuarded(() => this.#closed())
    socket.on('close', closed)
    if (socket.destroyed) queueMicrotask(closed)
    else socket.write(encodeHello(this.#localHello))
  }

  /** Aborts the link if the handler throws, because the read position in the stream is then unknown. */
  #runGuarded(handler: () => void): void {
    runGuarded(this.#handler, handler, () => this.abort(INTERNAL_ERROR))
  }

  #receiveHello(peer: Hello): void {
    clearTimeout(this.#deadline)
    if (this.#end) return
    this.#peer = peer
    const rejection = this.#handler.onHello(this, peer)
    if (rejection === undefined) return
    // Close gracefully, so that the peer can read this node's hello and determine why it was rejected.
    this.finish(rejection, { fault: true, discardInput: true })
  }

  #countTraffic(read: number, written: number): void {
    this.#idle?.refresh()
    this.#handler.onTraffic(read, written, written > 0 ? 1 : 0)
  }

  #startIdleTimer(): void {
    if (!this.#localHello.dialable || this.#peer?.dialable === false) return
    this.#idle = setTimeout(() => this.finish('idle'), this.#limits.idleTimeoutMs)
  }

  #ended(): void {
    if (this.#peer) this.finish('ended_by_peer')
    else this.abort('closed_before_hello')
  }

  #closed(): void {
    for (const timer of [this.#deadline, this.#idle]) clearTimeout(timer)
    this.#reader.stop()
    this.#writer.close()
    this.#handler.onClosed(this, this.#end ?? { reason: 'closed', fault: false, lost: true })
  }
}

/** Identifies a link by the node that opened it and by that node's connection sequence number. */
type LinkOrigin = Pick<Hello, 'address' | 'instance' | 'sequence'>

/**
 * Picks which link to keep when two nodes have two links between them. Both nodes reach the same result without
 * coordinating. The link from the node with the lower address wins. If one node opened both links, the newer link wins.
 */
export function prefersNewLink(current: LinkOrigin, candidate: LinkOrigin): boolean {
  if (current.instance === candidate.instance) return candidate.sequence > current.sequence
  if (current.address !== candidate.address) return candidate.address < current.address
  return candidate.instance < current.instance
}

import type { Socket } from 'node:net'
import { runGuarded } from '../../base/runtime-port.ts'
import { encodeHello, type Hello } from './hello.ts'
import { LINGER_MS, TCP_KEEP_ALIVE_MS, type TcpLimits } from './limits.ts'
import { LinkReader, LinkWriter } from './link-streams.ts'
import type { SendQueue } from './send-queue.ts'
import { errorCode } from './socket-layer.ts'
import { INTERNAL_ERROR } from './transport.ts'

export interface LinkHandler {
  /** Returns why the peer is refused, or undefined. */
  onHello(link: Link, hello: Hello): string | undefined
  onFrame(link: Link, frame: Uint8Array): void
  onTraffic(read: number, written: number, framesWritten: number): void
  reportError(error: unknown): void
  /** The last call. */
  onClosed(link: Link, end: LinkEnd): void
}

export interface LinkEnd {
  readonly reason: string
  /** The peer violated the protocol. */
  readonly fault: boolean
  /** Sent frames may not have arrived. */
  readonly lost: boolean
}

interface LinkSetup {
  readonly hello: Hello
  /** The address that was dialled; undefined for an accepted connection. */
  readonly dialed?: string
  readonly limits: TcpLimits
  readonly handler: LinkHandler
}

/** One connection: a hello in each direction, then frames. */
export class Link {
  readonly dialed: string | undefined
  /** The dialled address, or the IP address of an accepted connection. */
  readonly remote: string
  readonly #localHello: Hello
  readonly #limits: TcpLimits
  readonly #handler: LinkHandler
  readonly #socket: Socket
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
    this.#socket = socket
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

  /** The hello of the peer, once received. */
  get peer(): Hello | undefined {
    return this.#peer
  }

  get isClosing(): boolean {
    return this.#end !== undefined
  }

  /** The same at both ends. */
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

  /** Closes after all written frames have been sent. Frames of the peer are still read unless `discardInput` is set. */
  finish(reason: string, { fault = false, discardInput = false } = {}): void {
    if (discardInput) this.#reader.stop()
    if (this.#end) return
    this.#end = { reason, fault, lost: false }
    this.#writer.stop()
    // A TLS socket that is ended while it emits received data loses the rest of that data.
    setImmediate(() => {
      if (this.#socket.writable) this.#socket.end()
    })
    clearTimeout(this.#deadline)
    this.#deadline = setTimeout(() => this.#socket.destroy(), LINGER_MS)
  }

  /** Closes at once. */
  abort(reason: string, fault = false): void {
    if (this.#end?.lost !== true) this.#end = { reason, fault, lost: true }
    this.#socket.destroy()
  }

  #open(): void {
    const socket = this.#socket
    socket.setKeepAlive(true, TCP_KEEP_ALIVE_MS)
    socket.on('error', (error) => {
      this.#end ??= { reason: errorCode(error), fault: false, lost: true }
    })
    socket.on('data', (chunk: Buffer) => this.#runGuarded(() => this.#reader.receive(chunk)))
    socket.on('drain', () => this.#runGuarded(() => this.#writer.drained()))
    // Node then ends the writable side by itself.
    socket.on('end', () => this.#ended())
    const closed = () => this.#runGuarded(() => this.#closed())
    socket.on('close', closed)
    if (socket.destroyed) queueMicrotask(closed)
    else socket.write(encodeHello(this.#localHello))
  }

  /** After an exception the position in the stream is unknown, so the link cannot be used any longer. */
  #runGuarded(handler: () => void): void {
    runGuarded(this.#handler, handler, () => this.abort(INTERNAL_ERROR))
  }

  #receiveHello(peer: Hello): void {
    clearTimeout(this.#deadline)
    if (this.#end) return
    this.#peer = peer
    const rejection = this.#handler.onHello(this, peer)
    if (rejection === undefined) return
    // A graceful end lets the peer read this node's hello and find the reason itself.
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

/** The dialler of a link and its connection number. */
type LinkOrigin = Pick<Hello, 'address' | 'instance' | 'sequence'>

/**
 * Two nodes that dial each other at the same time have two links. Both ends choose the same one without communication: the link
 * dialled by the node with the lower address, or the later one if one node dialled both.
 */
export function prefersNewLink(current: LinkOrigin, candidate: LinkOrigin): boolean {
  if (current.instance === candidate.instance) return candidate.sequence > current.sequence
  if (current.address !== candidate.address) return candidate.address < current.address
  return candidate.instance < current.instance
}

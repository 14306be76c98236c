import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import type { RandomStream } from '../../base/rng.ts'
import { runGuarded } from '../../base/runtime-port.ts'
import { MAX_FRAME_BYTES } from '../wire/limits.ts'
import { SUPPORTED_VERSIONS, type VersionRange } from '../wire/messages.ts'
import {
  AddressError,
  checkNetwork,
  formatAddress,
  needsResolving,
  networkMismatch,
  type NetworkType,
  parseAddress,
} from './addresses.ts'
import { type Admitted, Listener, type OtherProtocol } from './listener.ts'
import {
  checkedLookup,
  dial,
  discard,
  plainLayer,
  type SecretStatus,
  type SocketLayer,
} from './socket-layer.ts'
import { checkHello, type Hello } from './hello.ts'
import { DEFAULT_TCP_LIMITS, type TcpLimits } from './limits.ts'
import { Link, type LinkEnd, type LinkHandler, prefersNewLink } from './link.ts'
import { HandlerNotifier } from './handler-notifier.ts'
import type { Peer } from './peer.ts'
import { PeerTable } from './peer-table.ts'
import {
  type Address,
  INTERNAL_ERROR,
  type Priority,
  Traffic,
  type Transport,
  type TransportCounts,
  type TransportHandler,
} from './transport.ts'

export interface TcpOptions {
  readonly cluster: string
  /** The address to listen on. Port 0 picks a free port. If omitted, this node only makes outgoing connections. */
  readonly listen?: string
  /** The address at which other nodes reach this node, if it differs from `listen`. */
  readonly advertise?: string
  /** Set to false for a node behind NAT. Such a node keeps its outgoing links open so that peers can reuse them. */
  readonly dialable?: boolean
  readonly networkType?: NetworkType
  readonly layer?: SocketLayer
  readonly versions?: VersionRange
  readonly limits?: Partial<TcpLimits>
  /** A second protocol to serve on the same port. */
  readonly other?: OtherProtocol
  readonly random: RandomStream
}

/** An outgoing link that has not received the peer's hello yet. */
interface Attempt {
  readonly peer: Peer
  readonly fail: (reason: string) => void
}

const INSTANCE_BYTES = 12
/** The maximum number of addresses that are remembered as aliases of this node. */
const MAX_SELF_ADDRESSES = 64
const SECRET_CHECK_INTERVAL_MS = 1_000

/**
 * Sends frames over TCP, with optional TLS. Each pair of nodes shares one bidirectional connection, opened on demand.
 */
export class TcpTransport implements Transport {
  readonly #options: TcpOptions
  readonly #limits: TcpLimits
  readonly #layer: SocketLayer
  readonly #dialable: boolean
  readonly #instance = randomBytes(INSTANCE_BYTES).toString('hex')
  readonly #traffic = new Traffic()
  readonly #notices = new HandlerNotifier()
  readonly #peers: PeerTable
  readonly #links = new Set<Link>()
  readonly #attempts = new Map<Link, Attempt>()
  readonly #admitted = new Map<Link, Admitted>()
  readonly #selfAddresses = new Set<string>()
  #listener: Listener | undefined
  #secretCheck: NodeJS.Timeout | undefined
  #address = ''
  #sequence = 0
  #closing: Promise<void> | undefined
  #onChanged = () => {}

  constructor(options: TcpOptions) {
    this.#options = options
    this.#limits = { ...DEFAULT_TCP_LIMITS, ...options.limits }
    this.#layer = options.layer ?? plainLayer
    this.#dialable = options.dialable ?? options.listen !== undefined
    this.#peers = new PeerTable({
      limits: this.#limits,
      random: options.random,
      dialable: this.#dialable,
      dial: (peer) => this.#dial(peer),
      unreachable: (address, reason) => this.#notices.unreachable(address, reason),
      dropped: (count, reason) => this.#traffic.dropped.add(reason, count),
      changed: (peer) => {
        this.#peers.removeIfUnused(peer)
        this.#onChanged()
      },
    })
  }

  get address(): Address {
    return this.#address
  }

  get counts(): TransportCounts {
    let queuedFrames = 0
    for (const peer of this.#peers) queuedFrames += peer.queue.length
    return this.#traffic.snapshot({ links: this.#links.size, queuedFrames })
  }

  async listen(handler: TransportHandler): Promise<void> {
    const { listen, advertise, networkType } = this.#options
    const advertised = advertise ?? listen
    if (advertised === undefined)
      throw new AddressError('a node with no listen address must set an address to advertise')
    if (networkType) await checkNetwork(networkType, advertised)
    const port = listen === undefined ? undefined : await this.#accept(listen)
    const { host, port: advertisedPort } = parseAddress(advertised)
    this.#address = formatAddress({ host, port: advertisedPort === 0 ? (port ?? 0) : advertisedPort })
    this.#selfAddresses.add(this.#address)
    this.#notices.setHandler(handler)
    const { secretStatus } = this.#layer
    if (secretStatus) {
      const check = () => runGuarded(this.#notices, () => this.#checkSecrets(secretStatus))
      this.#secretCheck = setInterval(check, SECRET_CHECK_INTERVAL_MS).unref()
    }
  }

  send(address: Address, frame: Uint8Array, priority: Priority): void {
    if (this.#closing) return this.#traffic.dropped.add('closed')
    if (frame.length > MAX_FRAME_BYTES) return this.#traffic.dropped.add('too_large')
    const error = this.#checkTarget(address)
    const peer = error === undefined ? this.#peers.findOrAdd(address) : undefined
    if (peer) return peer.send(frame, priority)
    const reason = error ?? 'too_many_peers'
    this.#traffic.dropped.add(reason)
    this.#notices.unreachable(address, reason)
  }

  drop(address: Address, reason: string): void {
    const peer = this.#peers.find(address)
    if (!peer) return
    this.#peers.unalias(peer.address)
    peer.drop(reason)
  }

  close(deadlineMs: number): Promise<void> {
    this.#closing ??= this.#close(deadlineMs)
    return this.#closing
  }

  async #accept(listen: string): Promise<number> {
    this.#listener = new Listener(this.#layer, this.#limits, {
      onReady: (socket, admitted) => {
        if (this.#closing) socket.destroy()
        else this.#admitted.set(this.#open(socket), admitted)
      },
      onRejected: (reason, remoteIp) => this.#reportRejection(remoteIp, reason),
      reportError: (error) => this.#notices.reportError(error),
      other: this.#options.other,
    })
    return this.#listener.listen(parseAddress(listen))
  }

  #checkTarget(address: Address): string | undefined {
    if (this.#selfAddresses.has(address)) return 'own_address'
    try {
      const { host, port } = parseAddress(address)
      if (port === 0) return 'bad_address'
      const type = this.#options.networkType
      const isWrongNetwork = type && !needsResolving(host) && networkMismatch(type, host) !== undefined
      return isWrongNetwork ? 'wrong_network' : undefined
    } catch {
      return 'bad_address'
    }
  }

  #dial(peer: Peer): () => void {
    const type = this.#options.networkType
    let link: Link | undefined
    let settled = false
    const fail = (reason: string) => {
      if (!settled) peer.dialFailed(reason)
      settled = true
    }
    const target = {
      ...parseAddress(peer.address),
      ...(type && { lookup: checkedLookup((ip) => networkMismatch(type, ip)) }),
    }
    // Report the failure asynchronously, as `Peer` expects. The peer then retries with backoff.
    const failSoon = () => void setImmediate(fail, INTERNAL_ERROR)
    const open = (socket: Socket) => {
      link = this.#open(socket, peer.address)
      this.#attempts.set(link, { peer, fail })
    }
    const onReady = (socket: Socket) =>
      runGuarded(
        this.#notices,
        () => open(socket),
        () => {
          discard(socket)
          failSoon()
        },
      )
    let cancel: (() => void) | undefined
    const connect = () => {
      cancel = dial(this.#layer, target, this.#limits.connectTimeoutMs, { onFailed: fail, onReady })
    }
    runGuarded(this.#notices, connect, failSoon)
    return () => {
      settled = true
      cancel?.()
      link?.abort('dropped')
    }
  }

  #open(socket: Socket, dialed?: string): Link {
    const { oldest, newest } = this.#options.versions ?? SUPPORTED_VERSIONS
    const hello: Hello = {
      oldestVersion: oldest,
      newestVersion: newest,
      cluster: this.#options.cluster,
      address: this.#address,
      dialable: this.#dialable,
      instance: this.#instance,
      sequence: this.#sequence++,
    }
    const link = new Link(socket, {
      hello,
      ...(dialed !== undefined && { dialed }),
      limits: this.#limits,
      handler: this.#linkHandler,
    })
    this.#links.add(link)
    return link
  }

  readonly #linkHandler: LinkHandler = {
    onHello: (link, hello) => this.#receiveHello(link, hello),
    onFrame: (link, frame) => {
      if (!link.peer || this.#closing) return
      this.#traffic.frameIn()
      this.#notices.frame(link.peer.address, frame)
    },
    onTraffic: (read, written, frames) => this.#traffic.add(read, written, frames),
    reportError: (error) => this.#notices.reportError(error),
    onClosed: (link, end) => this.#closed(link, end),
  }

  #receiveHello(link: Link, hello: Hello): string | undefined {
    const { cluster, versions = SUPPORTED_VERSIONS, networkType } = this.#options
    const local = { cluster, versions, networkType, address: this.#address, instance: this.#instance }
    const rejection = checkHello(local, hello)
    if (
      rejection === 'own_address' &&
      link.dialed !== undefined &&
      this.#selfAddresses.size < MAX_SELF_ADDRESSES
    ) {
      this.#selfAddresses.add(link.dialed)
    }
    if (rejection !== undefined) return rejection
    const attempt = this.#attempts.get(link)
    const peer = attempt?.peer.address === hello.address ? attempt.peer : this.#peers.findOrAdd(hello.address)
    if (!peer) return 'too_many_peers'
    this.#admitted.get(link)?.identified()
    this.#attempts.delete(link)
    this.#chooseLink(peer, link, hello)
    if (attempt && attempt.peer !== peer) this.#mergePeers(attempt.peer, peer)
    return undefined
  }

  /** Chooses which of two links to the same peer to keep. The other link closes gracefully, so no frames are lost. */
  #chooseLink(peer: Peer, candidate: Link, hello: Hello): void {
    const current = peer.link
    const sameProcess = current?.peer?.instance === hello.instance
    if (current && sameProcess && !current.isClosing && !prefersNewLink(current.origin, candidate.origin)) {
      if (candidate.dialed === peer.address) peer.dialSettled()
      return candidate.finish('second_link')
    }
    peer.linkUp(candidate, hello.dialable)
    current?.finish('second_link')
  }

  #mergePeers(from: Peer, to: Peer): void {
    from.dialSettled()
    to.takeQueueFrom(from)
    this.#peers.alias(from.address, to.address)
  }

  #closed(link: Link, end: LinkEnd): void {
    this.#links.delete(link)
    this.#admitted.delete(link)
    if (end.fault) this.#reportRejection(link.peer?.address ?? link.remote, end.reason)
    else if (!link.peer && link.dialed === undefined) this.#traffic.rejected.add(end.reason)
    const attempt = this.#attempts.get(link)
    this.#attempts.delete(link)
    attempt?.fail(end.reason)
    const peer = link.peer && this.#peers.find(link.peer.address)
    if (peer?.link === link) {
      this.#peers.unalias(peer.address)
      peer.linkDown(link, end)
    }
    this.#onChanged()
  }

  /**
   * A peer authenticates only when it connects, and a busy link never closes. An intruder who has connected with a
   * leaked secret would therefore stay after that secret was renewed, so a link ends when its secret expires.
   *
   * Honest peers must not notice that. While the old secret is still accepted, the node that opened a link opens
   * another one with the new secret, and `#chooseLink` switches to it without losing a frame.
   */
  #checkSecrets(secretStatus: (socket: Socket) => SecretStatus): void {
    for (const link of this.#links) {
      const status = secretStatus(link.socket)
      if (status === 'expired') link.abort('secret_expired')
      if (status !== 'accepted' || link.dialed === undefined) continue
      const peer = link.peer && this.#peers.find(link.peer.address)
      if (peer?.link === link) peer.replaceLink()
    }
  }

  #reportRejection(address: string, reason: string): void {
    this.#traffic.rejected.add(reason)
    if (reason !== 'own_address') this.#notices.fault(address, reason)
  }

  async #close(deadlineMs: number): Promise<void> {
    const until = performance.now() + deadlineMs
    this.#notices.stop()
    clearInterval(this.#secretCheck)
    this.#listener?.close()
    await this.#wait(until, () => ![...this.#peers].some(({ isSending }) => isSending))
    for (const peer of this.#peers) peer.drop('closed')
    for (const link of this.#links) link.finish('closed')
    await this.#wait(until, () => this.#links.size === 0)
    for (const link of this.#links) link.abort('closed')
  }

  /** Resolves when `done` returns true or when `untilMs` is reached. */
  #wait(untilMs: number, done: () => boolean): Promise<void> {
    if (done()) return Promise.resolve()
    return new Promise((resolve) => {
      const finish = () => {
        clearTimeout(timer)
        this.#onChanged = () => {}
        resolve()
      }
      const timer = setTimeout(finish, Math.max(0, untilMs - performance.now()))
      this.#onChanged = () => {
        if (done()) finish()
      }
    })
  }
}

import { retryDelayMs, type Servers } from './servers.ts'

const TICK_MS = 1_000
/**
 * The client pings the server after this many ticks without a message. Counting ticks instead of elapsed time excludes
 * any time that the device spends asleep.
 */
const PING_AFTER_TICKS = 5
/** The client reconnects after this many ticks without a message. */
const RECONNECT_AFTER_TICKS = 10
const CONNECT_TIMEOUT_MS = 4_000
/** The minimum time between token renewals, including retries after a failed one. */
const MIN_RENEWAL_INTERVAL_MS = 5_000
/**
 * The probability, per tick, that a client on a fallback server tries to reconnect to the session's region. This
 * averages two attempts per minute.
 */
const RETURN_PROBABILITY = 1 / 30

/** The time the server takes to refill a player's rate limit budget. */
const RATE_LIMIT_PAUSE_MS = 2_000

/**
 * Close codes after which the client does not reconnect: the session has ended or does not exist, a message was
 * rejected, or a newer socket replaced this socket (4409). Reconnecting after 4409 would make a player's browser tabs
 * evict each other forever.
 */
const FINAL_CODES = [1000, 1009, 4400, 4403, 4404, 4409]
const RATE_LIMITED = 4429
const UNAUTHORIZED = 4401
/** The server is shutting down or full. */
const RESTART = 1012

const PING = { type: 'ping' }

interface ConnectionHooks {
  /** Returns the server URLs in order of preference. */
  urls(): readonly string[]
  /** Returns the path of the live feed, including the last session version that the client has seen. */
  path(): string
  opened(): void
  message(text: string): void
  dropped(): void
  /**
   * Called after several failed connection attempts. The cause is unknown, because browsers report an unreachable
   * server and a rejected handshake in the same way.
   */
  failing(): void
  /** Called when the connection has closed and will not reconnect. */
  ended(code: number): void
}

/**
 * A WebSocket that reconnects automatically. It retries the preferred server immediately, and then tries each
 * known server in turn.
 */
export class Connection {
  readonly #servers: Servers
  readonly #hooks: ConnectionHooks
  readonly #ticker = setInterval(() => this.#tick(), TICK_MS)
  #socket: WebSocket | undefined
  /** A socket that is still connecting. It replaces the current socket when its first message arrives. */
  #pendingSocket: WebSocket | undefined
  /** The timeout of the current connection attempt, or the delay before the next one. */
  #timer: ReturnType<typeof setTimeout> | undefined
  #attempt = 0
  /**
   * True once the connection has stayed open until the next tick. If an unstable connection drops, the client backs off
   * before reconnecting.
   */
  #isStable = false
  #idleTicks = 0
  #renewTokenAtMs = Infinity
  #wasTokenRejected = false

  constructor(servers: Servers, hooks: ConnectionHooks) {
    this.#servers = servers
    this.#hooks = hooks
    globalThis.addEventListener?.('online', this.#checkConnection)
    globalThis.document?.addEventListener('visibilitychange', this.#checkConnection)
    this.#openSocket()
  }

  /** Returns false without sending if there is no connection. */
  send(message: object): boolean {
    this.#socket?.send(JSON.stringify(message))
    return this.#socket !== undefined
  }

  /** Switches to another server. The current socket stays open until the new one is ready. */
  moveTo(url: string): void {
    // `WebSocket.url` is normalized, so normalize this URL before comparing them.
    const { href } = new URL(`${socketUrl(url)}/game/`)
    if (!this.#pendingSocket && !this.#socket?.url.startsWith(href)) this.#openSocket(url)
  }

  close(): void {
    clearInterval(this.#ticker)
    clearTimeout(this.#timer)
    globalThis.removeEventListener?.('online', this.#checkConnection)
    globalThis.document?.removeEventListener('visibilitychange', this.#checkConnection)
    const sockets = [this.#socket, this.#pendingSocket]
    this.#socket = this.#pendingSocket = undefined
    for (const socket of sockets) socket?.close()
  }

  #openSocket(to?: string): void {
    const urls = this.#hooks.urls()
    const url = to ?? urls[this.#attempt % urls.length] ?? ''
    const socket = createSocket(socketUrl(url) + this.#hooks.path())
    if (!socket) return this.#reopenAfter(retryDelayMs(this.#attempt++))
    this.#pendingSocket = socket
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#handleClose(socket), CONNECT_TIMEOUT_MS)
    socket.addEventListener('open', () => {
      this.#sendToken(socket).then(
        () => socket.send(JSON.stringify(PING)),
        () => this.#handleClose(socket),
      )
    })
    socket.addEventListener('message', ({ data }) => {
      if (socket === this.#pendingSocket) this.#replaceSocket(socket)
      if (socket !== this.#socket) return
      this.#idleTicks = 0
      this.#hooks.message(data)
    })
    socket.addEventListener('close', ({ code }) => this.#handleClose(socket, code))
  }

  #replaceSocket(socket: WebSocket): void {
    clearTimeout(this.#timer)
    const previous = this.#socket
    this.#socket = socket
    this.#pendingSocket = undefined
    this.#isStable = false
    this.#wasTokenRejected = false
    previous?.close()
    this.#hooks.opened()
  }

  /**
   * Handles a closed or failed socket. Sockets that the client has already replaced or closed are ignored.
   */
  #handleClose(socket: WebSocket, code?: number): void {
    const wasOpen = socket === this.#socket
    if (wasOpen) this.#socket = undefined
    else if (socket === this.#pendingSocket) this.#pendingSocket = undefined
    else return
    socket.close()
    // Stop on a final close code, or on the second token rejection in a row. The first rejection is retried with a
    // fresh token.
    if (FINAL_CODES.includes(code ?? 0) || (code === UNAUTHORIZED && this.#wasTokenRejected)) {
      this.close()
      return this.#hooks.ended(code ?? 0)
    }
    this.#wasTokenRejected = code === UNAUTHORIZED
    const wasStable = wasOpen && this.#isStable
    // If the server timed out or is shutting down, skip the preferred server and try the next URL first.
    if (wasStable) this.#attempt = code === undefined || code === RESTART ? 1 : 0
    if (wasOpen) this.#hooks.dropped()
    if (this.#socket || this.#pendingSocket) return
    const backoffMs = wasStable ? 0 : retryDelayMs(this.#attempt++)
    this.#reopenAfter(backoffMs + (code === RATE_LIMITED ? RATE_LIMIT_PAUSE_MS : 0))
    if (!wasOpen && this.#attempt % 8 === 4) this.#hooks.failing()
  }

  #reopenAfter(ms: number): void {
    clearTimeout(this.#timer)
    if (!this.#socket) this.#timer = setTimeout(() => this.#openSocket(), ms)
  }

  /**
   * Runs when the device comes online or the page's visibility changes. Pings the server, or reconnects
   * immediately.
   */
  readonly #checkConnection = () => {
    this.#attempt = 0
    this.#idleTicks = Math.max(this.#idleTicks, PING_AFTER_TICKS)
    if (this.#socket) this.send(PING)
    else if (!this.#pendingSocket) this.#openSocket()
  }

  #tick(): void {
    if (!this.#socket) return
    this.#isStable = true
    this.#idleTicks += 1
    if (this.#idleTicks > RECONNECT_AFTER_TICKS) return this.#handleClose(this.#socket)
    if (this.#idleTicks > PING_AFTER_TICKS) this.send(PING)
    if (Date.now() > this.#renewTokenAtMs) this.#sendToken(this.#socket).catch(() => {})
    if (Math.random() < RETURN_PROBABILITY) this.moveTo(this.#hooks.urls()[0] ?? '')
  }

  async #sendToken(socket: WebSocket): Promise<void> {
    const earliestRenewalMs = Date.now() + MIN_RENEWAL_INTERVAL_MS
    this.#renewTokenAtMs = earliestRenewalMs
    const token = await this.#servers.token()
    this.#renewTokenAtMs = Math.max(earliestRenewalMs, tokenExpiryMs(token))
    if (token !== undefined) socket.send(JSON.stringify({ type: 'token', token }))
  }
}

/** Returns undefined if the runtime forbids the URL, as browsers do with `ws:` on an HTTPS page. */
function createSocket(url: string): WebSocket | undefined {
  try {
    return new WebSocket(url)
  } catch {
    return undefined
  }
}

function socketUrl(url: string): string {
  return url.replace(/^http/, 'ws')
}

/**
 * Returns the token's expiration time, or Infinity if it is unknown. The client can wait until then to renew the token,
 * because the server accepts expired tokens for one more minute.
 */
function tokenExpiryMs(token = ''): number {
  try {
    const [, claims = ''] = token.split('.')
    return JSON.parse(atob(claims.replaceAll('-', '+').replaceAll('_', '/'))).exp * 1000 || Infinity
  } catch {
    return Infinity
  }
}

import { pauseMs, type Servers } from './servers.ts'

const TICK_MS = 1_000
/** Ticks without a message after which the server is asked for one. Ticks and not time: a device that slept heard nothing. */
const ASK_AFTER_TICKS = 5
/** Ticks without a message after which the connection counts as broken. */
const BROKEN_AFTER_TICKS = 10
const OPENS_WITHIN_MS = 4_000
/** How long a token is kept at least. Also the time until the next try if there was no new one. */
const TOKEN_INTERVAL_MS = 5_000
/** At each tick. A client that had to leave the session's region tries to return about twice in a minute. */
const RETURN_CHANCE = 1 / 30

/** The server refills a player's whole budget in this time. */
const RATE_LIMIT_PAUSE_MS = 2_000

/**
 * The client does not reconnect after these close codes: the session is over or unknown, a message was rejected, or a newer
 * socket replaced this one (4409). Reconnecting after 4409 would make the player's tabs evict each other forever.
 */
const FINAL_CODES = [1000, 1009, 4400, 4403, 4404, 4409]
const RATE_LIMITED = 4429
const UNAUTHORIZED = 4401
/** The server stops. */
const RESTART = 1012

const PING = { type: 'ping' }

interface Events {
  /** The servers, best first. */
  urls(): readonly string[]
  /** The path of the feed, with what is known. */
  path(): string
  opened(): void
  message(text: string): void
  dropped(): void
  /** No server was reached several times, or they refuse the handshake. Browsers do not tell which. */
  failing(): void
  /** There will be no other connection. */
  ended(code: number): void
}

/** A WebSocket that comes back: to the same server at once, then to each known one in turn. */
export class Connection {
  readonly #servers: Servers
  readonly #events: Events
  readonly #ticks = setInterval(() => this.#tick(), TICK_MS)
  #socket: WebSocket | undefined
  /** Being opened, perhaps beside the present one, which it replaces with its first message. */
  #next: WebSocket | undefined
  /** Ends the attempt that is under way, or begins the next one. */
  #timer: ReturnType<typeof setTimeout> | undefined
  #attempt = 0
  /** The connection has lasted until a tick. One that breaks earlier is not replaced without a pause. */
  #isSteady = false
  #silentTicks = 0
  #renewsTokenAtMs = Infinity
  #isRejected = false

  constructor(servers: Servers, events: Events) {
    this.#servers = servers
    this.#events = events
    globalThis.addEventListener?.('online', this.#wake)
    globalThis.document?.addEventListener('visibilitychange', this.#wake)
    this.#open()
  }

  /** Returns false, and does nothing, if there is no connection. */
  send(message: object): boolean {
    this.#socket?.send(JSON.stringify(message))
    return this.#socket !== undefined
  }

  /** Goes on at another server, without a break. */
  moveTo(url: string): void {
    // Sockets have their address in its normal form.
    const { href } = new URL(`${socketUrl(url)}/game/`)
    if (!this.#next && !this.#socket?.url.startsWith(href)) this.#open(url)
  }

  close(): void {
    clearInterval(this.#ticks)
    clearTimeout(this.#timer)
    globalThis.removeEventListener?.('online', this.#wake)
    globalThis.document?.removeEventListener('visibilitychange', this.#wake)
    const sockets = [this.#socket, this.#next]
    this.#socket = this.#next = undefined
    for (const socket of sockets) socket?.close()
  }

  #open(to?: string): void {
    const urls = this.#events.urls()
    const url = to ?? urls[this.#attempt % urls.length] ?? ''
    const socket = createSocket(socketUrl(url) + this.#events.path())
    if (!socket) return this.#reopenAfter(pauseMs(this.#attempt++))
    this.#next = socket
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#lost(socket), OPENS_WITHIN_MS)
    socket.addEventListener('open', () => {
      this.#sendToken(socket).then(
        () => socket.send(JSON.stringify(PING)),
        () => this.#lost(socket),
      )
    })
    socket.addEventListener('message', ({ data }) => {
      if (socket === this.#next) this.#replaceSocket(socket)
      if (socket !== this.#socket) return
      this.#silentTicks = 0
      this.#events.message(data)
    })
    socket.addEventListener('close', ({ code }) => this.#lost(socket, code))
  }

  #replaceSocket(socket: WebSocket): void {
    clearTimeout(this.#timer)
    const before = this.#socket
    this.#socket = socket
    this.#next = undefined
    this.#isSteady = false
    this.#isRejected = false
    before?.close()
    this.#events.opened()
  }

  /** Sockets that were replaced or closed here are no longer known, and change nothing. */
  #lost(socket: WebSocket, code?: number): void {
    const wasOpen = socket === this.#socket
    if (wasOpen) this.#socket = undefined
    else if (socket === this.#next) this.#next = undefined
    else return
    socket.close()
    // A new token is tried once.
    if (FINAL_CODES.includes(code ?? 0) || (code === UNAUTHORIZED && this.#isRejected)) {
      this.close()
      return this.#events.ended(code ?? 0)
    }
    this.#isRejected = code === UNAUTHORIZED
    const wasSteady = wasOpen && this.#isSteady
    // A server that is silent or stops is not asked first.
    if (wasSteady) this.#attempt = code === undefined || code === RESTART ? 1 : 0
    if (wasOpen) this.#events.dropped()
    if (this.#socket || this.#next) return
    const backoffMs = wasSteady ? 0 : pauseMs(this.#attempt++)
    this.#reopenAfter(backoffMs + (code === RATE_LIMITED ? RATE_LIMIT_PAUSE_MS : 0))
    if (!wasOpen && this.#attempt % 8 === 4) this.#events.failing()
  }

  #reopenAfter(ms: number): void {
    clearTimeout(this.#timer)
    if (!this.#socket) this.#timer = setTimeout(() => this.#open(), ms)
  }

  /** The network or the page is back. A connection that is still there has to prove it. */
  readonly #wake = () => {
    this.#attempt = 0
    this.#silentTicks = Math.max(this.#silentTicks, ASK_AFTER_TICKS)
    if (this.#socket) this.send(PING)
    else if (!this.#next) this.#open()
  }

  #tick(): void {
    if (!this.#socket) return
    this.#isSteady = true
    this.#silentTicks += 1
    if (this.#silentTicks > BROKEN_AFTER_TICKS) return this.#lost(this.#socket)
    if (this.#silentTicks > ASK_AFTER_TICKS) this.send(PING)
    if (Date.now() > this.#renewsTokenAtMs) this.#sendToken(this.#socket).catch(() => {})
    if (Math.random() < RETURN_CHANCE) this.moveTo(this.#events.urls()[0] ?? '')
  }

  async #sendToken(socket: WebSocket): Promise<void> {
    const againMs = Date.now() + TOKEN_INTERVAL_MS
    this.#renewsTokenAtMs = againMs
    const token = await this.#servers.token()
    this.#renewsTokenAtMs = Math.max(againMs, endOf(token))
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

/** The server accepts a token for another minute. */
function endOf(token = ''): number {
  try {
    const [, claims = ''] = token.split('.')
    return JSON.parse(atob(claims.replaceAll('-', '+').replaceAll('_', '/'))).exp * 1000 || Infinity
  } catch {
    return Infinity
  }
}

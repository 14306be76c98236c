// Node's own `fetch` shares one connection pool among all players, which hides most of the connections that separate
// devices open. It also needs more CPU time than the server does.
import { AsyncLocalStorage } from 'node:async_hooks'
import http from 'node:http'
import https from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSecureContext } from 'node:tls'
import { WebSocket } from 'ws'

/** The start of the message with which a server delivers a player's match to a new socket. */
const MATCH_MESSAGE = '{"type":"ticket"'
/** Caddy signs its own certificate. The default, post-quantum key exchange would nearly double the generator's cost. */
const TLS = { secureContext: createSecureContext({ ecdhCurve: 'X25519' }), rejectUnauthorized: false }
const ABORTED = new DOMException('This operation was aborted', 'AbortError')

/** Connections to these ports fail without a system call, because one core cannot make that many attempts. */
export const closedPorts = new Set<number>()

const currentDevice = new AsyncLocalStorage<Device>()

const NO_TRAFFIC = {
  /** TCP connections, including those of WebSockets. */
  connections: 0,
  webSockets: 0,
  httpMoves: 0,
  otherRequests: 0,
  socketMoves: 0,
  pings: 0,
  otherMessages: 0,
}

/** What a device has opened and sent. */
export type Traffic = typeof NO_TRAFFIC

/** One player's network: an address, a connection pool and TLS sessions. */
export class Device {
  traffic: Traffic = { ...NO_TRAFFIC }
  /** How often a socket has delivered the player's match from another server than the previous socket. */
  serverChanges = 0
  readonly #http: typeof http | typeof https
  readonly #pool: http.Agent
  /** A WebSocket never takes a connection from the pool, as in a browser. */
  readonly #socketAgent: http.Agent
  #feed: { readonly socket: WebSocket; readonly sinceMs: number } | undefined

  /** Devices with the same number share an address. */
  constructor(number: number, hasTls = false) {
    const localAddress = `127.1.${number >> 8}.${number & 0xff}`
    this.#http = hasTls ? https : http
    this.#pool = this.#createAgent({ localAddress, keepAlive: true })
    this.#socketAgent = this.#createAgent({ localAddress })
  }

  /** When the open socket delivered the player's match, or Infinity if there is no such socket. */
  get inMatchSinceMs(): number {
    return this.#feed?.socket.readyState === WebSocket.OPEN ? this.#feed.sinceMs : Infinity
  }

  /** Everything that `work` starts uses this device, including its timers and callbacks. */
  run<T>(work: () => T): T {
    return currentDevice.run(this, work)
  }

  resetTraffic(): void {
    this.traffic = { ...NO_TRAFFIC }
    this.serverChanges = 0
  }

  closeIdleConnections(): void {
    for (const socket of Object.values(this.#pool.freeSockets).flat()) socket?.destroy()
  }

  /** Implements the part of `fetch` that the client uses. */
  async fetch(url: string, { body, ...init }: http.RequestOptions & { body?: string }) {
    if (isClosed(url)) {
      await sleep(1)
      throw new TypeError('fetch failed')
    }
    this.traffic[url.endsWith('/moves') ? 'httpMoves' : 'otherRequests'] += 1
    return new Promise((resolve, reject) => {
      const request = this.#http.request(url, { ...init, agent: this.#pool }, (response) => {
        const { statusCode: status = 0 } = response
        const headers = { get: (name: string) => response.headers[name] ?? null }
        let text = ''
        response.setEncoding('utf8').on('data', (chunk) => (text += chunk))
        response.on('close', () => {
          if (response.complete) resolve({ ok: status < 300, status, headers, text: async () => text })
          else reject(new TypeError('terminated'))
        })
      })
      request.on('error', reject).end(body)
    })
  }

  openSocket(url: string): WebSocket | RefusedSocket {
    if (isClosed(url)) return new RefusedSocket()

    const socket = new WebSocket(url, {
      agent: this.#socketAgent,
      perMessageDeflate: false,
      // A mask of zeros saves the generator a copy of each message.
      generateMask: (mask) => void mask.fill(0),
    })
    this.#countTraffic(socket)

    const detectMatch = (message: Buffer) => {
      if (!message.toString().startsWith(MATCH_MESSAGE)) return
      if (this.#feed && portOf(this.#feed.socket.url) !== portOf(url)) this.serverChanges += 1
      this.#feed = { socket, sinceMs: performance.now() }
      socket.off('message', detectMatch)
    }
    return socket.on('message', detectMatch).on('error', () => {})
  }

  #countTraffic(socket: WebSocket): void {
    this.traffic.webSockets += 1
    const send = socket.send.bind(socket)
    socket.send = (message: string) => {
      this.traffic[kindOf(message)] += 1
      send(message)
    }
  }

  #createAgent(options: http.AgentOptions): http.Agent {
    const agent: http.Agent = new this.#http.Agent({ ...TLS, ...options })
    const connect = agent.createConnection.bind(agent)
    agent.createConnection = (...args) => {
      this.traffic.connections += 1
      return connect(...args)
    }
    return agent
  }
}

class RefusedSocket extends EventTarget {
  constructor() {
    super()
    setTimeout(() => {
      this.dispatchEvent(new Event('error'))
      this.dispatchEvent(Object.assign(new Event('close'), { code: 1006 }))
    })
  }

  send(): void {}

  close(): void {}
}

function isClosed(url: string): boolean {
  return closedPorts.has(portOf(url))
}

function portOf(url: string): number {
  return Number(/:(\d+)/.exec(url)?.[1])
}

function kindOf(message: string): keyof Traffic {
  if (message.startsWith('{"type":"move"')) return 'socketMoves'
  return message.startsWith('{"type":"ping"') ? 'pings' : 'otherMessages'
}

/** The client aborts a controller after every request, and creating the default reason is costly. */
class CheapAbortController extends AbortController {
  override abort(reason: unknown = ABORTED): void {
    super.abort(reason)
  }
}

/** Routes this process's `fetch` and `WebSocket` through the device that is running. */
export function installDevices(): void {
  const nativeFetch = fetch
  Object.assign(globalThis, {
    AbortController: CheapAbortController,
    fetch: (url: string, init = {}) => currentDevice.getStore()?.fetch(url, init) ?? nativeFetch(url, init),
    WebSocket: function (url: string) {
      return currentDevice.getStore()?.openSocket(url)
    },
  })
  // The client creates an error for every failed attempt.
  Error.stackTraceLimit = 0
}

import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../ports.ts'
import { SocketQueue } from './socket-queue.ts'
import {
  CLOSE_FRAME,
  editMessages,
  type Message,
  type MessageEdit,
  readMessages,
  TEXT_FRAME,
  textFrame,
} from './websocket-frames.ts'

const BAD_GATEWAY = 'HTTP/1.1 502 Bad Gateway\r\nConnection: close\r\nContent-Length: 0\r\n\r\n'
const REQUEST_LINE = /^[A-Z]+ (\/\S*) HTTP\/1\.1\r\n/
const MATCH_MESSAGE_TYPE = /(?<=\{"type":")(?:ticket|match|state)(?=")/g
/** This keeps a short pause of the machine from looking like silence. */
const REPEAT_INTERVAL_MS = 250
const UPDATE_ID = /"update_id":"([^"]+)"/
const PACKET_BYTES = 1_448
/** Ethernet, IP and TCP. */
const PACKET_HEADER_BYTES = 66

/** An HTTP request or a WebSocket handshake. */
export interface ProxiedRequest {
  /** The offset of the server's port from the first port. */
  readonly server: number
  /** Includes the query. */
  readonly path: string
  /** The value of `performance.now()` when the request arrived. */
  readonly atMs: number
}

/** One copy of a move. */
export interface ProxiedMove {
  readonly transport: 'socket' | 'http'
  readonly server: number
  readonly updateId: unknown
  readonly atMs: number
}

interface JsonResponse {
  readonly status: number
  readonly body: Message
  /** Adds a `Retry-After` header to an edited response. */
  readonly retryAfterSeconds?: number
}

/** `path` is that of the request. */
type ResponseEdit = (response: JsonResponse & { readonly path: string }) => JsonResponse

interface LostResponse {
  readonly method: string
  readonly pathEnd: string
  readonly meanwhile: () => unknown
}

const isHandshake = ({ path }: ProxiedRequest) => /\/live(\?|$)/.test(path)

/**
 * A fault-injecting proxy for consecutive local ports. It rewrites the URLs that servers advertise, so that clients
 * keep using the proxy. All ports have five digits, so rewriting never changes a message's length.
 */
export class FaultyProxy {
  readonly #port: number
  readonly #target: number
  readonly #servers: Server[] = []
  readonly #sockets = new Set<Socket>()
  /** The connections that carry WebSockets. */
  readonly #feeds = new Set<Socket>()
  /** The clients' ends of those connections. */
  readonly #feedClients = new Set<Socket>()
  readonly #log: ProxiedRequest[] = []
  /** The delay of each server. */
  readonly #delaysMs: number[] = []
  #socketLifetimeMs: number | undefined
  #nextLoss: LostResponse | undefined
  #nextHangingPath: string | undefined
  #queue: SocketQueue | undefined
  #cutsNextFrame = false
  #edit: MessageEdit | undefined
  #responseEdit: ResponseEdit | undefined
  /** When the last packet to a client will have been sent. */
  #downlinkIdleAtMs = 0
  /** How many connections were made. */
  count = 0
  /** How many `ping` messages the servers have responded to. */
  pongs = 0
  /** The types of the `ticket`, `match` and `state` messages that the servers have sent, in order. */
  readonly matchMessages: string[] = []
  /** The moves that the servers have received, in order. */
  readonly moves: ProxiedMove[] = []
  /** While true, new connections get a 502, as they do from a load balancer whose servers are down. */
  isBadGateway = false
  /** A new connection carries no data for this many round trips of the delay. TCP and TLS together take two. */
  handshakeRoundTrips = 0
  /** The bandwidth from the servers to the clients, in kbit/s. All connections share it. */
  downlinkKbps: number | undefined

  private constructor(port: number, target: number) {
    this.#port = port
    this.#target = target
  }

  static async open(target: number, count: number): Promise<FaultyProxy> {
    const lines = new FaultyProxy(await freePorts(count), target)
    for (let index = 0; index < count; index++) {
      const server = createServer((client) => lines.#join(client, index))
      lines.#servers.push(server.listen(lines.#port + index, '127.0.0.1'))
      await once(server, 'listening')
    }
    return lines
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}`
  }

  /** Closes all connections. */
  drop(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Silently stops all traffic on the existing WebSockets. New WebSockets still work. */
  silence(): void {
    for (const socket of this.#feeds) stopForwarding(socket)
  }

  /** The next request or handshake whose path includes `path` gets no response, and its connection stays open. */
  hangNext(path: string): void {
    this.#nextHangingPath = path
  }

  /** Keeps new WebSockets waiting, as a busy server would, until `admitSockets` is called. */
  queueSockets(): void {
    this.#queue ??= new SocketQueue()
  }

  admitSockets(): void {
    this.#queue?.admitAll()
    this.#queue = undefined
  }

  /** Closes the existing WebSockets as a server would. */
  closeSockets(code: number): void {
    const frame = Buffer.from([CLOSE_FRAME, 2, code >> 8, code & 0xff])
    for (const socket of this.#feedClients) socket.end(frame)
  }

  /** Sends a message on the existing WebSockets as a server would. */
  sendMessage(message: Message): void {
    for (const socket of this.#feedClients) socket.write(textFrame(message))
  }

  /** Keeps sending a message on the existing WebSockets, and resolves after `durationMs`. */
  async repeatMessage(message: Message, durationMs: number): Promise<void> {
    const endMs = performance.now() + durationMs
    while (performance.now() < endMs) {
      this.sendMessage(message)
      await sleep(REPEAT_INTERVAL_MS)
    }
  }

  /** Closes the connection halfway through the next message from a server. */
  cutNextFrame(): void {
    this.#cutsNextFrame = true
  }

  /** Delays the data in each direction, for one server or for all of them. */
  delay(ms: number, server?: number): void {
    for (const index of server === undefined ? this.#servers.keys() : [server]) this.#delaysMs[index] = ms
  }

  /** Closes each WebSocket this long after its next message from the server. Undefined ends the fault. */
  closeSocketsAfter(ms: number | undefined): void {
    this.#socketLifetimeMs = ms
  }

  /**
   * The server handles the next request whose path ends in `pathEnd`, and that has `method` if one is given. Then
   * `meanwhile` runs, and the response is lost.
   */
  loseResponse(pathEnd: string, meanwhile: () => unknown = () => {}, method = ''): void {
    this.#nextLoss = { method, pathEnd, meanwhile }
  }

  /** Replaces or drops the servers' WebSocket messages. Undefined ends the fault. */
  editMessages(edit: MessageEdit | undefined): void {
    this.#edit = edit
  }

  /** Replaces the servers' JSON responses. Undefined ends the fault. */
  editResponses(edit: ResponseEdit | undefined): void {
    this.#responseEdit = edit
  }

  /** Returns the WebSocket handshakes since a time from `performance.now()`. */
  sockets(sinceMs = 0): ProxiedRequest[] {
    return this.#log.filter((request) => request.atMs >= sinceMs && isHandshake(request))
  }

  /** Returns the other HTTP requests since a time from `performance.now()`. */
  requests(sinceMs = 0): ProxiedRequest[] {
    return this.#log.filter((request) => request.atMs >= sinceMs && !isHandshake(request))
  }

  close(): void {
    this.admitSockets()
    this.drop()
    for (const server of this.#servers) server.close()
  }

  #join(client: Socket, index: number): void {
    this.count += 1
    if (this.isBadGateway) return this.#reject(client, index)
    const server = connect({ port: this.#target + index, host: '127.0.0.1', noDelay: true })
    let lastRequest: ProxiedRequest | undefined
    client.setNoDelay().on('data', (data: Buffer) => {
      const request = this.#record(data, index)
      lastRequest = request ?? lastRequest
      if (lastRequest) this.#recordMoves(data, lastRequest)
      if (!request) return
      if (this.#takeHang(request)) return stopForwarding(server)
      if (isHandshake(request)) {
        this.#feeds.add(client).add(server)
        this.#feedClients.add(client)
      }
      const loss = this.#nextLoss
      if (loss && request.path.endsWith(loss.pathEnd) && data.toString('latin1').startsWith(loss.method))
        this.#lose(client, server, loss)
    })
    this.#forward(client, server, index, (data) => void server.write(data))
    const change = (data: Buffer) => {
      const isFeed = this.#feeds.has(server)
      if (!isFeed && lastRequest && this.#responseEdit)
        return this.#rewritePorts(editResponse(data, lastRequest.path, this.#responseEdit))

      const edit = isFeed && this.#edit
      const edited = this.#rewritePorts(edit ? editMessages(data, edit) : data)
      return this.#queue && lastRequest ? this.#queue.filter(client, lastRequest.path, edited) : edited
    }
    this.#forward(server, client, index, (data) => this.#download(client, change(data)))
  }

  /** Writes one packet at a time, so that the connections take turns. */
  async #download(client: Socket, data: Buffer): Promise<void> {
    const kbps = this.downlinkKbps
    if (kbps === undefined) return void client.write(data)

    let readyAtMs = performance.now()
    for (let start = 0; start < data.length && client.writable; start += PACKET_BYTES) {
      const packet = data.subarray(start, start + PACKET_BYTES)
      const durationMs = (8 * (packet.length + PACKET_HEADER_BYTES)) / kbps
      // Late timers must not add up to a lower bandwidth.
      readyAtMs = this.#downlinkIdleAtMs = Math.max(this.#downlinkIdleAtMs, readyAtMs) + durationMs
      await sleep(Math.max(0, readyAtMs - performance.now()))
      client.write(packet)
    }
  }

  #reject(client: Socket, index: number): void {
    this.#sockets.add(client)
    client.on('error', () => {})
    client.once('data', (data: Buffer) => {
      const request = this.#record(data, index)
      if (!request || !this.#takeHang(request)) client.end(BAD_GATEWAY)
    })
  }

  #takeHang({ path }: ProxiedRequest): boolean {
    const hangs = this.#nextHangingPath !== undefined && path.includes(this.#nextHangingPath)
    if (hangs) this.#nextHangingPath = undefined
    return hangs
  }

  /** Logs and returns the request, if the data is the start of one. */
  #record(data: Buffer, index: number): ProxiedRequest | undefined {
    const [, path] = REQUEST_LINE.exec(data.toString('latin1')) ?? []
    if (path === undefined) return undefined
    const request = { server: index, path, atMs: performance.now() }
    this.#log.push(request)
    return request
  }

  /** `request` is the last one on the data's connection. Its body can arrive after its headers. */
  #recordMoves(data: Buffer, request: ProxiedRequest): void {
    const record = (transport: ProxiedMove['transport'], updateId: unknown) =>
      this.moves.push({ transport, server: request.server, updateId, atMs: performance.now() })

    if (isHandshake(request)) {
      for (const { type, update_id } of readMessages(data)) if (type === 'move') record('socket', update_id)
    } else if (request.path.endsWith('/moves')) {
      const [, updateId] = UPDATE_ID.exec(data.toString()) ?? []
      if (updateId) record('http', updateId)
    }
  }

  #lose(client: Socket, server: Socket, { meanwhile }: LostResponse): void {
    this.#nextLoss = undefined
    // Some HTTP libraries resend a request on their own unless a part of the response has arrived.
    const cut = () => client.end('HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{')
    server.removeAllListeners('data').once('data', () => void Promise.try(meanwhile).then(cut, cut))
  }

  #forward(from: Socket, to: Socket, index: number, write: (data: Buffer) => void | Promise<void>): void {
    this.#sockets.add(from)
    const handshakeMs = this.handshakeRoundTrips * 2 * (this.#delaysMs[index] ?? 0)
    let before = handshakeMs > 0 ? sleep(handshakeMs, undefined, { ref: false }) : Promise.resolve()
    from.on('data', (data: Buffer) => {
      const isMessage = data[0] === TEXT_FRAME
      if (isMessage && data.includes('{"type":"pong"}')) this.pongs += 1
      if (isMessage) this.matchMessages.push(...(data.toString('latin1').match(MATCH_MESSAGE_TYPE) ?? []))
      if (isMessage && this.#socketLifetimeMs !== undefined)
        setTimeout(() => from.destroy(), this.#socketLifetimeMs).unref()
      const cuts = this.#cutsNextFrame && isMessage
      if (cuts) this.#cutsNextFrame = false
      const delayMs = this.#delaysMs[index] ?? 0
      const delay = delayMs > 0 && sleep(delayMs, true, { ref: false })
      before = before.then(async () => {
        await delay
        if (cuts) to.end(data.subarray(0, data.length / 2))
        else await write(data)
      })
    })
    // A `close` event follows every error.
    from.on('error', () => {})
    from.on('close', () => {
      this.#sockets.delete(from)
      void before.then(() => to.destroySoon())
    })
  }

  #rewritePorts(data: Buffer): Buffer {
    const text = data.toString('latin1')
    const changed = this.#servers.reduce(
      (known, _server, index) => known.replaceAll(`:${this.#target + index}`, `:${this.#port + index}`),
      text,
    )
    return Buffer.from(changed, 'latin1')
  }
}

function stopForwarding(from: Socket): void {
  from.removeAllListeners('data').removeAllListeners('close').resume()
}

/** A response that spans two chunks passes unchanged. */
function editResponse(data: Buffer, path: string, edit: ResponseEdit): Buffer {
  const [, status, headers = '', text = ''] =
    /^HTTP\/1\.1 (\d+) [^\r]*(.*?)\r\n\r\n(\{.*\})$/s.exec(data.toString()) ?? []
  if (!status) return data

  const edited = edit({ path, status: Number(status), body: JSON.parse(text) })
  const body = JSON.stringify(edited.body)
  const newHeaders = headers.replace(/(?<=content-length: )\d+/i, String(Buffer.byteLength(body)))
  const retryAfter = edited.retryAfterSeconds ? `\r\nRetry-After: ${edited.retryAfterSeconds}` : ''
  return Buffer.from(`HTTP/1.1 ${edited.status} Edited${retryAfter}${newHeaders}\r\n\r\n${body}`)
}

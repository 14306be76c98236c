// Minimal HTTP and WebSocket clients. A complete client needs more CPU time per message than the fastest server does,
// so it would saturate first. All data is handled as Latin-1 strings, in which a character is a byte.
import { connect, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

const HOST = '127.0.0.1'
/** Finding a free port gets slow when one address has many connections. */
const LOCAL_ADDRESSES = 50
const END_OF_HEADERS = '\r\n\r\n'
const CALL_ATTEMPTS = 5
const RETRY_MS = 500

const OPCODE = { text: 1, ping: 9, pong: 10 }
const FINAL_FRAME = 0x80
const MASKED = 0x80
/** In place of a length, this value means that the length is in the next two bytes. */
const LONG_LENGTH = 126
/** A client must mask its frames, but this mask leaves them unchanged. */
const ZERO_MASK = '\0\0\0\0'

/** Like the real client in a match, a socket pings on the third tick without a message. */
export const PING_TICK_MS = 500
const PING_AFTER_TICKS = 3

const readBuffer = Buffer.allocUnsafe(65_536)

/** All connections to one server. */
export class Wire implements Disposable {
  readonly host: string
  readonly webSockets: RawWebSocket[] = []
  bytesReceived = 0
  readonly #port: number
  readonly #sockets = new Set<Socket>()
  readonly #errors = new Map<string, number>()

  constructor(port: number) {
    this.#port = port
    this.host = `${HOST}:${port}`
  }

  connect(onData: (data: string) => void): Socket {
    const callback = (length: number) => {
      this.bytesReceived += length
      onData(readBuffer.toString('latin1', 0, length))
      return true
    }
    const socket = connect({
      host: HOST,
      port: this.#port,
      localAddress: `127.0.1.${1 + (this.#sockets.size % LOCAL_ADDRESSES)}`,
      noDelay: true,
      onread: { buffer: readBuffer, callback },
    })

    this.#sockets.add(socket)
    socket.on('error', (error: NodeJS.ErrnoException) => this.countError(error.code ?? error.message))
    socket.on('close', () => this.#sockets.delete(socket))
    return socket
  }

  countError(description: string): void {
    this.#errors.set(description, (this.#errors.get(description) ?? 0) + 1)
  }

  /** Describes the errors since the previous call. */
  takeErrors(): string[] {
    const errors = [...this.#errors].map(([description, count]) => `${description} (${count} times)`)
    this.#errors.clear()
    return errors
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy()
  }
}

export interface HttpResponse {
  /** Zero if the connection closed before the response arrived. */
  readonly status: number
  readonly body: string
}

/** A keep-alive connection for one request at a time. It reconnects when needed. */
export class RawHttpClient {
  readonly #wire: Wire
  readonly #headers: string
  #socket: Socket | undefined
  #input = ''
  #resolve: ((response: HttpResponse) => void) | undefined

  constructor(wire: Wire, token: string) {
    this.#wire = wire
    this.#headers = `host: ${wire.host}\r\nauthorization: Bearer ${token}\r\ncontent-type: application/json`
  }

  request(method: string, path: string, body: object): Promise<HttpResponse> {
    const json = JSON.stringify(body)
    const head = `${method} ${path} HTTP/1.1\r\n${this.#headers}\r\ncontent-length: ${json.length}`

    this.#socket ??= this.#connect()
    this.#socket.write(head + END_OF_HEADERS + json, 'latin1')
    return new Promise((resolve) => (this.#resolve = resolve))
  }

  /** Returns the parsed body, and throws unless the request succeeds. */
  async call<Body>(method: string, path: string, body: object): Promise<Body> {
    let response = await this.request(method, path, body)
    for (let attempt = 1; response.status === 503 && attempt < CALL_ATTEMPTS; attempt++) {
      this.#wire.countError('a request was retried after status 503')
      await sleep(attempt * RETRY_MS * (1 + Math.random()))
      response = await this.request(method, path, body)
    }
    if (!isSuccess(response)) throw new Error(`${method} ${path} failed: ${response.status} ${response.body}`)
    return JSON.parse(response.body)
  }

  close(): void {
    this.#socket?.destroy()
  }

  #connect(): Socket {
    return this.#wire
      .connect((data) => this.#read(data))
      .on('close', () => {
        this.#socket = undefined
        this.#finish({ status: 0, body: '' })
      })
  }

  #read(data: string): void {
    const input = (this.#input += data)
    const headersEnd = input.indexOf(END_OF_HEADERS)
    if (headersEnd < 0) return

    const body = input.slice(headersEnd + END_OF_HEADERS.length)
    const contentLength = Number(/content-length: (\d+)/i.exec(input)?.[1] ?? 0)
    if (body.length >= contentLength) this.#finish({ status: numberAfter(input, 'HTTP/1.1 ') ?? 0, body })
  }

  #finish(response: HttpResponse): void {
    this.#input = ''
    this.#resolve?.(response)
  }
}

export function isSuccess({ status }: HttpResponse): boolean {
  return status >= 200 && status < 300
}

/** Supports unfragmented text messages of under 64 KiB. */
export class RawWebSocket {
  onMessage: (message: string) => void = () => {}
  readonly #socket: Socket
  readonly #handshake = Promise.withResolvers<void>()
  #isOpen = false
  #isCloseExpected = false
  #input = ''
  #silentTicks = 0

  constructor(wire: Wire, path: string) {
    this.#socket = wire.connect((data) => this.#read(data))
    this.#socket.on('close', () => {
      wire.webSockets.splice(wire.webSockets.indexOf(this), 1)
      if (!this.#isCloseExpected) wire.countError('a WebSocket closed')
      this.#handshake.reject(new Error(`the WebSocket handshake failed: ${this.#input}`))
    })
    wire.webSockets.push(this)

    const request = [
      `GET ${path} HTTP/1.1`,
      `host: ${wire.host}`,
      'connection: Upgrade',
      'upgrade: websocket',
      'sec-websocket-version: 13',
      'sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==',
    ]
    this.#socket.write(request.join('\r\n') + END_OF_HEADERS)
  }

  /** Rejects if the server declines the upgrade. */
  get opened(): Promise<void> {
    return this.#handshake.promise
  }

  send(payload: string, opcode = OPCODE.text): void {
    const { length } = payload
    const header =
      length < LONG_LENGTH
        ? String.fromCharCode(FINAL_FRAME | opcode, MASKED | length)
        : String.fromCharCode(FINAL_FRAME | opcode, MASKED | LONG_LENGTH, length >> 8, length & 0xff)
    this.#socket.write(header + ZERO_MASK + payload, 'latin1')
  }

  close(): void {
    this.#isCloseExpected = true
    this.#socket.destroy()
  }

  /** Keeps all sockets from sending their first ping on the same tick. */
  staggerPing(): void {
    this.#silentTicks = Math.floor(Math.random() * PING_AFTER_TICKS)
  }

  /** Call this every `PING_TICK_MS`. */
  pingIfSilent(): void {
    if (++this.#silentTicks === PING_AFTER_TICKS) this.send('{"type":"ping"}')
  }

  #read(data: string): void {
    this.#input += data
    this.#silentTicks = 0
    if (!this.#isOpen) this.#readHandshake()
    if (this.#isOpen) this.#readFrames()
  }

  #readHandshake(): void {
    const headersEnd = this.#input.indexOf(END_OF_HEADERS)
    if (headersEnd < 0) return
    if (!this.#input.startsWith('HTTP/1.1 101')) return void this.#socket.destroy()

    this.#input = this.#input.slice(headersEnd + END_OF_HEADERS.length)
    this.#handshake.resolve()
    this.#isOpen = true
  }

  #readFrames(): void {
    while (this.#input.length >= 2) {
      const input = this.#input
      const isLong = input.charCodeAt(1) === LONG_LENGTH
      const start = isLong ? 4 : 2
      const length = isLong ? (input.charCodeAt(2) << 8) | input.charCodeAt(3) : input.charCodeAt(1)
      if (input.length < start + length) return

      const opcode = input.charCodeAt(0) & 0x0f
      const payload = input.slice(start, start + length)
      this.#input = input.slice(start + length)
      if (opcode === OPCODE.text) this.onMessage(payload)
      else if (opcode === OPCODE.ping) this.send(payload, OPCODE.pong)
    }
  }
}

/** Reads one number from a message, which is far cheaper than parsing the message. */
export function numberAfter(message: string, prefix: string): number | undefined {
  const index = message.indexOf(prefix)
  return index < 0 ? undefined : Number.parseInt(message.slice(index + prefix.length), 10)
}

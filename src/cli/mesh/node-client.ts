import { type ClientRequest, type IncomingMessage, request } from 'node:http'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { parseAddress } from '../../mesh/transport/addresses.ts'
import { HelloReader } from '../../mesh/transport/hello.ts'
import { dial, discard, type SocketLayer } from '../../mesh/transport/socket-layer.ts'
import { SHELL_COMMAND, printable } from '../terminal.ts'

const CONNECT_TIMEOUT_MS = 3_000
/** More than any node answers with. */
const MAX_RESPONSE_LENGTH = 64 * 1_048_576

export interface MeshCall {
  readonly method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly body?: unknown
}

/** Talks to the HTTP interface of a node. Its errors say why the node could not be reached or refused. */
export class MeshClient {
  readonly #address: string
  readonly #layer: SocketLayer
  readonly #timeoutMs: number

  constructor(address: string, layer: SocketLayer, timeoutMs: number) {
    this.#address = address
    this.#layer = layer
    this.#timeoutMs = timeoutMs
  }

  /** Returns the value of the answer, if it has one. */
  async call(call: MeshCall): Promise<unknown> {
    const response = await this.#send(call)
    const text = await readBody(response)
    if (!isSuccess(response)) throw this.#rejection(response, text)
    return tryParseJson(text)
  }

  /** Calls `onLine` for each line until `signal` aborts or the node ends the stream. Returns whether the node ended it. */
  async stream(path: string, onLine: (value: unknown) => void, signal: AbortSignal): Promise<boolean> {
    const response = await this.#send({ method: 'GET', path }, signal)
    if (!isSuccess(response)) throw this.#rejection(response, await readBody(response))
    try {
      for await (const line of createInterface({ input: response }))
        if (line !== '') onLine(tryParseJson(line))
      return !signal.aborted
    } catch {
      return !signal.aborted
    }
  }

  #rejection({ statusCode }: IncomingMessage, text: string): Error {
    const problem = tryParseJson(text)
    const type = problemField(problem, 'type')
    const detail = problemField(problem, 'detail')
    if (type?.startsWith(OTHER_SERVERS_PROBLEMS)) return new Error(`${this.#address}: ${OTHER_SERVER}`)
    if (detail !== undefined) return new Error(`${this.#address}: ${printable(detail)}`)
    return new Error(`${this.#address}: ${NO_NODE} (it answered with status ${statusCode})`)
  }

  async #send({ method, path, body }: MeshCall, signal?: AbortSignal): Promise<IncomingMessage> {
    const socket = await this.#connect()
    const text = body === undefined ? undefined : JSON.stringify(body)
    const sent = request({
      method,
      path,
      host: parseAddress(this.#address).host,
      headers: { host: this.#address, ...(text !== undefined && { 'content-type': 'application/json' }) },
      createConnection: () => socket,
      ...(signal ? { signal } : { timeout: this.#timeoutMs }),
    })
    sent.end(text)
    return this.#response(sent, socket)
  }

  #response(sent: ClientRequest, socket: Socket): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const fail = (reason: string) => reject(new Error(`${this.#address}: ${reason}`))
      sent.once('response', resolve)
      sent.once('timeout', () => {
        fail('did not answer in time')
        sent.destroy()
      })
      sent.once('error', (error) => {
        const explain = (received: unknown) =>
          fail(isHello(received) ? noControlApiMessage(this.#address) : CONNECTION_CLOSED_HINT)
        // Since 22.24, Node discards a connection whose peer speaks first, before it sends the request or reads anything.
        if (socket.bytesWritten === 0 && error.name !== 'AbortError')
          this.#readGreeting().then(explain, reject)
        else explain('rawPacket' in error && error.rawPacket)
      })
    })
  }

  /** What the peer sends on a new connection without being asked, if anything. */
  async #readGreeting(): Promise<unknown> {
    const socket = await this.#connect()
    const greeting = await new Promise((resolve) => {
      socket.setTimeout(CONNECT_TIMEOUT_MS)
      for (const event of ['data', 'timeout', 'error', 'close']) socket.once(event, resolve)
    })
    discard(socket)
    return greeting
  }

  #connect(): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const onFailed = (reason: string) =>
        reject(
          new Error(
            `${this.#address}: ${CONNECT_ERROR_MESSAGES[reason] ?? `could not be reached (${reason})`}`,
          ),
        )
      dial(this.#layer, parseAddress(this.#address), CONNECT_TIMEOUT_MS, { onReady: resolve, onFailed })
    })
  }
}

/** The types of problems of game servers and gossipers. A node of the mesh has others. */
const OTHER_SERVERS_PROBLEMS = 'urn:gamemesh:problem:'
const OTHER_SERVER =
  'this is another Gamemesh server, such as those of "npm start", not a node of the mesh; name a node ' +
  `with --addr HOST:PORT ("${SHELL_COMMAND} node --help" says how to start one)`
const NO_NODE = 'this is no node of the mesh; name one with --addr HOST:PORT'
const CONNECTION_CLOSED_HINT =
  'hung up: it is just starting or leaving, is no node of the mesh, or wants the secret or the certificates of its ' +
  'cluster (--secret-file, --tls-…)'

function noControlApiMessage(address: string): string {
  return (
    'this is a node of the mesh inside another program, and takes no commands; start a node beside it that does, and ask ' +
    `that one: ${SHELL_COMMAND} node -name=NAME -nodeAddr=HOST:PORT -routes=${address}`
  )
}

/** A node without control routes answers every connection with the hello of the mesh, which is no HTTP. */
function isHello(received: unknown): boolean {
  return received instanceof Uint8Array && new HelloReader().push(received).kind === 'hello'
}

const CONNECT_ERROR_MESSAGES: Readonly<Record<string, string>> = {
  connect_timeout: 'could not be reached (no answer)',
  ECONNREFUSED: 'nothing listens there; is the node running, and is this its address?',
  wrong_secret: 'knows another cluster secret',
  wrong_cluster: 'belongs to another cluster (--cluster)',
  foreign_certificate: 'does not take this certificate, or shows one of another authority',
  tls_failed:
    'breaks off the handshake: it may be of another cluster (--cluster), or want --secret-file instead of --tls-…',
  not_tls: 'does not speak TLS: it has neither secret nor certificates, so leave them out',
}

async function readBody(response: IncomingMessage): Promise<string> {
  let text = ''
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    text += chunk
    if (text.length > MAX_RESPONSE_LENGTH) throw new Error('the answer does not end')
  }
  return text
}

/** What a node answers is JSON, JSON lines or nothing. */
function isSuccess({ statusCode = 0, headers }: IncomingMessage): boolean {
  return statusCode === 204 || (statusCode < 300 && /json/.test(headers['content-type'] ?? ''))
}

function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

function problemField(problem: unknown, name: 'type' | 'detail'): string | undefined {
  if (typeof problem !== 'object' || problem === null) return undefined
  const value = (problem as Partial<Record<typeof name, unknown>>)[name]
  return typeof value === 'string' ? value : undefined
}

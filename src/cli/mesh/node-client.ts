import { type ClientRequest, type IncomingMessage, request } from 'node:http'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { isObject, tryParseJson } from '../../base/exact-json.ts'
import { parseAddress } from '../../mesh/transport/addresses.ts'
import { HelloReader } from '../../mesh/transport/hello.ts'
import { dial, discard, type SocketLayer } from '../../mesh/transport/socket-layer.ts'
import { SHELL_COMMAND, printable, shellQuote } from '../terminal.ts'

const CONNECT_TIMEOUT_MS = 3_000
/** The response size limit, which is larger than any legitimate response from a node. */
const MAX_RESPONSE_LENGTH = 64 * 1_048_576

export interface MeshCall {
  readonly method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly body?: unknown
}

/** A client for a node's HTTP control API. Its errors explain why the connection failed or the request was rejected. */
export class MeshClient {
  readonly #address: string
  readonly #layer: SocketLayer
  readonly #timeoutMs: number

  constructor(address: string, layer: SocketLayer, timeoutMs: number) {
    this.#address = address
    this.#layer = layer
    this.#timeoutMs = timeoutMs
  }

  /** Returns the parsed response body, or undefined if the body is empty. */
  async call(call: MeshCall): Promise<unknown> {
    const response = await this.#send(call)
    const text = await readBody(response)
    if (!isSuccess(response)) throw this.#rejection(response, text)
    return tryParseJson(text)
  }

  /**
   * Calls `onLine` for each line until `signal` aborts or the node closes the stream. Returns true if the node closed
   * the stream.
   */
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
    const { type, detail } = isObject(problem) ? problem : {}
    if (typeof type === 'string' && type.startsWith(OTHER_SERVERS_PROBLEMS))
      return new Error(`${this.#address}: ${OTHER_SERVER}`)
    if (typeof detail === 'string') return new Error(`${this.#address}: ${printable(detail)}`)
    return new Error(`${this.#address}: ${NO_NODE} (HTTP status ${statusCode})`)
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
        fail('the request timed out')
        sent.destroy()
      })
      sent.once('error', (error) => {
        const explain = (received: unknown) =>
          fail(isHello(received) ? noControlApiMessage(this.#address) : CONNECTION_CLOSED_HINT)
        // Node.js closes a connection if the peer sends data before the request is written.
        // Reconnect to read that data.
        if (socket.bytesWritten === 0 && error.name !== 'AbortError')
          this.#readGreeting().then(explain, reject)
        else explain('rawPacket' in error && error.rawPacket)
      })
    })
  }

  /** Opens a new connection and returns any data that the peer sends without being asked. */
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
          new Error(`${this.#address}: ${CONNECT_ERROR_MESSAGES[reason] ?? `cannot connect (${reason})`}`),
        )
      dial(this.#layer, parseAddress(this.#address), CONNECT_TIMEOUT_MS, { onReady: resolve, onFailed })
    })
  }
}

/** Backend servers and gossipers use this prefix for their problem types. Mesh nodes do not. */
const OTHER_SERVERS_PROBLEMS = 'urn:gamemesh:problem:'
const OTHER_SERVER =
  'this is a Gamemesh game server or gossiper, not a mesh node; specify a node ' +
  `with --addr HOST:PORT, or see "${SHELL_COMMAND} node --help" to start one`
const NO_NODE = 'this is not a mesh node; specify a node with --addr HOST:PORT'
const CONNECTION_CLOSED_HINT =
  'the server closed the connection; it may be starting or leaving, may not be a mesh node, or may require a secret or ' +
  'certificates (--secret-file, --tls-*)'

function noControlApiMessage(address: string): string {
  return (
    'this mesh node is embedded in another program and has no control API; start a standalone node in the same mesh, and send ' +
    `your commands there: ${SHELL_COMMAND} node -name=NAME -nodeAddr=HOST:PORT ${shellQuote(`-routes=${address}`)}`
  )
}

/** Detects the mesh handshake. A node without a control API sends the handshake instead of an HTTP response. */
function isHello(received: unknown): boolean {
  return received instanceof Uint8Array && new HelloReader().push(received).kind === 'hello'
}

const CONNECT_ERROR_MESSAGES: Readonly<Record<string, string>> = {
  connect_timeout: 'the connection timed out',
  ECONNREFUSED: 'connection refused; check that the node is running at this address',
  wrong_secret: 'the node uses a different cluster secret; check --secret-file',
  wrong_cluster: 'the node belongs to a different cluster; check --cluster',
  foreign_certificate: 'the node rejected your certificate, or its certificate is signed by a different CA',
  tls_failed:
    'the TLS handshake failed; the node may belong to a different cluster (--cluster), or require --secret-file instead of certificates',
  not_tls: 'the node does not use TLS; remove --secret-file and the --tls-* flags',
}

async function readBody(response: IncomingMessage): Promise<string> {
  let text = ''
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    text += chunk
    if (text.length > MAX_RESPONSE_LENGTH) throw new Error('the response exceeds the size limit')
  }
  return text
}

/** A successful response from a node is JSON, JSON Lines or empty. */
function isSuccess({ statusCode = 0, headers }: IncomingMessage): boolean {
  return statusCode === 204 || (statusCode < 300 && /json/.test(headers['content-type'] ?? ''))
}

import type { RequestContext } from '../../base/request-context.ts'
import type { Caller } from './callers.ts'

/** Lower-case names. A header that came several times is one comma-separated text. */
export type RequestHeaders = Readonly<Record<string, string | readonly string[] | undefined>>

/** A request as a transport hands it over: an HTTP server in production, the virtual network in the simulator. */
export interface RawRequest {
  readonly method: string
  /** Path and query, still percent-encoded. */
  readonly target: string
  readonly headers: RequestHeaders
  /** Called at most once; rejects with a `RequestRejectedError`. */
  readBody(): Promise<Uint8Array>
  /** Calls back when the client gives up before the answer. */
  onClientGone?(gone: () => void): void
  /** What the transport itself found wrong with the request. */
  readonly fault?: Error | undefined
  /** Absent in the simulator. */
  readonly connection?: ClientConnection
  /** The client asks for a WebSocket on this connection. */
  readonly isUpgrade?: boolean
  /** An earlier request of the same connection is not answered yet. */
  readonly isPipelined?: boolean
  /** Known for a request of a batch: its sender is identified once for all. */
  readonly caller?: Caller | undefined
}

/** What a socket of Node says about the client. */
export interface ClientConnection {
  readonly remoteAddress?: string | undefined
  readonly localAddress?: string | undefined
  /** False once either side has ended the connection. */
  readonly writable?: boolean
  /** True on connections with TLS. */
  readonly encrypted?: boolean
  /** The client has shown a certificate that the server's authority has signed. */
  readonly authorized?: boolean
  /** Stops reading from the client until `resume`. */
  pause?(): unknown
  resume?(): unknown
  isPaused?(): boolean
}

/** What a transport sends back. */
export interface RawResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | Uint8Array
  readonly stream?: WriteStream
  readonly accept?: AcceptSocket
}

/** Takes over the connection as a WebSocket, after the handshake. */
export type AcceptSocket = (socket: ClientSocket) => SocketListener

/** The server's end of a WebSocket. */
export interface ClientSocket {
  /** Bytes that the client has not taken yet. */
  readonly unsentBytes: number
  send(text: string): void
  close(code: number, reason: string): void
  /** Cuts the connection without a word. */
  terminate(): void
  ping(): void
}

/** What the client does. */
export interface SocketListener {
  /** Returns a promise if the work continues, so that a rejection closes this socket and not the process. */
  message(text: string): void | Promise<void>
  /** The answer to a ping. */
  answered(): void
  closed(): void
}

/** Writes a body of unknown length to the client, after the headers. */
export type WriteStream = (client: StreamClient) => void

/** The part of Node's response that a stream uses. */
export interface StreamClient {
  /** Bytes that the client has not taken yet. */
  readonly writableLength: number
  readonly destroyed: boolean
  write(text: string): unknown
  end(): unknown
  destroy(): unknown
  once(event: 'close', listener: () => void): unknown
}

/** `{id}` in a route's path gives the parameter `id`. */
export type PathParams = Readonly<Record<string, string>>

/** A key that came several times is an array: schemas that expect one text then refuse it. */
export type Query = Readonly<Record<string, string | readonly string[]>>

/** A request as a route sees it. */
export interface HttpRequest {
  readonly method: string
  readonly params: PathParams
  readonly query: Query
  readonly headers: RequestHeaders
  /** What the route's `takes` names; otherwise undefined. */
  readonly body: unknown
  readonly context: RequestContext
  readonly caller: Caller
  /** Another server forwarded the request: its `gamemesh-` headers count. */
  readonly isForwarded: boolean
  /** For routes that read the body or check the connection themselves. */
  readonly raw: RawRequest
}

/** A route's answer. Texts and bytes go out unchanged; any other body as JSON. */
export interface HttpResponse {
  readonly status: number
  readonly body?: unknown
  readonly contentType?: string
  readonly headers?: Readonly<Record<string, string>>
  /** Takes the place of `body`. */
  readonly stream?: WriteStream
  /** With status 101: the connection becomes a WebSocket. */
  readonly accept?: AcceptSocket
}

/** The header's text; `undefined` when it did not come. */
export function headerText(headers: RequestHeaders, name: string): string | undefined {
  const value = headers[name]
  return typeof value === 'string' ? value : value?.join(', ')
}

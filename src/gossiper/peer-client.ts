import { Agent, type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http'
import { Agent as TlsAgent, request as httpsRequest } from 'node:https'
import type { TlsIdentity } from '../platform/http/listen.ts'

/** The size limit for a gossip body. The full state of `MAX_PLAYERS` players fits if their IDs are short. */
export const MAX_GOSSIP_BYTES = 16 * 1024 * 1024
/**
 * Without `--delta`, updates cannot grow the state beyond this size. It is below `MAX_GOSSIP_BYTES`, because several
 * nodes can accept updates before they hear of each other's, and the merged state must still fit in one exchange.
 */
export const MAX_FULL_STATE_BYTES = 15 * 1024 * 1024

export interface PeerResponse {
  readonly status: number
  readonly contentType: string
  readonly header: (name: string) => string | undefined
  readonly body: Buffer
}

export type PeerFailure = 'unreachable' | 'timeout' | 'broken' | 'too_large' | 'tls'

export class PeerError extends Error {
  override readonly name = 'PeerError'
  readonly reason: PeerFailure

  constructor(reason: PeerFailure, message: string) {
    super(message)
    this.reason = reason
  }
}

export type PeerPort = Pick<PeerClient, 'post'>

export interface PeerClientOptions {
  readonly tls?: TlsIdentity | undefined
  readonly token?: string | undefined
}

const IDLE_SOCKETS_PER_PEER = 2
const KEEP_ALIVE_OPTIONS = { keepAlive: true, maxFreeSockets: IDLE_SOCKETS_PER_PEER }
const UNREACHABLE_CODES = new Set([
  'ECONNREFUSED',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'ETIMEDOUT',
])
/** These error codes mean that a request reused a keep-alive connection that the peer had already closed. */
const STALE_CONNECTION_CODES = new Set(['ECONNRESET', 'EPIPE'])

/** Sends gossip requests to peers over keep-alive connections. */
export class PeerClient {
  #agent: InstanceType<typeof Agent>
  readonly #isTls: boolean
  readonly #headers: Readonly<Record<string, string>>

  constructor({ tls, token }: PeerClientOptions = {}) {
    this.#isTls = tls !== undefined
    this.#agent = tls ? tlsAgent(tls) : new Agent(KEEP_ALIVE_OPTIONS)
    this.#headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
  }

  /** Rejects with a `PeerError` if the request fails or takes longer than `deadlineMs`. */
  async post(
    peer: string,
    body: Uint8Array,
    headers: Readonly<Record<string, string>>,
    deadlineMs: number,
  ): Promise<PeerResponse> {
    const endsAtMs = performance.now() + deadlineMs
    try {
      return await this.#post(peer, body, headers, deadlineMs)
    } catch (error) {
      // Safe to retry: merging is idempotent.
      if (!(error instanceof StaleConnectionError)) throw error
      return this.#post(peer, body, headers, Math.max(1, endsAtMs - performance.now()))
    }
  }

  /** Switches to a new certificate. In-flight requests are aborted and, where possible, retried on new connections. */
  renew(tls: TlsIdentity): void {
    const before = this.#agent
    this.#agent = tlsAgent(tls)
    before.destroy()
  }

  close(): void {
    this.#agent.destroy()
  }

  #post(
    peer: string,
    body: Uint8Array,
    headers: Readonly<Record<string, string>>,
    deadlineMs: number,
  ): Promise<PeerResponse> {
    return new Promise((resolve, reject) => {
      const send = this.#isTls ? httpsRequest : httpRequest
      // The address may have come from a peer, so it is untrusted input.
      const url = URL.parse(`${this.#isTls ? 'https' : 'http'}://${peer}/gossip`)
      if (!url || peer.includes('@'))
        return reject(new PeerError('unreachable', 'the address is not host:port'))
      const request = send(url, {
        method: 'POST',
        agent: this.#agent,
        headers: { ...this.#headers, ...headers, 'content-length': Buffer.byteLength(body) },
      })
      const timer = setTimeout(
        () => request.destroy(new PeerError('timeout', `no response within ${Math.round(deadlineMs)} ms`)),
        deadlineMs,
      )
      request.on('error', (error) => reject(toPeerError(error, request)))
      request.on('close', () => clearTimeout(timer))
      // Without this listener, an upgrade response makes Node.js close the connection without emitting a response or an
      // error.
      request.on('upgrade', (_response, socket) => {
        socket.destroy()
        reject(new PeerError('broken', 'the peer switched protocols'))
      })
      request.on('response', (response) => {
        collect(response).then(
          (bytes) => resolve(toPeerResponse(response, bytes)),
          (error: unknown) => {
            request.destroy()
            reject(error instanceof PeerError ? error : new PeerError('broken', 'the response was truncated'))
          },
        )
      })
      request.end(body)
    })
  }
}

/**
 * Creates the HTTPS agent. With a cluster CA, hostnames are not verified, because peer addresses change. With the
 * system CAs, hostnames are verified. Skipping that check would accept any publicly trusted certificate.
 */
function tlsAgent(tls: TlsIdentity): TlsAgent {
  const base = { ...KEEP_ALIVE_OPTIONS, ...tls, minVersion: 'TLSv1.3' } as const
  return new TlsAgent(tls.ca === undefined ? base : { ...base, checkServerIdentity: () => undefined })
}

class StaleConnectionError extends PeerError {}

function toPeerError(error: NodeJS.ErrnoException, request: ClientRequest): PeerError {
  if (error instanceof PeerError) return error
  const { code = '' } = error
  if (request.reusedSocket && STALE_CONNECTION_CODES.has(code))
    return new StaleConnectionError('broken', code)
  if (UNREACHABLE_CODES.has(code)) return new PeerError('unreachable', code)
  const isTls = /^(ERR_TLS|ERR_SSL|CERT|UNABLE_TO|DEPTH_ZERO|SELF_SIGNED)/.test(code)
  return new PeerError(isTls ? 'tls' : 'broken', code || error.message)
}

async function collect(response: IncomingMessage): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of response) {
    if (!(chunk instanceof Uint8Array)) continue
    size += chunk.length
    if (size > MAX_GOSSIP_BYTES)
      throw new PeerError('too_large', `the response is larger than ${MAX_GOSSIP_BYTES} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

function toPeerResponse({ statusCode, headers }: IncomingMessage, body: Buffer): PeerResponse {
  const contentType = (headers['content-type'] ?? '').split(';', 1)[0]?.trim() ?? ''
  return {
    status: statusCode ?? 0,
    contentType,
    header: (name) => {
      const value = headers[name]
      return typeof value === 'string' ? value : undefined
    },
    body,
  }
}

import type { Socket } from 'node:net'
import { type ConnectionOptions, createServer, type Server, type TlsOptions, type TLSSocket } from 'node:tls'
import { errorCode, type DialTarget, discard, type Rejection, type SocketLayer } from './socket-layer.ts'

interface TlsDeps {
  readonly serverOptions: () => TlsOptions
  /** Looks up the pre-shared key for a client's identity. */
  readonly findKey?: (socket: TLSSocket, identity: string) => Buffer | undefined
  /** Opens a connection with these options and this node's credentials. */
  readonly connect: (options: ConnectionOptions) => TLSSocket
  /** Checks the peer after the handshake. */
  readonly check: (socket: TLSSocket) => Rejection | undefined
  /**
   * Returns the rejection reason that was recorded during a failed handshake. This reason is more specific than the TLS
   * error.
   */
  readonly recordedRejection?: (socket: TLSSocket) => Rejection | undefined
  /** Receives the TLS server, so that the caller can replace its certificates later. */
  readonly onServer?: (server: Server) => void
}

export const TLS_VERSION = { minVersion: 'TLSv1.3' } as const

/** The logic shared by TLS-PSK and mutual TLS. */
export function tlsLayer(deps: TlsDeps): SocketLayer {
  return {
    serve({ handshakeTimeoutMs: handshakeTimeout, onReady, onRejected, guard }) {
      const { findKey } = deps
      const pskCallback = (socket: TLSSocket, identity: string) => {
        let psk: Buffer | undefined
        guard(socket, () => void (psk = findKey?.(socket, identity)))
        return psk ?? null
      }
      const server = createServer({
        ...deps.serverOptions(),
        ...(findKey && { pskCallback }),
        ...TLS_VERSION,
        handshakeTimeout,
      })
      const secured = (socket: TLSSocket) => {
        const rejection = deps.check(socket)
        if (!rejection) return onReady(socket)
        onRejected(rejection, socket.remoteAddress ?? '')
        discard(socket)
      }
      server.on('secureConnection', (socket) => guard(socket, () => secured(socket)))
      // Node.js does not close the socket after a failed handshake.
      server.on('tlsClientError', (error, socket) => {
        onRejected(
          deps.recordedRejection?.(socket) ?? classifyTlsError(error, socket),
          socket.remoteAddress ?? '',
        )
        discard(socket)
      })
      deps.onServer?.(server)
      // This server never listens on a port. `Listener` passes connections to it.
      return { take: (raw) => server.emit('connection', raw) }
    },

    dial: (target, onReady, onFailed) => dialTls(deps, target, onReady, onFailed),
  }
}

function dialTls(
  deps: TlsDeps,
  target: DialTarget,
  onReady: (socket: Socket) => void,
  onFailed: (reason: string) => void,
): Socket {
  let connected = false
  const socket = deps.connect({ ...TLS_VERSION, ...target })
  const failed = (error: Error) => onFailed(connected ? classifyTlsError(error, socket) : errorCode(error))
  socket.once('connect', () => {
    connected = true
    socket.setNoDelay(true)
  })
  socket.once('error', failed)
  socket.once('secureConnect', () => {
    socket.off('error', failed)
    const rejection = deps.check(socket)
    if (!rejection) return onReady(socket)
    discard(socket)
    onFailed(rejection)
  })
  return socket
}

/** Maps OpenSSL and Node.js error codes to rejection reasons. */
const REJECTIONS_BY_CODE: ReadonlyArray<readonly [pattern: RegExp, rejection: Rejection]> = [
  [/BINDER_DOES_NOT_VERIFY|ALERT_DECRYPT_ERROR/, 'wrong_secret'],
  [/DID_NOT_RETURN_A_CERTIFICATE|CERTIFICATE_REQUIRED/, 'no_certificate'],
  [/WRONG_VERSION_NUMBER|HTTP_REQUEST|HTTPS_PROXY|PACKET_LENGTH|UNEXPECTED_MESSAGE|BAD_RECORD/, 'not_tls'],
  [/UNABLE_TO_|SELF_SIGNED|CERT_|UNKNOWN_CA|BAD_CERTIFICATE|CERTIFICATE/, 'foreign_certificate'],
  [/HANDSHAKE_TIMEOUT/, 'tls_timeout'],
]

function classifyTlsError(error: Error, socket: TLSSocket): Rejection {
  // When a certificate is rejected, the error says only "socket hang up", so check the authorization error too.
  const code = [authorizationCode(socket), 'code' in error ? String(error.code) : ''].join(' ')
  return REJECTIONS_BY_CODE.find(([pattern]) => pattern.test(code))?.[1] ?? 'tls_failed'
}

/** Node.js declares `authorizationError` as an `Error`, but at run time it is a string code. */
function authorizationCode(socket: TLSSocket): string {
  const error: unknown = socket.authorizationError
  return typeof error === 'string' ? error : ''
}

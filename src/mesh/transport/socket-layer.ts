import { lookup } from 'node:dns'
import { connect, type LookupFunction, type Socket } from 'node:net'
import type { HostPort } from './addresses.ts'

/** Sets up incoming and outgoing sockets. Implemented for plain TCP, TLS-PSK and mutual TLS. */
export interface SocketLayer {
  serve(events: ServeEvents): SocketLayerServer
  /** Calls exactly one of the callbacks, unless the socket is destroyed first. */
  dial(target: DialTarget, onReady: (socket: Socket) => void, onFailed: (reason: string) => void): Socket
  /** Returns the status of the secret that authenticated a socket. Absent if the layer's secret cannot be renewed. */
  readonly secretStatus?: (socket: Socket) => SecretStatus
}

/** An `accepted` secret is still valid, but new connections use another one. */
export type SecretStatus = 'current' | 'accepted' | 'expired'

interface ServeEvents {
  readonly handshakeTimeoutMs: number
  readonly onReady: (socket: Socket) => void
  readonly onRejected: (rejection: Rejection, remoteIp: string) => void
  /** Runs a step of the handshake. If the step throws, the socket is destroyed and the error is reported. */
  readonly guard: (socket: Socket, step: () => void) => void
}

interface SocketLayerServer {
  /** Runs the handshake on an incoming connection, then calls `onReady` or `onRejected`. */
  take(raw: Socket): void
}

export interface DialTarget extends HostPort {
  readonly lookup?: LookupFunction
}

/** Why a handshake was rejected. */
export type Rejection =
  | 'not_tls'
  | 'no_certificate'
  | 'foreign_certificate'
  | 'wrong_secret'
  | 'wrong_cluster'
  | 'tls_timeout'
  | 'tls_failed'

/** Plain TCP without authentication: anyone who can reach the port is trusted. */
export const plainLayer: SocketLayer = {
  serve: ({ onReady }) => ({ take: onReady }),

  dial(target, onReady, onFailed) {
    const socket = connect({ ...target, noDelay: true })
    const failed = (error: Error) => onFailed(errorCode(error))
    socket.once('error', failed)
    socket.once('connect', () => {
      socket.off('error', failed)
      onReady(socket)
    })
    return socket
  },
}

interface DialEvents {
  readonly onReady: (socket: Socket) => void
  readonly onFailed: (reason: string) => void
}

/**
 * Makes one connection attempt. The timeout also covers the TLS handshake. Returns a function that cancels the attempt.
 */
export function dial(
  layer: SocketLayer,
  target: DialTarget,
  timeoutMs: number,
  { onReady, onFailed }: DialEvents,
): () => void {
  let settled = false
  const settle = (): boolean => {
    clearTimeout(timer)
    const first = !settled
    settled = true
    return first
  }
  const socket = layer.dial(
    target,
    (ready) => {
      if (settle()) onReady(ready)
      else discard(ready)
    },
    (reason) => {
      if (settle()) onFailed(reason)
    },
  )
  const timer = setTimeout(() => {
    if (!settle()) return
    discard(socket)
    onFailed('connect_timeout')
  }, timeoutMs)
  return () => {
    if (settle()) discard(socket)
  }
}

/** Destroys a socket and ignores its later errors. An unhandled socket error would crash the process. */
export function discard(socket: Socket): void {
  socket.on('error', () => {})
  socket.destroy()
}

/** Wraps `dns.lookup` to filter out the addresses that `checkAddress` rejects. */
export function checkedLookup(checkAddress: (ip: string) => string | undefined): LookupFunction {
  return (host, options, callback) => {
    lookup(host, { ...options, all: true }, (error, found) => {
      if (error) return callback(error, [])
      const allowed = found.filter(({ address }) => checkAddress(address) === undefined)
      const [first] = allowed
      if (!first)
        return callback(
          Object.assign(new Error(`${host} has no address that matches the network type`), {
            code: 'wrong_network',
          }),
          [],
        )
      if (options.all) callback(null, allowed)
      else callback(null, first.address, first.family)
    })
  }
}

/** Returns a socket error's code, such as ECONNREFUSED. */
export function errorCode(error: Error): string {
  return 'code' in error && typeof error.code === 'string' ? error.code : 'socket_error'
}

import type { IncomingMessage } from 'node:http'
import { runGuarded, type Runtime } from '../../base/runtime-port.ts'

/** Takes over a WebSocket after its handshake. */
export type AcceptSocket = (socket: ClientSocket) => SocketListener

/** The server's end of a WebSocket. */
export interface ClientSocket {
  /** False as soon as either side has begun the closing handshake. */
  readonly isOpen: boolean
  /** Bytes that are queued for the client. */
  readonly unsentBytes: number
  send(text: string): void
  close(code: number, reason: string): void
  /** Destroys the connection without a closing handshake. */
  terminate(): void
  ping(): void
}

/** Receives the events of one WebSocket. */
export interface SocketListener {
  /**
   * An asynchronous handler must return its promise. If the promise rejects, this socket is closed and the process
   * keeps running.
   */
  message(text: string): void | Promise<void>
  /** Called when the client responds to a ping. */
  pong(): void
  /** Called when the socket is being closed for sending too many frames. */
  flooded?(): void
  closed(): void
}

/** Node sets the undocumented `upgrade` property on a request before it emits the server's `upgrade` event. */
export function isUpgrade(req: IncomingMessage): boolean {
  return 'upgrade' in req && req.upgrade === true
}

const INTERNAL_ERROR = 1011

/** Runs `work` for a WebSocket. If `work` fails, the error is reported and only that socket is closed. */
export function guardSocket(
  runtime: Runtime,
  socket: Pick<ClientSocket, 'close'>,
  work: () => unknown,
): void {
  runGuarded(runtime, work, () => socket.close(INTERNAL_ERROR, 'internal server error; try reconnecting'))
}

/** Applies `guardSocket` to the handshake and to every event of a WebSocket. */
export function guardedAccept(runtime: Runtime, accept: AcceptSocket): AcceptSocket {
  return (socket) => {
    const guard = (work: () => unknown) => guardSocket(runtime, socket, work)
    let listener: SocketListener | undefined
    guard(() => (listener = accept(socket)))
    return {
      message: (text) => guard(() => listener?.message(text)),
      pong: () => guard(() => listener?.pong()),
      flooded: () => guard(() => listener?.flooded?.()),
      closed: () => runGuarded(runtime, () => listener?.closed()),
    }
  }
}

import { contain, type Runtime } from '../../base/runtime-port.ts'
import type { AcceptSocket, ClientSocket, SocketListener } from './messages.ts'

const INTERNAL_ERROR = 1011

/** Runs work for one WebSocket. An exception is reported, and closes that socket only. */
export function guardSocket(
  runtime: Runtime,
  socket: Pick<ClientSocket, 'close'>,
  work: () => unknown,
): void {
  contain(runtime, work, () => socket.close(INTERNAL_ERROR, 'internal server error; reconnect'))
}

/** Applies `guardSocket` to the handshake and to every event of a WebSocket. */
export function guardedAccept(runtime: Runtime, accept: AcceptSocket): AcceptSocket {
  return (socket) => {
    const guard = (work: () => unknown) => guardSocket(runtime, socket, work)
    let listener: SocketListener | undefined
    guard(() => (listener = accept(socket)))
    return {
      message: (text) => guard(() => listener?.message(text)),
      answered: () => guard(() => listener?.answered()),
      closed: () => contain(runtime, () => listener?.closed()),
    }
  }
}

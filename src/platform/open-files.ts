import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'

/**
 * The server keeps this many for itself: about 160 listeners and files, and its connections to the store and to peers.
 */
export const RESERVED_FILES = 384
const MIN_CLIENT_SOCKETS = 64

export const RAISE_OPEN_FILE_LIMIT =
  'raise the hard limit on open files, with "ulimit -n", LimitNOFILE in systemd, or --ulimit nofile in Docker'

/**
 * Returns this process's limit on open files, which Node raises to the hard limit at startup. Returns Infinity on
 * systems other than Linux.
 */
export function readOpenFileLimit(): number {
  try {
    const [, limit] = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8')) ?? []
    return Number(limit ?? Infinity)
  } catch {
    return Infinity
  }
}

/**
 * Returns how many HTTP connections and WebSockets fit in a limit on open files. A process that has reached that limit
 * cannot accept a connection, and Node drops each new one without an error.
 */
export function maxClientSockets(openFileLimit: number): number {
  return Math.max(MIN_CLIENT_SOCKETS, openFileLimit - RESERVED_FILES)
}

/** Oldest first. The limit on open files applies to the whole process, and so does this list. */
const closingSockets = new Set<Socket>()

/**
 * Records that a WebSocket is only waiting for its client to confirm the close. No other limit counts such a socket, so
 * a caller who keeps connecting and never confirms could otherwise take every file.
 */
export function markAsClosing(socket: Socket): void {
  if (socket.destroyed || closingSockets.has(socket)) return
  closingSockets.add(socket)
  socket.once('close', () => closingSockets.delete(socket))
}

/** Frees a file by destroying the socket that has been closing the longest. Returns false if there is none. */
export function destroyOldestClosingSocket(): boolean {
  const [oldest] = closingSockets
  if (!oldest) return false
  closingSockets.delete(oldest)
  oldest.destroy()
  return true
}

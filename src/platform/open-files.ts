import { readFileSync } from 'node:fs'

/** For everything but clients: about 160 listeners and files, and connections to the store and to other servers. */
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

import type { Logger } from '../../base/logger-port.ts'
import { maxClientSockets, RAISE_OPEN_FILE_LIMIT } from '../../platform/open-files.ts'

/** A server that is full of WebSockets must still respond to health checks, and send new players elsewhere. */
const MIN_HTTP_CONNECTIONS = 128

/** Returns `MAX_WEBSOCKETS`, or warns and returns as many WebSockets as the limit on open files allows. */
export function fitWebSockets(maxWebSockets: number, openFileLimit: number, log: Logger): number {
  const sockets = maxClientSockets(openFileLimit)
  const available = Math.max(sockets - MIN_HTTP_CONNECTIONS, Math.floor(sockets / 2))
  if (maxWebSockets <= available) return maxWebSockets

  log.warn(`the limit on open files allows only ${available} of the ${maxWebSockets} MAX_WEBSOCKETS`, {
    open_file_limit: openFileLimit,
    remedy: RAISE_OPEN_FILE_LIMIT,
  })
  return available
}

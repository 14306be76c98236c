import type { ServerResponse } from 'node:http'
import { RequestRejectedError } from '../platform/http/problems.ts'
import { toJsonLine } from './json-lines.ts'

export const MAX_STREAMS = 32
/** The server disconnects a client once this many bytes are waiting to be sent to it. */
export const MAX_UNREAD_BYTES = 1_048_576
/**
 * The interval between keep-alive messages. Each is an empty line that shows the client that the stream is still open.
 */
const KEEP_ALIVE_MS = 15_000

/** Registers an event listener and returns a function that removes the listener. */
export type Subscribe = (listener: (event: unknown) => void) => () => void

/** Streams events to HTTP clients as newline-delimited JSON until either side closes the connection. */
export class EventStreams {
  /** Maps each open stream to the function that stops writing to it. */
  readonly #open = new Map<ServerResponse, () => void>()

  open(res: ServerResponse, subscribe: Subscribe): void {
    if (this.#open.size >= MAX_STREAMS)
      throw new RequestRejectedError(
        'too_many_streams',
        `${MAX_STREAMS} streams are already open; close one and try again`,
      )
    res.setHeader('content-type', 'application/x-ndjson')
    if (!res.destroyed) this.#start(res, subscribe)
  }

  has(res: ServerResponse): boolean {
    return this.#open.has(res)
  }

  endAll(): void {
    for (const [res, stop] of this.#open) {
      // Unsubscribe first, because writing to an ended response raises an unhandled error.
      stop()
      res.end()
    }
  }

  /** Sends an empty first line to signal that the subscription is active. */
  #start(res: ServerResponse, subscribe: Subscribe): void {
    const write = (line: string) => {
      res.write(line)
      // Disconnect a slow client. Dropping events instead would go unnoticed by the client.
      if (res.writableLength > MAX_UNREAD_BYTES) res.destroy()
    }
    const unsubscribe = subscribe((event) => {
      try {
        write(toJsonLine(event))
      } catch (error) {
        // Disconnect, so that the client knows that it missed an event. The event's emitter reports the error.
        res.destroy()
        throw error
      }
    })
    const timer = setInterval(() => write('\n'), KEEP_ALIVE_MS)
    const stop = () => {
      if (!this.#open.delete(res)) return
      clearInterval(timer)
      unsubscribe()
    }
    this.#open.set(res, stop)
    res.once('close', stop)
    write('\n')
  }
}

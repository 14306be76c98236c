import type { ServerResponse } from 'node:http'
import { RequestRejectedError } from '../platform/http/problems.ts'

export const MAX_STREAMS = 32
/** What a client may leave unread before it is cut off. */
export const MAX_UNREAD_BYTES = 1_048_576
/** An empty line is sent this often, so that the client knows that the stream is open. */
const KEEP_ALIVE_MS = 15_000

/** Calls back with each event; returns how to unsubscribe. */
export type Subscribe = (listener: (event: unknown) => void) => () => void

/** Answers that go on until the client, or this server, ends them: one line of JSON for each event. */
export class EventStreams {
  readonly #toJson: (value: unknown) => string
  /** Each open stream, with the function that stops writing to it. */
  readonly #open = new Map<ServerResponse, () => void>()

  constructor(toJson: (value: unknown) => string) {
    this.#toJson = toJson
  }

  open(res: ServerResponse, subscribe: Subscribe): void {
    if (this.#open.size >= MAX_STREAMS)
      throw new RequestRejectedError('too_many_streams', `${MAX_STREAMS} are open: close one`)
    res.setHeader('content-type', 'application/x-ndjson')
    if (!res.destroyed) this.#start(res, subscribe)
  }

  has(res: ServerResponse): boolean {
    return this.#open.has(res)
  }

  endAll(): void {
    for (const [res, stop] of this.#open) {
      // A write after the end would be an unhandled error of the response.
      stop()
      res.end()
    }
  }

  /** The first line is empty: every event after it will be sent. */
  #start(res: ServerResponse, subscribe: Subscribe): void {
    const write = (line: string) => {
      res.write(line)
      // A client that has missed events cannot know which, so it has to connect again.
      if (res.writableLength > MAX_UNREAD_BYTES) res.destroy()
    }
    const unsubscribe = subscribe((event) => {
      try {
        write(this.#toJson(event))
      } catch (error) {
        // The client has missed this event too. The source of the events reports the error.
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

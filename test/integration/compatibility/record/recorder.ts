import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection, HttpRequest, HttpResponse } from '../connection.ts'
import { findDifferences, placeholder } from '../differences.ts'
import type { Step } from '../replay.ts'

/** These fields depend on timing or on the machine, or are prose, so a recording has only their types. */
const VARYING_FIELDS = [
  'version',
  'now_ms',
  'resumes_in_ms',
  'time',
  'away',
  'host',
  'url',
  'request_id',
  'title',
  'detail',
  'message',
]
const MAX_ATTEMPTS = 120
const RETRY_MS = 500

export interface Expectation {
  /** Defaults to any success. */
  readonly status?: number
  /** The request is repeated until its response has these values. */
  readonly until?: object
  /** More fields that differ between runs. */
  readonly varying?: readonly string[]
}

/** Repeats the request while the server is busy, and throws if the response is not as expected. */
export async function call(
  connection: Connection,
  request: HttpRequest,
  { status, until }: Expectation = {},
): Promise<HttpResponse> {
  for (let attempt = 1; ; attempt++) {
    const response = await connection.request(request)
    const hasStatus = status ? response.status === status : response.status < 300
    if (hasStatus && (!until || findDifferences(until, response.body).length === 0)) return response

    const canRetry = hasStatus || response.status === 429 || response.status >= 500
    if (!canRetry || attempt === MAX_ATTEMPTS)
      throw new Error(`${request.route} returned ${JSON.stringify(response)}`)
    await sleep(RETRY_MS)
  }
}

/** Performs steps, and records their outcomes. */
export class Recorder {
  readonly steps: Step[] = []
  readonly #connection: Connection
  readonly #restartedAtMs: number

  constructor(connection: Connection, restartedAtMs: number) {
    this.#connection = connection
    this.#restartedAtMs = restartedAtMs
  }

  async request(title: string, request: HttpRequest, expectation: Expectation = {}): Promise<void> {
    const { status, body } = await call(this.#connection, request, expectation)
    this.steps.push({ title, request, response: { status, body: this.#mask(body, expectation.varying) } })
  }

  /** Records the socket's latest message for each item of `wanted`, which lists some of its values. */
  async send(
    title: string,
    socket: string,
    send: object,
    wanted: readonly object[],
    varying?: readonly string[],
  ): Promise<void> {
    const receive = []
    for (const message of await this.#exchange(socket, send, wanted)) {
      // A `move_applied` has the match only if it overtakes the state.
      const { type, match } = Object(message)
      receive.push(
        this.#mask({ ...Object(message), match: type === 'move_applied' ? undefined : match }, varying),
      )
    }
    this.steps.push({ title, socket, send, receive })
  }

  /** Repeats the message, because a busy server can reject a move. */
  async #exchange(socket: string, send: object, wanted: readonly object[]): Promise<unknown[]> {
    for (let attempt = 1; ; attempt++) {
      const messages = await this.#connection.send(socket, send)
      await sleep(RETRY_MS)
      const found = wanted.map((values) =>
        messages.findLast((message) => findDifferences(values, message).length === 0),
      )
      if (!found.includes(undefined)) return found

      const last = Object(messages.at(-1))
      if ('closed' in last || attempt === MAX_ATTEMPTS)
        throw new Error(`after ${JSON.stringify(send)}, the last message was ${JSON.stringify(last)}`)
    }
  }

  #mask<T>(recorded: T, varying: readonly string[] = []): T {
    const isNewTime = (key: string, value: unknown) =>
      key.endsWith('_at') && key !== 'deadline_at' && Date.parse(String(value)) >= this.#restartedAtMs

    return JSON.parse(JSON.stringify(recorded), (key, value) =>
      VARYING_FIELDS.includes(key) || varying.includes(key) || isNewTime(key, value)
        ? placeholder(value)
        : value,
    )
  }
}

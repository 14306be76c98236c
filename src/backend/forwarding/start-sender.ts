import { contain, type Deadline, type Runtime } from '../../base/runtime-port.ts'
import { RegionUnreachableError } from '../regions/errors.ts'
import type { IncomingAnswer, RegionClient } from '../regions/ports.ts'
import type { RegionInstance } from '../regions/region.ts'
import { DEADLINE_HEADER, JSON_TYPE } from '../../platform/http/headers.ts'
import {
  BatchAnswers,
  LINES_TYPE,
  MAX_BATCH_BYTES,
  MAX_BATCH_STARTS,
  START_BATCH_PATH,
} from '../api/schemas/start-batch.ts'

/** The answer to a start has some 300 bytes. */
const MAX_ANSWER_BYTES = 16 * 1024
/** Batches to one server that are not answered in full yet. Further starts wait for one to end, inside their own deadlines. */
const MAX_BATCHES = 64
/** Starts that wait for a batch to one server; further ones fail at once. */
const MAX_WAITING = 10_000

export interface OutgoingStart {
  /** Of this start alone. The remaining time is added when it leaves. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
  readonly deadline: Deadline
}

type Headers = Readonly<Record<string, string>>

/**
 * Sends starts to regional servers. Those that arrive here while other events are handled leave in one request, if the server
 * takes that: a request of its own would cost each of them more than all the rest.
 */
export class StartSender {
  readonly #client: RegionClient
  readonly #runtime: Runtime
  readonly #queues = new Map<string, Queue>()

  constructor(client: RegionClient, runtime: Runtime) {
    this.#client = client
    this.#runtime = runtime
  }

  /** `shared`: headers that all starts to this server have. Rejects like `RegionClient.send`. */
  send(target: RegionInstance, shared: Headers, start: OutgoingStart): Promise<IncomingAnswer> {
    const { baseUrl, startsPerBatch = 1 } = target
    if (startsPerBatch <= 1) return sendAlone(this.#client, baseUrl, shared, start)
    let queue = this.#queues.get(baseUrl)
    if (!queue) {
      queue = new Queue(baseUrl, this.#client, this.#runtime, () => this.#queues.delete(baseUrl))
      this.#queues.set(baseUrl, queue)
    }
    return queue.add(start, shared, Math.min(startsPerBatch, MAX_BATCH_STARTS))
  }
}

function sendAlone(
  client: RegionClient,
  baseUrl: string,
  shared: Headers,
  { headers, body, deadline }: OutgoingStart,
): Promise<IncomingAnswer> {
  return client.send({
    method: 'POST',
    url: `${baseUrl}/game/start`,
    headers: { 'content-type': JSON_TYPE, ...shared, ...headers, [DEADLINE_HEADER]: msLeft(deadline) },
    body,
    signal: deadline.signal,
    maxAnswerBytes: MAX_ANSWER_BYTES,
  })
}

function msLeft(deadline: Deadline): string {
  return String(Math.ceil(deadline.remainingMs()))
}

/** The starts for one server. */
class Queue {
  readonly #baseUrl: string
  readonly #client: RegionClient
  readonly #runtime: Runtime
  readonly #onIdle: () => void
  #waiting: PendingStart[] = []
  #batches = 0
  #isCollecting = false
  #shared: Headers = {}
  #limit = MAX_BATCH_STARTS

  constructor(baseUrl: string, client: RegionClient, runtime: Runtime, onIdle: () => void) {
    this.#baseUrl = baseUrl
    this.#client = client
    this.#runtime = runtime
    this.#onIdle = onIdle
  }

  add(start: OutgoingStart, shared: Headers, limit: number): Promise<IncomingAnswer> {
    this.#shared = shared
    this.#limit = limit
    return new Promise((resolve, reject) => {
      if (this.#waiting.length === MAX_WAITING) {
        const why = `${MAX_WAITING} starts wait for ${this.#baseUrl} already`
        return reject(new RegionUnreachableError(why, { stateChanged: 'no' }))
      }
      this.#waiting.push(new PendingStart(start, resolve, reject))
      if (!this.#isCollecting) contain(this.#runtime, () => this.#collect())
    })
  }

  async #collect(): Promise<void> {
    this.#isCollecting = true
    await this.#runtime.sleep(0)
    this.#isCollecting = false
    this.#sendWaiting()
  }

  #sendWaiting(): void {
    while (this.#waiting.length > 0 && this.#batches < MAX_BATCHES) {
      const { starts, body } = this.#nextBatch()
      if (starts.length > 0) contain(this.#runtime, () => this.#send(starts, body))
    }
    if (this.#batches === 0 && !this.#isCollecting) this.#onIdle()
  }

  #nextBatch(): { starts: PendingStart[]; body: string } {
    const starts: PendingStart[] = []
    let body = ''
    let bytes = 0
    let taken = 0
    for (const pending of this.#waiting) {
      if (!pending.isSettled) {
        const text = pending.toText()
        bytes += Buffer.byteLength(text)
        if (starts.length === this.#limit || (starts.length > 0 && bytes > MAX_BATCH_BYTES)) break
        starts.push(pending)
        body += text
      }
      taken += 1
    }
    this.#waiting = this.#waiting.slice(taken)
    return { starts, body }
  }

  async #send(starts: readonly PendingStart[], body: string): Promise<void> {
    this.#batches += 1
    const deadline = this.#runtime.deadline(Math.max(...starts.map((pending) => pending.remainingMs)))
    // V8 puts a function literal that is assigned to a property into the old generation, where it would keep the batch alive.
    const cancelIfUnwanted = () => {
      if (starts.every(({ isSettled }) => isSettled))
        deadline.cancel('nothing waits for the answers of the batch')
    }
    for (const pending of starts) pending.onGivenUp = cancelIfUnwanted
    const answers = new BatchAnswers((index, answer) => starts[index]?.resolve(answer))
    try {
      const answer = await this.#client.send({
        method: 'POST',
        url: `${this.#baseUrl}${START_BATCH_PATH}`,
        headers: { ...this.#shared, 'content-type': LINES_TYPE },
        body,
        signal: deadline.signal,
        maxAnswerBytes: starts.length * MAX_ANSWER_BYTES,
        onText: (text) => answers.add(text),
      })
      this.#settleRest(starts, answer)
    } catch (error) {
      for (const pending of starts) pending.reject(error)
    } finally {
      deadline.dispose()
      this.#batches -= 1
      this.#sendWaiting()
    }
  }

  /** Settles the starts of a batch that got no answer of their own. */
  #settleRest(starts: readonly PendingStart[], answer: IncomingAnswer): void {
    for (const pending of starts) {
      if (pending.isSettled) continue
      if (answer.status === 200)
        pending.reject(new RegionUnreachableError(`${this.#baseUrl} did not answer this start of a batch`))
      // A gateway may say so although the server has run the starts.
      else if (answer.status >= 500) pending.resolve(answer)
      // The server is of an earlier version by now, or refuses main. It has run none of them.
      else
        sendAlone(this.#client, this.#baseUrl, this.#shared, pending.start).then(
          (own) => pending.resolve(own),
          (error: unknown) => pending.reject(error),
        )
    }
  }
}

/** A start of which the answer is awaited. The first event settles it: its answer, its deadline, or the end of its batch. */
class PendingStart {
  readonly start: OutgoingStart
  onGivenUp: (() => void) | undefined
  isSettled = false
  readonly #resolve: (answer: IncomingAnswer) => void
  readonly #reject: (reason: unknown) => void
  readonly #forget: (() => void) | undefined

  constructor(
    start: OutgoingStart,
    resolve: (answer: IncomingAnswer) => void,
    reject: (reason: unknown) => void,
  ) {
    this.start = start
    this.#resolve = resolve
    this.#reject = reject
    this.#forget = start.deadline.onEnd((reason) => {
      this.reject(reason)
      this.onGivenUp?.()
    })
  }

  get remainingMs(): number {
    return this.start.deadline.remainingMs()
  }

  toText(): string {
    const { headers, body, deadline } = this.start
    return `${JSON.stringify({ ...headers, [DEADLINE_HEADER]: msLeft(deadline) })}\n${body}\n`
  }

  resolve(answer: IncomingAnswer): void {
    if (this.isSettled) return
    this.#settle()
    this.#resolve(answer)
  }

  reject(reason: unknown): void {
    if (this.isSettled) return
    this.#settle()
    this.#reject(reason)
  }

  #settle(): void {
    this.isSettled = true
    this.#forget?.()
  }
}

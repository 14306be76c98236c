import { runGuarded, type Deadline, type Runtime } from '../../base/runtime-port.ts'
import { RegionUnreachableError } from '../regions/errors.ts'
import type { IncomingResponse, RegionClient } from '../regions/ports.ts'
import type { RegionInstance } from '../regions/region.ts'
import { DEADLINE_HEADER, JSON_TYPE } from '../../platform/http/headers.ts'
import {
  BatchResponseParser,
  NDJSON_TYPE,
  MAX_BATCH_BYTES,
  MAX_BATCH_STARTS,
  START_BATCH_PATH,
} from '../schemas/start-batch.ts'

/** A typical start response is about 300 bytes. */
const MAX_RESPONSE_BYTES = 16 * 1024
/**
 * The limit on in-flight batches per server. Additional start requests are queued until a batch finishes or
 * their deadline expires.
 */
const MAX_IN_FLIGHT_BATCHES = 64
/** The limit on queued start requests per server. Additional requests fail immediately. */
const MAX_QUEUED_STARTS = 10_000

export interface OutgoingStart {
  /** Headers specific to this start request. The deadline header is added at send time. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
  readonly deadline: Deadline
}

type Headers = Readonly<Record<string, string>>

/**
 * Sends start requests to regional servers. HTTP overhead is most of the cost of forwarding, so the requests from one
 * event loop iteration are sent as a batch. Third-party servers get individual requests.
 */
export class StartSender {
  readonly #client: RegionClient
  readonly #runtime: Runtime
  readonly #queues = new Map<string, BatchQueue>()

  constructor(client: RegionClient, runtime: Runtime) {
    this.#client = client
    this.#runtime = runtime
  }

  /**
   * Sends one start request. `sharedHeaders` must be the same for every request to `target`. Rejects with the
   * same errors as `RegionClient.send`.
   */
  send(target: RegionInstance, sharedHeaders: Headers, start: OutgoingStart): Promise<IncomingResponse> {
    const { baseUrl, acceptsBatches } = target
    if (!acceptsBatches) return sendUnbatched(this.#client, baseUrl, sharedHeaders, start)
    let queue = this.#queues.get(baseUrl)
    if (!queue) {
      queue = new BatchQueue(baseUrl, this.#client, this.#runtime, () => this.#queues.delete(baseUrl))
      this.#queues.set(baseUrl, queue)
    }
    return queue.add(start, sharedHeaders)
  }
}

function sendUnbatched(
  client: RegionClient,
  baseUrl: string,
  sharedHeaders: Headers,
  { headers, body, deadline }: OutgoingStart,
): Promise<IncomingResponse> {
  return client.send({
    method: 'POST',
    url: `${baseUrl}/game/start`,
    headers: {
      'content-type': JSON_TYPE,
      ...sharedHeaders,
      ...headers,
      [DEADLINE_HEADER]: formatRemainingMs(deadline),
    },
    body,
    signal: deadline.signal,
    maxResponseBytes: MAX_RESPONSE_BYTES,
  })
}

function formatRemainingMs(deadline: Deadline): string {
  return String(Math.ceil(deadline.remainingMs()))
}

/** Queues and batches the start requests for one server. */
class BatchQueue {
  readonly #baseUrl: string
  readonly #client: RegionClient
  readonly #runtime: Runtime
  readonly #onIdle: () => void
  #queuedStarts: PendingStart[] = []
  #inFlightBatches = 0
  #isFlushScheduled = false
  #sharedHeaders: Headers = {}

  constructor(baseUrl: string, client: RegionClient, runtime: Runtime, onIdle: () => void) {
    this.#baseUrl = baseUrl
    this.#client = client
    this.#runtime = runtime
    this.#onIdle = onIdle
  }

  add(start: OutgoingStart, sharedHeaders: Headers): Promise<IncomingResponse> {
    this.#sharedHeaders = sharedHeaders
    return new Promise((resolve, reject) => {
      if (this.#queuedStarts.length === MAX_QUEUED_STARTS) {
        const message = `the queue for ${this.#baseUrl} is full (${MAX_QUEUED_STARTS} starts)`
        return reject(new RegionUnreachableError(message, { stateChanged: 'no' }))
      }
      this.#queuedStarts.push(new PendingStart(start, resolve, reject))
      if (!this.#isFlushScheduled) runGuarded(this.#runtime, () => this.#scheduleFlush())
    })
  }

  async #scheduleFlush(): Promise<void> {
    this.#isFlushScheduled = true
    await this.#runtime.sleep(0)
    this.#isFlushScheduled = false
    this.#flush()
  }

  #flush(): void {
    while (this.#queuedStarts.length > 0 && this.#inFlightBatches < MAX_IN_FLIGHT_BATCHES) {
      const { starts, body } = this.#nextBatch()
      if (starts.length > 0) runGuarded(this.#runtime, () => this.#sendBatch(starts, body))
    }
    if (this.#inFlightBatches === 0 && !this.#isFlushScheduled) this.#onIdle()
  }

  #nextBatch(): { starts: PendingStart[]; body: string } {
    const starts: PendingStart[] = []
    let body = ''
    let bytes = 0
    let batchSize = 0
    for (const pending of this.#queuedStarts) {
      if (!pending.isSettled) {
        const text = pending.serialize()
        bytes += Buffer.byteLength(text)
        if (starts.length === MAX_BATCH_STARTS || (starts.length > 0 && bytes > MAX_BATCH_BYTES)) break
        starts.push(pending)
        body += text
      }
      batchSize += 1
    }
    this.#queuedStarts = this.#queuedStarts.slice(batchSize)
    return { starts, body }
  }

  async #sendBatch(starts: readonly PendingStart[], body: string): Promise<void> {
    this.#inFlightBatches += 1
    const deadline = this.#runtime.deadline(Math.max(...starts.map((pending) => pending.remainingMs)))
    // Assign this function to a variable first. If a function literal is assigned directly to a property, V8 allocates
    // the function in the old generation. That would delay garbage collection of the batch.
    const cancelIfAllSettled = () => {
      if (starts.every(({ isSettled }) => isSettled))
        deadline.cancel('every start in the batch was canceled or has finished')
    }
    for (const pending of starts) pending.onCanceled = cancelIfAllSettled
    const responses = new BatchResponseParser((index, response) => starts[index]?.resolve(response))
    try {
      const response = await this.#client.send({
        method: 'POST',
        url: `${this.#baseUrl}${START_BATCH_PATH}`,
        headers: { ...this.#sharedHeaders, 'content-type': NDJSON_TYPE },
        body,
        signal: deadline.signal,
        maxResponseBytes: starts.length * MAX_RESPONSE_BYTES,
        onChunk: (text) => responses.add(text),
      })
      this.#settleRemaining(starts, response)
    } catch (error) {
      for (const pending of starts) pending.reject(error)
    } finally {
      deadline.dispose()
      this.#inFlightBatches -= 1
      this.#flush()
    }
  }

  /** Settles each start request that got no result in the batch response. */
  #settleRemaining(starts: readonly PendingStart[], response: IncomingResponse): void {
    const { status } = response
    for (const pending of starts) {
      if (pending.isSettled) continue
      // A 5xx, such as `overloaded`, applies to each request. A 4xx is about the batch, so it must not reach a client.
      if (status >= 500) pending.resolve(response)
      else {
        const message = `the batch response from ${this.#baseUrl} has status ${status} and no result for this session start`
        pending.reject(new RegionUnreachableError(message, { stateChanged: status < 300 ? 'unknown' : 'no' }))
      }
    }
  }
}

/**
 * A start request that is waiting for its response. Its promise settles when the response arrives, the
 * deadline expires or the batch finishes, whichever happens first.
 */
class PendingStart {
  onCanceled: (() => void) | undefined
  isSettled = false
  readonly #start: OutgoingStart
  readonly #resolve: (response: IncomingResponse) => void
  readonly #reject: (reason: unknown) => void
  readonly #unsubscribe: (() => void) | undefined

  constructor(
    start: OutgoingStart,
    resolve: (response: IncomingResponse) => void,
    reject: (reason: unknown) => void,
  ) {
    this.#start = start
    this.#resolve = resolve
    this.#reject = reject
    this.#unsubscribe = start.deadline.onAbort((reason) => {
      this.reject(reason)
      this.onCanceled?.()
    })
  }

  get remainingMs(): number {
    return this.#start.deadline.remainingMs()
  }

  serialize(): string {
    const { headers, body, deadline } = this.#start
    return `${JSON.stringify({ ...headers, [DEADLINE_HEADER]: formatRemainingMs(deadline) })}\n${body}\n`
  }

  resolve(response: IncomingResponse): void {
    if (this.isSettled) return
    this.#markSettled()
    this.#resolve(response)
  }

  reject(reason: unknown): void {
    if (this.isSettled) return
    this.#markSettled()
    this.#reject(reason)
  }

  #markSettled(): void {
    this.isSettled = true
    this.#unsubscribe?.()
  }
}

import { errorMessage, OverloadedError } from '../../base/errors.ts'
import type { SetTimer } from '../../base/runtime-port.ts'
import { type Body, checkName, encodeBody, Payload } from './messages.ts'

export const MAX_OPEN_QUERIES = 1_000

export interface QueryResponse {
  readonly from: string
  /** False if the member has no handler for the query or the handler failed. `payload.text` contains the reason. */
  readonly ok: boolean
  readonly payload: Payload
}

export interface QueryResult {
  readonly responses: readonly QueryResponse[]
  /** Members that did not respond in time. */
  readonly silent: readonly string[]
}

/** A query in flight. Iterate over it to get responses as they arrive, or call `collect` to wait for all of them. */
export class Query implements AsyncIterable<QueryResponse> {
  readonly #responses: QueryResponse[] = []
  #silent: readonly string[] | undefined
  #next = Promise.withResolvers<void>()

  /** Resolves when all members have responded or the query times out. */
  async collect(): Promise<QueryResult> {
    while (!this.#silent) await this.#next.promise
    return { responses: [...this.#responses], silent: this.#silent }
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<QueryResponse, void, void> {
    for (let index = 0; ; index++) {
      while (index === this.#responses.length && !this.#silent) await this.#next.promise
      const response = this.#responses[index]
      if (!response) return
      yield response
    }
  }

  add(response: QueryResponse): void {
    this.#responses.push(response)
    this.#wakeReaders()
  }

  end(silent: readonly string[]): void {
    this.#silent ??= silent
    this.#wakeReaders()
  }

  #wakeReaders(): void {
    const { resolve } = this.#next
    this.#next = Promise.withResolvers<void>()
    resolve()
  }
}

interface OpenQuery {
  readonly query: Query
  readonly waitingFor: Set<string>
  readonly disarm: () => void
}

export class Queries {
  readonly #arm: SetTimer
  readonly #open = new Map<string, OpenQuery>()

  constructor(arm: SetTimer) {
    this.#arm = arm
  }

  get size(): number {
    return this.#open.size
  }

  begin(id: string, to: readonly string[], timeoutMs: number): Query {
    if (this.#open.size >= MAX_OPEN_QUERIES)
      throw new OverloadedError(`${MAX_OPEN_QUERIES} queries are already in flight; wait for some to finish`)
    const query = new Query()
    const disarm = this.#arm(timeoutMs, () => this.#end(id))
    this.#open.set(id, { query, waitingFor: new Set(to), disarm })
    this.#endIfComplete(id)
    return query
  }

  addResponse(id: string, from: string, ok: boolean, bytes: Uint8Array): void {
    const open = this.#open.get(id)
    if (!open?.waitingFor.delete(from)) return
    open.query.add({ from, ok, payload: new Payload(bytes) })
    this.#endIfComplete(id)
  }

  /** Ends all queries with the responses received so far. */
  end(): void {
    for (const id of this.#open.keys()) this.#end(id)
  }

  #endIfComplete(id: string): void {
    if (this.#open.get(id)?.waitingFor.size === 0) this.#end(id)
  }

  #end(id: string): void {
    const open = this.#open.get(id)
    if (!open) return
    this.#open.delete(id)
    open.disarm()
    open.query.end([...open.waitingFor])
  }
}

/** The maximum number of query handlers that can run concurrently. */
export const MAX_RUNNING_HANDLERS = 1_000

export interface QueryContext {
  /** The name of the member that sent the query. */
  readonly from: string
}

export type QueryHandler = (
  payload: Payload,
  context: QueryContext,
) => Body | undefined | Promise<Body | undefined>

export interface EncodedResponse {
  readonly ok: boolean
  readonly bytes: Uint8Array
}

const MAX_FAILURE_LENGTH = 1_000

/** This node's query handlers, by query name. */
export class QueryHandlers {
  readonly #handlers = new Map<string, QueryHandler>()
  readonly #onError: (error: unknown) => void
  #running = 0

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError
  }

  /** Returns a function that removes the handler. */
  add(name: string, handler: QueryHandler): () => void {
    checkName(name, 'query')
    if (this.#handlers.has(name))
      throw new Error(`a handler for "${name}" is already registered; remove it first`)
    this.#handlers.set(name, handler)
    return () => {
      if (this.#handlers.get(name) === handler) this.#handlers.delete(name)
    }
  }

  has(name: string): boolean {
    return this.#handlers.has(name)
  }

  /** Runs the handler for a query. Never rejects: failures are returned with `ok: false`. */
  async run(name: string, bytes: Uint8Array, from: string): Promise<EncodedResponse> {
    const handler = this.#handlers.get(name)
    if (!handler) return failure(`no handler is registered for "${name}"`)
    if (this.#running >= MAX_RUNNING_HANDLERS)
      return failure(`this node is already handling ${MAX_RUNNING_HANDLERS} queries`)
    this.#running++
    try {
      const body = await handler(new Payload(bytes), { from })
      return { ok: true, bytes: encodeBody(body, `the response to "${name}"`) }
    } catch (error) {
      this.#onError(error)
      return failure(errorMessage(error))
    } finally {
      this.#running--
    }
  }
}

function failure(reason: string): EncodedResponse {
  const bytes = new TextEncoder().encode(reason.slice(0, MAX_FAILURE_LENGTH).toWellFormed())
  return { ok: false, bytes }
}

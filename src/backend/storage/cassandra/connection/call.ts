import { DeadlineExceededError, errorMessage } from '../../../../base/errors.ts'
import { type RandomStream, between } from '../../../../base/rng.ts'
import { type Deadline, type Runtime, within } from '../../../../base/runtime-port.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '../../errors.ts'
import type { DecisionOutcome } from '../sessions/table-port.ts'

const INITIAL_BACKOFF_MS = 10
const MAX_BACKOFF_MS = 500
/** The maximum number of attempts per statement. Reads that check whether a write was applied have no such limit. */
const MAX_ATTEMPTS = 3

/** The retry budget holds this many retries, and each successful statement earns a fraction of one. */
const MAX_SAVED_RETRIES = 50
const RETRIES_PER_SUCCESS = 0.1

/** Exponential backoff with jitter, so that competing writes for the same user do not retry in lockstep. */
export function backoffMs(random: RandomStream, attempt: number): number {
  const maxMs = Math.min(MAX_BACKOFF_MS, INITIAL_BACKOFF_MS * 2 ** attempt)
  return between(random, maxMs / 2, maxMs)
}

/**
 * Limits the retries of many calls to a fraction of their successful statements. Occasional failures are retried, but
 * during an outage each call sends only one statement.
 */
export class RetryBudget {
  #retries = MAX_SAVED_RETRIES

  earn(): void {
    this.#retries = Math.min(MAX_SAVED_RETRIES, this.#retries + RETRIES_PER_SUCCESS)
  }

  trySpend(): boolean {
    if (this.#retries < 1) return false
    this.#retries -= 1
    return true
  }
}

/**
 * Holds the deadline and retry state of one store operation. After the operation has sent a write that may have been
 * applied, it reports any timeout or outage as an unknown outcome.
 */
export class Call {
  readonly deadline: Deadline
  readonly #runtime: Runtime
  readonly #random: RandomStream
  readonly #budget: RetryBudget
  #mayHaveWritten = false
  #hasQueried = false
  #failures = 0

  /** Calls that serve requests must share a `budget`. Background work is bounded by its own pace. */
  constructor(deadline: Deadline, runtime: Runtime, budget = new RetryBudget()) {
    this.#budget = budget
    this.deadline = deadline
    this.#runtime = runtime
    this.#random = runtime.random('cassandra-retry')
  }

  /** Runs `work` and rejects if the deadline expires first. Writes that have already started still complete. */
  async run<T>(operationName: string, work: (call: Call) => Promise<T>): Promise<T> {
    try {
      return await within(this.deadline, operationName, work(this))
    } catch (error) {
      throw this.#translateError(error)
    }
  }

  /** Returns a new call with the same deadline but its own retry state. */
  fork(): Call {
    return new Call(this.deadline, this.#runtime, this.#budget)
  }

  /** True if a conditional write was retried because its outcome was unknown. */
  get hasRetriedWrite(): boolean {
    return this.#failures > 0
  }

  /**
   * Runs a read with up to `MAX_ATTEMPTS` attempts. If this call may already have written something, the read
   * is retried until the deadline instead.
   */
  async read<T>(statement: () => Promise<T>): Promise<T> {
    for (let attempt = 0; ; attempt++) {
      this.#beforeStatement()
      try {
        const result = await statement()
        this.#budget.earn()
        return result
      } catch (error) {
        if (!(error instanceof StoreUnavailableError)) throw error
        if (!this.#mayHaveWritten && !this.#mayRetry(attempt + 1)) throw error
      }
      await this.#backOff(attempt)
    }
  }

  /** Sends an idempotent write, and retries it a few times if it fails. */
  async write(statement: () => Promise<void>): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      this.#beforeStatement()
      this.#mayHaveWritten = true
      try {
        await statement()
        return this.#budget.earn()
      } catch (error) {
        if (!(error instanceof StoreUnavailableError) || !this.#mayRetry(attempt)) throw error
      }
      await this.#backOff(attempt)
    }
  }

  /**
   * Sends a conditional write once. Unless Cassandra reports that the write was applied or rejected, this method waits
   * for a backoff delay before returning. The caller should then reread the state and retry.
   */
  async decide(send: () => Promise<DecisionOutcome>): Promise<DecisionOutcome> {
    this.#beforeStatement()
    const wroteEarlier = this.#mayHaveWritten
    this.#mayHaveWritten = true
    const outcome = await send()
    // Only "not-sent" guarantees that nothing was written. Even a "rejected" write may have succeeded, because a
    // duplicate of the write may have been applied first.
    if (outcome.kind === 'not-sent') this.#mayHaveWritten = wroteEarlier
    if (outcome.kind === 'not-sent' && !wroteEarlier && !this.#mayRetry(this.#failures + 1)) {
      throw new StoreUnavailableError(`Cassandra cannot accept the write: ${outcome.reason}`)
    }
    if (outcome.kind === 'not-sent' || outcome.kind === 'unknown') await this.#backOff(this.#failures++)
    else this.#budget.earn()
    return outcome
  }

  /** Converts a timeout or outage into an error that states whether anything may have been written. */
  #translateError(error: unknown): unknown {
    const isUnavailable = error instanceof DeadlineExceededError || error instanceof StoreUnavailableError
    if (!isUnavailable) return error
    if (this.#mayHaveWritten) {
      return new OutcomeUnknownError(
        'the write was sent, but its outcome is unknown; retry the same request to get the result',
        { cause: error },
      )
    }
    if (error instanceof StoreUnavailableError || !this.#hasQueried) return error
    return new StoreUnavailableError(`Cassandra did not respond in time: ${errorMessage(error)}`, {
      cause: error,
    })
  }

  #mayRetry(attempts: number): boolean {
    return attempts < MAX_ATTEMPTS && this.#budget.trySpend()
  }

  #beforeStatement(): void {
    this.deadline.throwIfExpired('querying Cassandra')
    this.#hasQueried = true
  }

  async #backOff(attempt: number): Promise<void> {
    await this.#runtime.sleep(backoffMs(this.#random, attempt), this.deadline.signal)
  }
}

/** Maps `items` with at most `limit` calls in flight. The results keep the order of the items. */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  limit: number,
  work: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = []
  const entries = items.entries()
  const worker = async () => {
    for (const [index, item] of entries) results[index] = await work(item)
  }
  await Promise.all(Array.from({ length: Math.min(limit, items.length) }, worker))
  return results
}

export function chunks<T>(items: readonly T[], size: number): T[][] {
  const length = Math.ceil(items.length / size)
  return Array.from({ length }, (_, index) => items.slice(index * size, (index + 1) * size))
}

import { DeadlineExceededError, OperatingError, errorMessage } from '../../../base/errors.ts'
import { type RandomStream, between } from '../../../base/rng.ts'
import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '../../sessions/errors.ts'
import type { DecisionOutcome } from './table-port.ts'

const FIRST_PAUSE_MS = 10
const LONGEST_PAUSE_MS = 500
/** How often a failed statement is tried while no decision is at stake. */
const ATTEMPTS = 3

/** Exponential backoff with jitter, so that rivals for one user do not retry in step. */
export function pauseMs(random: RandomStream, attempt: number): number {
  const longest = Math.min(LONGEST_PAUSE_MS, FIRST_PAUSE_MS * 2 ** attempt)
  return between(random, longest / 2, longest)
}

/**
 * One call of the store: its deadline, its retries, and whether it has sent a write whose outcome is unknown. From then on
 * every failure is reported as an unknown outcome.
 */
export class Call {
  readonly deadline: Deadline
  readonly #runtime: Runtime
  readonly #random: RandomStream
  #atStake = false
  #asked = false
  #failures = 0

  constructor(deadline: Deadline, runtime: Runtime) {
    this.deadline = deadline
    this.#runtime = runtime
    this.#random = runtime.random('cassandra-retry')
  }

  /** Reads. Retries until the deadline when a decision is at stake, else a few times. */
  async read<T>(statement: () => Promise<T>): Promise<T> {
    for (let attempt = 0; ; attempt++) {
      this.#beforeStatement()
      try {
        return await statement()
      } catch (error) {
        if (!(error instanceof StoreUnavailableError)) throw error
        if (!this.#atStake && attempt + 1 >= ATTEMPTS) throw error
      }
      await this.#pause(attempt)
    }
  }

  /** Sends an idempotent write. Retries a few times. */
  async write(statement: () => Promise<void>): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      this.#beforeStatement()
      this.#atStake = true
      try {
        return await statement()
      } catch (error) {
        if (!(error instanceof StoreUnavailableError) || attempt >= ATTEMPTS) throw error
      }
      await this.#pause(attempt)
    }
  }

  /** Sends a decision once. Without an answer it pauses, so that the caller can read the state and try again. */
  async decide(send: () => Promise<DecisionOutcome>): Promise<DecisionOutcome> {
    this.#beforeStatement()
    const before = this.#atStake
    this.#atStake = true
    const outcome = await send()
    // A refused decision may have been applied too: its own first copy may have caused the refusal.
    if (outcome.kind === 'not-sent') this.#atStake = before
    if (outcome.kind === 'not-sent' && !before && this.#failures + 1 >= ATTEMPTS) {
      throw new StoreUnavailableError(`Cassandra cannot take the write: ${outcome.reason}`)
    }
    if (outcome.kind === 'not-sent' || outcome.kind === 'unknown') await this.#pause(this.#failures++)
    return outcome
  }

  /** The error for the caller. It says whether something may have been written. */
  explain(error: unknown): unknown {
    if (!(error instanceof OperatingError)) return error
    const isUnanswered = error instanceof DeadlineExceededError || error instanceof StoreUnavailableError
    if (!isUnanswered) return error
    if (this.#atStake) {
      return new OutcomeUnknownError(
        'the write was sent and its outcome is unknown; repeat the same request to learn it',
        { cause: error },
      )
    }
    if (error instanceof StoreUnavailableError || !this.#asked) return error
    return new StoreUnavailableError(`Cassandra did not answer in time: ${errorMessage(error)}`, {
      cause: error,
    })
  }

  #beforeStatement(): void {
    this.deadline.throwIfExpired('asking Cassandra')
    this.#asked = true
  }

  async #pause(attempt: number): Promise<void> {
    await this.#runtime.sleep(pauseMs(this.#random, attempt), this.deadline.signal)
  }
}

/** `work` for each item, at most `limit` at a time. The results are in the order of the items. */
export async function boundedMap<T, R>(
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

import { OverloadedError, DeadlineExceededError, errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import { OutcomeUnknownError } from '../../sessions/errors.ts'

/** The decision of an operation. Without `write` nothing changes. */
export interface Decision {
  readonly write?: () => void
}

/** Runs `work` in one atomic, durable transaction. Resolves after the flush; rejects when the outcome is unknown. */
type Transact = (work: () => void) => Promise<unknown>

interface Operation {
  readonly expired: () => boolean
  /** Decides and writes, inside the transaction. */
  readonly run: () => void
  /** The transaction is durable. */
  readonly committed: () => void
  readonly failed: (error: unknown) => void
}

interface Batch {
  begun: boolean
  operations: readonly Operation[]
}

/** More operations are refused at once instead of failing later. */
const MAX_WAITING = 20_000
/** Writers of other processes wait for each batch, so a batch takes a few milliseconds at most. */
const MAX_BATCH = 256

/**
 * Group commit: operations that arrive during the flush of one batch form the next, and share its flush. An operation is
 * answered after the flush of its batch. If its deadline passes before the batch begins, it never runs; if later, its outcome
 * is unknown.
 */
export class GroupCommit {
  readonly #transact: Transact
  readonly #runtime: Runtime
  readonly #log: Logger
  #waiting: Operation[] = []
  /** When the next batch was requested. */
  #scheduledAtMs: number | undefined
  #underWay = 0
  #lastFailure: string | undefined
  #onIdle: (() => void)[] = []

  constructor(transact: Transact, runtime: Runtime, log: Logger) {
    this.#transact = transact
    this.#runtime = runtime
    this.#log = log
  }

  /** Why the last commit failed; `undefined` when it did not. */
  get lastFailure(): string | undefined {
    return this.#lastFailure
  }

  /** How long the next batch has waited for the write lock. */
  waitedMs(): number {
    return this.#scheduledAtMs === undefined ? 0 : this.#runtime.monotonicNowMs() - this.#scheduledAtMs
  }

  /** Runs `decide` and its write in the next batch. Resolves with the decision after the flush. */
  submit<D extends Decision>(what: string, deadline: Deadline, decide: () => D): Promise<D> {
    return new Promise<D>((resolve, reject) => {
      if (this.#waiting.length >= MAX_WAITING) {
        throw new OverloadedError(`${what} was not queued: ${MAX_WAITING} writes are waiting for the disk`)
      }
      let begun = false
      let answer: () => void = () => {}
      const forget = deadline.onEnd((reason) => reject(begun ? outcomeUnknown(what, reason) : givenUp(what)))
      const settle = (finish: () => void) => {
        forget()
        finish()
      }
      this.#enqueue({
        expired: () => {
          if (!begun && deadline.expired) settle(() => reject(givenUp(what)))
          return deadline.expired
        },
        run: () => {
          begun = true
          let decision: D
          try {
            decision = decide()
          } catch (error) {
            // Nothing has been written, so only this operation fails.
            answer = () => reject(error)
            return
          }
          decision.write?.()
          answer = () => resolve(decision)
        },
        committed: () => settle(answer),
        failed: (error) => settle(() => reject(outcomeUnknown(what, error))),
      })
    })
  }

  /** Resolves when everything that was submitted has been answered. */
  idle(): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle.push(resolve)
      this.#announceIdle()
    })
  }

  #enqueue(operation: Operation): void {
    this.#waiting.push(operation)
    if (this.#scheduledAtMs === undefined) this.#schedule()
  }

  #schedule(): void {
    this.#scheduledAtMs = this.#runtime.monotonicNowMs()
    this.#underWay += 1
    const batch: Batch = { begun: false, operations: [] }
    this.#transact(() => this.#run(batch)).then(
      () => this.#committed(batch),
      (error: unknown) => this.#failed(batch, error),
    )
  }

  #run(batch: Batch): void {
    this.#fill(batch)
    for (const operation of batch.operations) operation.run()
  }

  #fill(batch: Batch): void {
    batch.begun = true
    this.#scheduledAtMs = undefined
    batch.operations = this.#waiting.splice(0, MAX_BATCH).filter((operation) => !operation.expired())
  }

  #committed(batch: Batch): void {
    this.#lastFailure = undefined
    for (const operation of batch.operations) operation.committed()
    this.#batchEnded()
  }

  #failed(batch: Batch, error: unknown): void {
    this.#lastFailure = errorMessage(error)
    // The transaction never began, and the next may not either, so the waiting operations fail now.
    if (!batch.begun) this.#fill(batch)
    this.#log.error('a commit to the data folder failed', {
      error: this.#lastFailure,
      writes: batch.operations.length,
    })
    for (const operation of batch.operations) operation.failed(error)
    this.#batchEnded()
  }

  #batchEnded(): void {
    this.#underWay -= 1
    // A full batch leaves operations behind. They wait until now, because transactions do not nest.
    if (this.#waiting.length > 0 && this.#scheduledAtMs === undefined) this.#schedule()
    this.#announceIdle()
  }

  #announceIdle(): void {
    if (this.#underWay > 0) return
    for (const resolve of this.#onIdle.splice(0)) resolve()
  }
}

function givenUp(what: string): DeadlineExceededError {
  return new DeadlineExceededError(`${what} was cancelled before it was written`)
}

function outcomeUnknown(what: string, cause: unknown): OutcomeUnknownError {
  return new OutcomeUnknownError(`the outcome of ${what} is unknown: the write had begun`, { cause })
}

import { errorMessage, OperatingError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { between } from '../../base/rng.ts'
import { type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { RetentionStep, SessionStore } from './ports.ts'

/** The interval between passes, as a fraction of the retention period. */
const INTERVAL_RETENTION_FRACTION = 1 / 10
const MIN_INTERVAL_MS = 1_000
const MAX_INTERVAL_MS = 3_600_000
/** Caps the delay before the first pass, so that the sweep still runs on a server that restarts often. */
const MAX_FIRST_DELAY_MS = 60_000
const BATCH_SIZE = 200
const BATCH_DEADLINE_MS = 60_000
/** The minimum pause between batches. Together with the batch size, it limits the scan to 4,000 sessions per second. */
const MIN_PAUSE_MS = 50

/**
 * Deletes ended sessions after the retention period. Each pass scans all sessions in the store, so a new or
 * shorter period also applies to existing data. One server runs each pass, but concurrent passes are safe.
 */
export class RetentionSweep {
  readonly #store: Pick<SessionStore, 'deleteEnded'>
  readonly #retentionMs: number
  readonly #intervalMs: number
  readonly #isAssigned: () => boolean
  readonly #runtime: Runtime
  readonly #log: Logger
  readonly #stop = new AbortController()
  #loop: Promise<void> | undefined

  constructor(
    store: Pick<SessionStore, 'deleteEnded'>,
    retentionMs: number,
    isAssigned: () => boolean,
    runtime: Runtime,
    log: Logger,
  ) {
    this.#store = store
    this.#retentionMs = retentionMs
    this.#intervalMs = Math.min(
      MAX_INTERVAL_MS,
      Math.max(MIN_INTERVAL_MS, retentionMs * INTERVAL_RETENTION_FRACTION),
    )
    this.#isAssigned = isAssigned
    this.#runtime = runtime
    this.#log = log
  }

  start(): void {
    this.#loop = this.#run(this.#stop.signal)
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  async #run(signal: AbortSignal): Promise<void> {
    const random = this.#runtime.random('retention-sweep')
    const maxDelayMs = Math.min(MAX_FIRST_DELAY_MS, this.#intervalMs)
    await this.#runtime.sleep(between(random, 0, maxDelayMs), signal)
    while (!signal.aborted) {
      if (!this.#isAssigned()) {
        await this.#runtime.sleep(maxDelayMs, signal)
        continue
      }
      await this.#sweep(signal)
      await this.#runtime.sleep(this.#intervalMs, signal)
    }
  }

  async #sweep(signal: AbortSignal): Promise<void> {
    let after: string | undefined
    let deleted = 0
    while (!signal.aborted) {
      const startedMs = this.#runtime.monotonicNowMs()
      const step = await this.#deleteBatch(after, signal)
      if (step) {
        deleted += step.deleted
        after = step.next
        if (after === undefined) break
      }
      // Pause for as long as the batch took, so that a large backlog does not starve client requests.
      const elapsedMs = this.#runtime.monotonicNowMs() - startedMs
      await this.#runtime.sleep(Math.max(step ? MIN_PAUSE_MS : MIN_INTERVAL_MS, elapsedMs), signal)
    }
    if (deleted > 0) this.#log.info('deleted sessions past the retention period', { sessions: deleted })
  }

  /** Returns undefined if the batch failed and must be retried. */
  async #deleteBatch(after: string | undefined, signal: AbortSignal): Promise<RetentionStep | undefined> {
    const endedBeforeMs = this.#runtime.wallNowMs() - this.#runtime.clockUncertaintyMs() - this.#retentionMs
    try {
      return await withDeadline(this.#runtime, BATCH_DEADLINE_MS, async (deadline) => {
        const cancel = () => deadline.cancel('the server is shutting down')
        signal.addEventListener('abort', cancel)
        const query = { endedBeforeMs, limit: BATCH_SIZE, ...(after !== undefined && { after }) }
        return this.#store
          .deleteEnded(query, deadline)
          .finally(() => signal.removeEventListener('abort', cancel))
      })
    } catch (error) {
      // An unreachable store is already reported by /ready and by failed requests.
      const level = error instanceof OperatingError ? 'debug' : 'error'
      this.#log[level]('failed to delete old sessions', { error: errorMessage(error) })
      return undefined
    }
  }
}

import type { ByteBudget } from './byte-budget.ts'
import { DeadlineExceededError } from './errors.ts'
import type { RandomStream } from './rng.ts'
import type { SteadyClock } from './steady-clock.ts'
import type { Span } from './tracer-port.ts'

/**
 * The source of time, randomness and IDs. Servers use the system runtime. The simulator injects a virtual runtime, so
 * that a seed always produces the same run. Code that runs in a simulation must not use any other clock, timer or
 * random source.
 */
export interface Runtime {
  /**
   * Returns milliseconds since the Unix epoch. The value can jump forward, and it can go back when the clock is
   * corrected, so do not use it to measure durations.
   */
  wallNowMs(): number
  /**
   * Returns how far `wallNowMs` may be ahead after a jump.
   * Subtract it before deleting data, because that cannot be undone.
   */
  clockUncertaintyMs(): number
  /** Lets a server that knows the store's time overrule the system clock. */
  readonly clock: Pick<SteadyClock, 'systemLeadMs' | 'correct' | 'followJump'>
  /** Returns milliseconds on a monotonic clock. Use it for deadlines and liveness checks. */
  monotonicNowMs(): number
  /**
   * Resolves after `ms`, or as soon as `signal` aborts. It never rejects. Sleeping for 0 ms lets pending
   * events run first.
   */
  sleep(ms: number, signal?: AbortSignal): Promise<void>
  /** Creates a deadline `ms` from now. Call `dispose()` when the work is done to release its timer. */
  deadline(ms: number, options?: DeadlineOptions): Deadline
  /**
   * Returns an independent random stream for each name. Drawing numbers in one component therefore does not affect the
   * numbers that another component gets.
   */
  random(name: string): RandomStream
  /** Returns a random (version 4) UUID. */
  newId(): string
  /**
   * Reports an unexpected error from a message, request or timer handler. A server logs the error and keeps running,
   * but rethrows an `InvariantError`. The simulator rethrows every error, so that the run fails.
   */
  reportError(error: unknown): void
}

/**
 * Runs a handler without awaiting it. If the handler throws or rejects, the error is reported and `onError` is called,
 * for example to close a connection.
 */
export function runGuarded(
  runtime: Pick<Runtime, 'reportError'>,
  handler: () => unknown,
  onError?: () => void,
): void {
  const fail = (error: unknown) => {
    onError?.()
    runtime.reportError(error)
  }
  try {
    const result = handler()
    if (result instanceof Promise) result.catch(fail)
  } catch (error) {
    fail(error)
  }
}

/** Calls `fire` after `ms`. Returns a function that cancels the timer. */
export type SetTimer = (ms: number, fire: () => void) => () => void

/**
 * The sleepers of one signal share one listener. Adding a listener takes linear time, so thousands of sleeping retries
 * would otherwise stall the server.
 */
const sleepersBySignal = new WeakMap<AbortSignal, Set<() => void>>()

export function sleep(setTimer: SetTimer, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve()
    const sleepers = signal && sleepersOf(signal)
    const wake = () => {
      cancelTimer()
      sleepers?.delete(wake)
      resolve()
    }
    const cancelTimer = setTimer(ms, wake)
    sleepers?.add(wake)
  })
}

function sleepersOf(signal: AbortSignal): Set<() => void> {
  const known = sleepersBySignal.get(signal)
  if (known) return known
  const sleepers = new Set<() => void>()
  sleepersBySignal.set(signal, sleepers)
  signal.addEventListener('abort', () => sleepers.forEach((wake) => wake()), { once: true })
  return sleepers
}

const ERROR_RETRY_DELAY_MS = 1_000

/**
 * Runs `work` in a loop until `signal` aborts. The interval between runs is fixed, or computed from the last result.
 * Runs never overlap. If `work` throws, the error is reported and the loop continues. The promise resolves when the
 * loop has stopped.
 */
export async function every<T>(
  runtime: Runtime,
  signal: AbortSignal,
  work: () => T | Promise<T>,
  intervalMs: number | ((result: T) => number),
): Promise<void> {
  while (!signal.aborted) {
    let delayMs = ERROR_RETRY_DELAY_MS
    try {
      const result = await work()
      delayMs = typeof intervalMs === 'number' ? intervalMs : intervalMs(result)
    } catch (error) {
      runtime.reportError(error)
    }
    await runtime.sleep(delayMs, signal)
  }
}

/**
 * Decides which work goes first when the store is overloaded.
 * `move` is the queue for the store calls of patient moves and timers, which may wait there for longer than others.
 */
export type Priority = 'move' | 'high' | 'normal' | 'low'

/** A deadline carries these because every store and network call already receives it. */
export interface DeadlineOptions {
  /** The request's trace span, or undefined if the request is not traced. */
  readonly span?: Span | undefined
  /** Overrides the default priority of the store calls that receive the deadline. */
  readonly priority?: Priority | undefined
  /** Pays for the rows that a player's request uses. Work that the server does on its own has no budget. */
  readonly budget?: ByteBudget | undefined
}

/**
 * The time by which a request must complete. Every operation in the request receives the deadline, so no operation
 * waits longer than the caller does. A deadline can expire or be canceled.
 */
export class Deadline {
  readonly atMs: number
  readonly span: Span | undefined
  readonly priority: Priority | undefined
  readonly budget: ByteBudget | undefined
  /** How long the calls with this deadline have waited in this server's queues. Each queue adds its own wait. */
  queuedMs = 0
  /** True once a call with this deadline has changed the store. A later failure must not claim that nothing has. */
  hasWritten = false
  readonly #nowMs: () => number
  readonly #cancelTimer: () => void
  #abortReason: DeadlineExceededError | undefined
  readonly #listeners: AbortListener[] = []
  #controller: AbortController | undefined
  #shields = 0
  #deferredCancel: string | undefined

  constructor(nowMs: () => number, ms: number, setTimer: SetTimer, options?: DeadlineOptions) {
    this.span = options?.span
    this.priority = options?.priority
    this.budget = options?.budget
    this.#nowMs = nowMs
    this.atMs = nowMs() + ms
    this.#cancelTimer = setTimer(Math.max(0, ms), () =>
      this.#abort(new DeadlineExceededError(`no response within ${Math.round(ms)} ms`)),
    )
  }

  /**
   * A signal that aborts when the deadline expires or is canceled. It is created lazily, because an `AbortSignal` costs
   * ten times as much as an `onAbort` listener.
   */
  get signal(): AbortSignal {
    if (!this.#controller) {
      this.#controller = new AbortController()
      if (this.#abortReason) this.#controller.abort(this.#abortReason)
    }
    return this.#controller.signal
  }

  /**
   * Calls `listener` when the deadline expires or is canceled, or immediately if that has already happened. Returns a
   * function that removes the listener.
   */
  onAbort(listener: AbortListener): () => void {
    if (this.#abortReason) {
      listener(this.#abortReason)
      return () => {}
    }
    this.#listeners.push(listener)
    return () => {
      const index = this.#listeners.indexOf(listener)
      if (index >= 0) this.#listeners.splice(index, 1)
    }
  }

  get expired(): boolean {
    return this.#abortReason !== undefined || this.remainingMs() <= 0
  }

  remainingMs(): number {
    return Math.max(0, this.atMs - this.#nowMs())
  }

  /**
   * Cancels the deadline, for example because the caller disconnected. Writes that were already sent may still take
   * effect.
   */
  cancel(reason: string): void {
    if (this.#shields > 0) {
      this.#deferredCancel = reason
      return
    }

    this.dispose()
    this.#abort(new DeadlineExceededError(reason))
  }

  /** Defers any cancellation until `work` has finished. The deadline can still expire. */
  async shield<T>(work: () => Promise<T>): Promise<T> {
    this.#shields += 1
    try {
      return await work()
    } finally {
      this.#shields -= 1
      if (this.#deferredCancel !== undefined) this.cancel(this.#deferredCancel)
    }
  }

  throwIfExpired(operation: string): void {
    if (this.expired) throw new DeadlineExceededError(`the deadline passed before ${operation}`)
  }

  dispose(): void {
    this.#cancelTimer()
  }

  #abort(reason: DeadlineExceededError): void {
    if (this.#abortReason) return
    this.#abortReason = reason
    this.#controller?.abort(reason)
    for (const listener of this.#listeners.splice(0)) listener(reason)
  }
}

type AbortListener = (reason: DeadlineExceededError) => void

/** Runs `work` with a deadline `ms` from now, and releases the timer afterward. */
export async function withDeadline<T>(
  runtime: Runtime,
  ms: number,
  work: (deadline: Deadline) => Promise<T>,
  options?: DeadlineOptions,
): Promise<T> {
  const deadline = runtime.deadline(ms, options)
  try {
    return await work(deadline)
  } finally {
    deadline.dispose()
  }
}

/**
 * Rejects if `work` has not settled by the deadline. The work is not canceled, and a late result is
 * discarded.
 */
export function within<T>(deadline: Deadline, operation: string, work: Promise<T>): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const timeOut = (cause?: DeadlineExceededError) =>
      reject(new DeadlineExceededError(`${operation} timed out`, { cause }))
    const removeListener = deadline.onAbort(timeOut)
    work.then(
      (value) => {
        removeListener()
        resolve(value)
      },
      (error: unknown) => {
        removeListener()
        reject(error)
      },
    )
    if (deadline.expired) timeOut()
  })
}

import { DeadlineExceededError } from './errors.ts'
import type { RandomStream } from './rng.ts'
import type { Span } from './tracer-port.ts'

/**
 * Time, chance and ids, as the code takes them from its surroundings. Servers get the system's
 * (`server/system-runtime.ts`); the simulator gets virtual ones (`simulator/world`), so that one seed gives one trace.
 * Code that a simulation runs touches no other clock, timer or random source.
 */
export interface Runtime {
  /** Milliseconds since the epoch. Never goes back, but may jump ahead: not for measuring durations. */
  wallNowMs(): number
  /**
   * How much of `wallNowMs` came from clock jumps that may have been wrong, in milliseconds. Expiry is judged by
   * `wallNowMs` minus this doubt.
   */
  clockDoubtMs(): number
  /** Milliseconds since an arbitrary start. Never goes back: for deadlines and liveness. */
  monotonicNowMs(): number
  /**
   * Resolves after `ms`, or at once when `signal` aborts. Never rejects. After 0 ms the events that were there already have been
   * handled.
   */
  sleep(ms: number, signal?: AbortSignal): Promise<void>
  /** A deadline `ms` from now. Call `dispose()` when the work is done, to release its timer. */
  deadline(ms: number): Deadline
  /** One independent stream per name: a new draw in one part does not shift the draws of another. */
  random(name: string): RandomStream
  /** A random UUID (version 4). */
  newId(): string
  /**
   * Reports a bug that was caught at a boundary: a message, a request or a timer. A server logs it and keeps running, unless it
   * is an `InvariantError`. The simulator rethrows it, so that containment never hides a bug from a seed.
   */
  reportError(error: unknown): void
}

/** Runs a handler that nobody awaits. If it throws or rejects, calls `onError`, which may close a connection, and reports it. */
export function contain(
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
export type Arm = (ms: number, fire: () => void) => () => void

export function sleep(arm: Arm, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve()
    const wake = () => {
      disarm()
      signal?.removeEventListener('abort', wake)
      resolve()
    }
    const disarm = arm(ms, wake)
    signal?.addEventListener('abort', wake, { once: true })
  })
}

const RETRY_AFTER_BUG_MS = 1_000

/**
 * Runs `task` repeatedly, `intervalMs(lastResult)` apart, until `signal` aborts. Runs never overlap. `task` handles the
 * failures that it expects; any other is reported, and the loop continues. The promise settles when the loop has ended.
 */
export async function every<T>(
  runtime: Runtime,
  signal: AbortSignal,
  task: () => Promise<T>,
  intervalMs: (result: T) => number,
): Promise<void> {
  while (!signal.aborted) {
    let delayMs = RETRY_AFTER_BUG_MS
    try {
      delayMs = intervalMs(await task())
    } catch (error) {
      runtime.reportError(error)
    }
    await runtime.sleep(delayMs, signal)
  }
}

/**
 * The moment by which an answer is due. It travels with a request through every wait, so that no part waits longer than
 * the caller does. It ends when the time is up or when the caller gives up (`cancel`).
 */
export class Deadline {
  readonly atMs: number
  /** Set for a traced request. The deadline is what reaches every store and server that the request waits for. */
  span: Span | undefined
  readonly #nowMs: () => number
  readonly #disarm: () => void
  #end: DeadlineExceededError | undefined
  readonly #listeners: EndListener[] = []
  #controller: AbortController | undefined

  constructor(nowMs: () => number, ms: number, arm: Arm) {
    this.#nowMs = nowMs
    this.atMs = nowMs() + ms
    this.#disarm = arm(Math.max(0, ms), () =>
      this.#finish(new DeadlineExceededError(`no answer within ${Math.round(ms)} ms`)),
    )
  }

  /** Aborts at the end. Made only when it is asked for: `onEnd` costs a tenth. */
  get signal(): AbortSignal {
    if (!this.#controller) {
      this.#controller = new AbortController()
      if (this.#end) this.#controller.abort(this.#end)
    }
    return this.#controller.signal
  }

  /** Calls back at the end, at once if that has passed. Returns a function that removes the listener. */
  onEnd(listener: EndListener): () => void {
    if (this.#end) {
      listener(this.#end)
      return () => {}
    }
    this.#listeners.push(listener)
    return () => {
      const index = this.#listeners.indexOf(listener)
      if (index >= 0) this.#listeners.splice(index, 1)
    }
  }

  get expired(): boolean {
    return this.#end !== undefined || this.remainingMs() <= 0
  }

  remainingMs(): number {
    return Math.max(0, this.atMs - this.#nowMs())
  }

  /** Stops waiting because the caller has gone. What was already sent may still happen. */
  cancel(reason: string): void {
    this.dispose()
    this.#finish(new DeadlineExceededError(reason))
  }

  throwIfExpired(what: string): void {
    if (this.expired) throw new DeadlineExceededError(`the time for ${what} is up`)
  }

  dispose(): void {
    this.#disarm()
  }

  #finish(end: DeadlineExceededError): void {
    if (this.#end) return
    this.#end = end
    this.#controller?.abort(end)
    for (const listener of this.#listeners.splice(0)) listener(end)
  }
}

type EndListener = (reason: DeadlineExceededError) => void

/** Gives `work` a deadline `ms` from now, and releases its timer afterwards. */
export async function withDeadline<T>(
  runtime: Runtime,
  ms: number,
  work: (deadline: Deadline) => Promise<T>,
): Promise<T> {
  const deadline = runtime.deadline(ms)
  try {
    return await work(deadline)
  } finally {
    deadline.dispose()
  }
}

/** Waits for `work` until `deadline`. The work itself goes on; its result is then dropped. */
export function within<T>(deadline: Deadline, what: string, work: Promise<T>): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const tooLong = (cause?: DeadlineExceededError) =>
      reject(new DeadlineExceededError(`${what} took too long`, { cause }))
    const forget = deadline.onEnd(tooLong)
    work.then(
      (value) => {
        forget()
        resolve(value)
      },
      (error: unknown) => {
        forget()
        reject(error)
      },
    )
    if (deadline.expired) tooLong()
  })
}

import { errorMessage, OperatingError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import {
  type Deadline,
  type DeadlineOptions,
  type Priority,
  type Runtime,
  withDeadline,
} from '../../base/runtime-port.ts'
import type { BackgroundTracer, Span } from '../../base/tracer-port.ts'
import { MAX_MOVE_WAIT_MS } from '../admission/deadlines.ts'
import type { MatchFields } from './match.ts'

const STORE_TIMEOUT_MS = 5_000

/** Runs the work on matches that no request waits for. If it fails, a later poll or sweep repeats it. */
export class BackgroundWork {
  readonly #runtime: Runtime
  readonly #log: Logger
  readonly #tracer: BackgroundTracer | undefined
  readonly #stop = new AbortController()
  readonly #running = new Set<Promise<unknown>>()
  readonly #timerDeadlines = new Set<Deadline>()

  constructor(runtime: Runtime, log: Logger, tracer: BackgroundTracer | undefined) {
    this.#runtime = runtime
    this.#log = log
    this.#tracer = tracer
  }

  get stopped(): AbortSignal {
    return this.#stop.signal
  }

  /** Never rejects, but resolves with undefined if the work fails. */
  run<T>(work: () => Promise<T>): Promise<T | undefined> {
    const running: Promise<T | undefined> = work()
      .catch((error: unknown): undefined => {
        if (!(error instanceof OperatingError)) this.#runtime.reportError(error)
        else
          this.#log.debug('background work on a match failed and will be retried', {
            error: errorMessage(error),
          })
      })
      .finally(() => this.#running.delete(running))
    this.#running.add(running)
    return running
  }

  /** Gives `work` a deadline for its store calls. */
  withTimeout<T>(
    priority: Priority,
    work: (deadline: Deadline) => Promise<T>,
    options?: Pick<DeadlineOptions, 'span' | 'budget'>,
  ): Promise<T> {
    return withDeadline(this.#runtime, STORE_TIMEOUT_MS, work, { ...options, priority })
  }

  /** Lets a timer wait for the store as long as a move does, until `cancelTimers` is called. */
  withTimerTimeout<T>(work: (deadline: Deadline) => Promise<T>): Promise<T> {
    const track = (deadline: Deadline) => {
      this.#timerDeadlines.add(deadline)
      return work(deadline).finally(() => this.#timerDeadlines.delete(deadline))
    }
    return withDeadline(this.#runtime, MAX_MOVE_WAIT_MS, track)
  }

  /** A canceled timer stays due, so it is retried or left to another server. */
  cancelTimers(reason: string): void {
    for (const deadline of this.#timerDeadlines) deadline.cancel(reason)
  }

  /** Starts a tracing span, or returns undefined if none of the match's tickets is traced. */
  startSpan(name: string, { trace, matchId, queue }: MatchFields): Span | undefined {
    return (
      trace && this.#tracer?.resume(name, trace, { 'gamemesh.match_id': matchId, 'gamemesh.queue': queue })
    )
  }

  /** Ends the work that is sleeping, and waits for the rest. */
  async stop(): Promise<void> {
    this.#stop.abort()
    this.cancelTimers('the server is stopping')
    await Promise.all(this.#running)
  }
}

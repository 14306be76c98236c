import { type Deadline, runGuarded, type Runtime } from '../../../base/runtime-port.ts'
import type { Match } from '../match.ts'
import { BatchWriter, type BatchWriterDeps } from './batch-writer.ts'
import { checkQueueLimit, MAX_LOCK_MS } from './limits.ts'
import { CATCH_UP, hasChange, type MatchChange, QueuedRequest } from './queued-request.ts'

/** One attempt to commit the requests that were waiting when it began. */
interface Round {
  readonly requests: readonly QueuedRequest[]
  readonly startedAtMs: number
  readonly finished: Promise<void>
}

/** This server's pending changes and serial reads of one match. All that are waiting share one read and one write. */
export class MatchQueue {
  readonly #runtime: Runtime
  readonly #writer: BatchWriter
  readonly #onIdle: () => void
  /** In the order of arrival. Includes the requests of the rounds in flight. */
  #requests: QueuedRequest[] = []
  readonly #rounds = new Set<Round>()
  #timer: Deadline | undefined

  constructor(deps: BatchWriterDeps, matchId: string, onIdle: () => void) {
    this.#runtime = deps.runtime
    this.#writer = new BatchWriter(deps, matchId, () => this.#isContended())
    this.#onIdle = onIdle
  }

  /** Returns the match as of the end of the request's batch, or undefined if it does not exist. */
  add(
    change: MatchChange | undefined,
    userId: string | undefined,
    deadline: Deadline,
  ): Promise<Match | undefined> {
    const request = new QueuedRequest(change, userId, deadline, this.#runtime)
    // Reads and changes have separate limits.
    checkQueueLimit(
      this.#requests.filter((other) => other.isPending && !other.change === !change),
      request,
    )

    const result = request.wait()
    this.#requests.push(request)
    this.#schedule()
    return result
  }

  /** Starts a round if one may start now, and otherwise sets a timer. */
  #schedule(): void {
    this.#timer?.dispose()
    this.#requests = this.#requests.filter(({ isPending }) => isPending)

    const inFlight = new Set([...this.#rounds].flatMap(({ requests }) => requests))
    const waiting = this.#requests.filter((request) => !inFlight.has(request))

    if (waiting.length > 0)
      this.#runAt(this.#nextRoundAtMs(waiting), () =>
        runGuarded(this.#runtime, () => this.#runRound(waiting)),
      )
    else if (this.#rounds.size === 0) this.#runAt(this.#writer.refilledAtMs, this.#onIdle)
  }

  #runAt(atMs: number, action: () => void): void {
    const delayMs = atMs - this.#runtime.monotonicNowMs()
    if (delayMs <= 0) return action()

    this.#timer = this.#runtime.deadline(delayMs)
    this.#timer.onAbort(action)
  }

  #nextRoundAtMs(waiting: readonly QueuedRequest[]): number {
    const lockEndMs = ({ startedAtMs }: Round) => startedAtMs + MAX_LOCK_MS
    if (!hasChange(waiting)) return Math.max(...[...this.#rounds].map(lockEndMs))

    // A move does not wait for a poll, which can have a lower priority in the store limit.
    return Math.max(this.#writer.nextWriteAtMs, ...this.#roundsWithChanges().map(lockEndMs))
  }

  #roundsWithChanges(): Round[] {
    return [...this.#rounds].filter(({ requests }) => hasChange(requests))
  }

  async #runRound(requests: readonly QueuedRequest[]): Promise<void> {
    const [slowAttempt] = this.#roundsWithChanges()
    const deadline = this.#sharedDeadline(requests)
    const { promise: finished, resolve: finish } = Promise.withResolvers<void>()
    const round = { requests, startedAtMs: this.#runtime.monotonicNowMs(), finished }
    this.#rounds.add(round)

    try {
      await this.#writer.commit(requests, slowAttempt?.finished, deadline)
    } catch (error) {
      for (const request of requests) request.reject(error)
    }

    deadline.dispose()
    this.#rounds.delete(round)
    finish()
    this.#schedule()
  }

  /** A round has its own deadline, so that a caller who disconnects affects nobody else. */
  #sharedDeadline(requests: readonly QueuedRequest[]): Deadline {
    const deadlines = requests.map(({ deadline }) => deadline)
    // A poll that fires a timer keeps moves waiting, so it needs their priority.
    const priorities = requests.map(({ change, deadline }) =>
      change === CATCH_UP ? 'high' : (deadline.priority ?? 'normal'),
    )

    const shared = this.#runtime.deadline(Math.max(...deadlines.map((one) => one.remainingMs())))
    shared.priority = (['high', 'normal', 'low'] as const).find((priority) => priorities.includes(priority))
    shared.span = deadlines.find(({ span }) => span)?.span
    return shared
  }

  /** A due timer counts as contention, because every server that follows the match tries to fire it. */
  #isContended(): boolean {
    const changes = this.#requests.filter(({ change }) => change)
    return changes.length > 1 || changes.some(({ change, attempts }) => attempts > 0 || change === CATCH_UP)
  }
}

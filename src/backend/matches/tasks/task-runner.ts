import { BoundedMap } from '../../../base/bounded-map.ts'
import { errorMessage } from '../../../base/errors.ts'
import { parseWithEscapedKeys } from '../../../base/exact-json.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { backoffMs } from '../../../base/rng.ts'
import { type Deadline, type Runtime, within } from '../../../base/runtime-port.ts'
import { Semaphore } from '../../../base/semaphore.ts'
import { TokenBuckets } from '../../../base/token-buckets.ts'
import type { OutageMonitor } from '../../regions/outages/outage-monitor.ts'
import type { BackgroundWork } from '../background-work.ts'
import { MatchRejectedError } from '../errors.ts'
import type { MatchConfigs } from '../match-config.ts'
import { isRunningWithRules, type Match, type PendingTask } from '../match.ts'
import { policyOf } from '../policy.ts'
import type { MatchMetrics, TaskOutcome } from '../ports.ts'
import { describeThrown } from '../rules/calls.ts'
import type { MatchClock } from '../rules/match-clock.ts'
import { playersJson } from '../rules/reduce.ts'
import type { RulesEngine } from '../rules/rules-engine.ts'
import type { RulesPlayer } from '../rules/rules.ts'
import type { MatchChange, WritableMatch } from '../writes/queued-request.ts'
import type { OnTask } from './on-task.ts'
import { extendAttempt, pendingTask, serializeAnswer, TASK_TIMEOUT_MS } from './task.ts'

/** After a longer wait for a slot, another server may have taken over, or could do so while the hook runs. */
const LONG_WAIT_MS = 5_000
const FIRST_WRITE_RETRY_MS = 500
/** Shorter than the grace period after an outage, so that the answer lands before the match clock resumes. */
const MAX_WRITE_RETRY_MS = 4_000
/** These take about five minutes. No write is made, or counted, during an outage or while the rules are paused. */
const MAX_WRITES = 100
/** By this attempt, the players have waited for about ten minutes. */
const STUCK_FROM_ATTEMPT = 5
const MAX_REMEMBERED_ATTEMPTS = 20_000
/** A broken hook fails in every match at once. The metric still counts the failures that are not logged. */
const LOG_LIMITS = { burstUnits: 100, msPerUnit: 100 }

export interface TaskRunnerDeps {
  readonly runId: string
  readonly queues: MatchConfigs
  readonly onTask?: OnTask | undefined
  readonly rules: Pick<RulesEngine, 'answer'>
  readonly clock: MatchClock
  readonly outageMonitor: Pick<OutageMonitor, 'isInOutage'>
  readonly metrics?: Pick<MatchMetrics, 'taskFinished' | 'taskStuck'> | undefined
  readonly background: BackgroundWork
  readonly runtime: Runtime
  readonly log: Logger
}

/** This server's work on one task, from the wait for a slot until the answer is committed. */
interface Attempt {
  readonly match: WritableMatch & { update(): void }
  readonly canceled: AbortController
  /** The latest row in which the task was pending. */
  row: Match
  task: PendingTask
  hasCalledHook: boolean
}

class TaskFailedError extends Error {
  readonly outcome: TaskOutcome

  constructor(outcome: TaskOutcome, message: string) {
    super(message)
    this.outcome = outcome
  }
}

/**
 * Calls the studio's hook for the tasks whose rows name this server, and commits the answers. A failure writes nothing,
 * so it has the same effect as a crash: the task stays pending until a server takes it over.
 */
export class TaskRunner {
  /**
   * When the development server last loaded the studio's code.
   * The new code may fix a task, so earlier attempts are retried immediately.
   */
  reloadedAtMs = -Infinity

  readonly #deps: TaskRunnerDeps
  /** The keys are match IDs. */
  readonly #attempts = new Map<string, Attempt>()
  /**
   * Each match's last attempt, so that a read does not repeat it.
   * The row still names this server if the attempt failed or the read is stale.
   */
  readonly #endedAttempts = new BoundedMap<string, { attemptKey: string; version: number }>(
    MAX_REMEMBERED_ATTEMPTS,
  )
  /** The keys are the names of queues, or empty for the slots that queues share. */
  readonly #slots = new Map<string, Semaphore>()
  readonly #hookDeadlines = new Set<Deadline>()
  readonly #logLines: TokenBuckets

  constructor(deps: TaskRunnerDeps) {
    this.#deps = deps
    this.#logLines = new TokenBuckets(deps.runtime, LOG_LIMITS)
    deps.background.stopped.addEventListener('abort', () => this.#stop())

    for (const { rules } of deps.queues.values()) {
      if (!rules?.onReplaced) continue
      this.reloadedAtMs = deps.runtime.wallNowMs()
      rules.onReplaced(() => (this.reloadedAtMs = deps.runtime.wallNowMs()))
    }
  }

  get hasHook(): boolean {
    return this.#deps.onTask !== undefined
  }

  /** Returns true from the call of the hook until its answer is committed. */
  isRunning(matchId: string): boolean {
    return this.#attempts.get(matchId)?.hasCalledHook ?? false
  }

  /**
   * Starts or cancels an attempt to match the committed row.
   * If one starts, returns a promise for its end, which never rejects.
   */
  accept(match: Attempt['match'], row: Match): Promise<void> | undefined {
    const { runId, background } = this.#deps
    const task = pendingTask(row)
    const isAssignedHere = task?.run?.server === runId

    const current = this.#attempts.get(row.matchId)
    // A call that has begun continues after a takeover, because the first answer wins.
    if (current && current.task.id === task?.id && (isAssignedHere || current.hasCalledHook)) {
      Object.assign(current, { row, task })
      return undefined
    }
    if (current) this.#end(current)

    if (!isAssignedHere || background.stopped.aborted) return undefined
    const ended = this.#endedAttempts.get(row.matchId)
    if (ended && (row.version < ended.version || attemptKey(task) === ended.attemptKey)) return undefined

    return this.#run({ match, row, task, canceled: new AbortController(), hasCalledHook: false })
  }

  async #run(attempt: Attempt): Promise<void> {
    const { rules, runtime, metrics } = this.#deps
    const { signal } = attempt.canceled
    const startAtMs = attempt.task.run?.startAtMs ?? 0
    const { id, attempt: number } = attempt.task
    const slots = this.#slotsFor(attempt.row)
    this.#attempts.set(attempt.row.matchId, attempt)

    const useSlot = async () => {
      if (runtime.wallNowMs() - startAtMs > LONG_WAIT_MS)
        await this.#commit(attempt, (row, nowMs) => extendAttempt(this.#deps, row, number, nowMs))
      signal.throwIfAborted()
      return this.#callHook(attempt)
    }

    try {
      // Even without a delay, this lets the players receive the row before the studio's code runs.
      await runtime.sleep(Math.max(0, startAtMs - runtime.wallNowMs()), signal)
      const answerJson = await slots.run(useSlot, { signal })
      let wasPending = false
      await this.#commit(attempt, (row, nowMs) => {
        wasPending = pendingTask(row)?.id === id
        return rules.answer(row, id, answerJson, nowMs)
      })
      metrics?.taskFinished(attempt.row.queue, wasPending ? 'answered' : 'canceled')
    } catch (error) {
      if (signal.aborted) metrics?.taskFinished(attempt.row.queue, 'canceled')
      else this.#recordFailure(attempt, error)
    } finally {
      this.#end(attempt)
    }
  }

  /** Tasks wait here, so that they neither fill the hook's own queue nor time out in it. */
  #slotsFor(row: Match): Semaphore {
    const { max, per } = policyOf(row).tasks
    const key = per === 'queue' ? row.queue : ''
    const slots = this.#slots.get(key) ?? new Semaphore(max)
    this.#slots.set(key, slots)
    return slots
  }

  /** A canceled call keeps its slot until it returns or times out, because the hook may ignore its signal. */
  async #callHook(attempt: Attempt): Promise<string> {
    const { onTask, runtime } = this.#deps
    const { row, task, canceled } = attempt
    if (!onTask) throw new TaskFailedError('no_hook', 'this server has no onTask hook; pass one to serve()')

    const deadline = runtime.deadline(TASK_TIMEOUT_MS)
    this.#hookDeadlines.add(deadline)
    // The hook has its own signal, which never aborts after the hook has returned.
    const call = new AbortController()
    const abort = () => call.abort()
    canceled.signal.addEventListener('abort', abort)
    deadline.onAbort(abort)

    attempt.hasCalledHook = true
    attempt.match.update()
    try {
      const answer = onTask({
        id: task.id,
        matchId: row.matchId,
        queue: row.queue,
        players: parseWithEscapedKeys(playersJson(row)) as RulesPlayer[],
        task: parseWithEscapedKeys(task.json),
        signal: call.signal,
      })
      return serializeAnswer(await within(deadline, 'the onTask hook', Promise.resolve(answer)))
    } catch (error) {
      if (!deadline.expired) throw error
      throw new TaskFailedError('timeout', `onTask took more than ${TASK_TIMEOUT_MS / 1_000} seconds`)
    } finally {
      canceled.signal.removeEventListener('abort', abort)
      deadline.dispose()
      this.#hookDeadlines.delete(deadline)
    }
  }

  /**
   * Retries while the store is unavailable or the rules are throttled or paused, so that the hook need not run again.
   */
  async #commit({ match, canceled: { signal } }: Attempt, decide: MatchChange['decide']): Promise<void> {
    const { outageMonitor, background, runtime } = this.#deps
    const isPaused = () => match.row && isRunningWithRules(match.row) && match.row.timerFailure

    for (let writes = 1; ; writes++) {
      signal.throwIfAborted()
      try {
        await background.withTimeout('high', (deadline) =>
          match.change({ decide, isIdempotent: true }, deadline),
        )
        return
      } catch (error) {
        if (error instanceof MatchRejectedError && error.code === 'rules_failed' && !isPaused())
          throw new TaskFailedError('rejected', 'the rules failed or returned an error for the answer')
        if (writes === MAX_WRITES)
          throw new Error(`cannot update the match: ${errorMessage(error)}`, { cause: error })
      }

      const delayMs = backoffMs(runtime.random('tasks'), writes, FIRST_WRITE_RETRY_MS, MAX_WRITE_RETRY_MS)
      do await runtime.sleep(delayMs, signal)
      while ((outageMonitor.isInOutage || isPaused()) && !signal.aborted)
    }
  }

  #recordFailure({ row: { matchId, queue }, task }: Attempt, error: unknown): void {
    const { metrics, log } = this.#deps
    const outcome = error instanceof TaskFailedError ? error.outcome : 'error'
    metrics?.taskFinished(queue, outcome)
    if (task.attempt >= STUCK_FROM_ATTEMPT) metrics?.taskStuck(queue, outcome)
    if (!this.#logLines.tryCharge(queue, 1)) return

    const { failure, stack } = describeThrown(error)
    log.error('a task failed and will run again', {
      match_id: matchId,
      queue,
      attempt: task.attempt,
      outcome,
      error: failure,
      stack: outcome === 'error' ? stack : undefined,
    })
  }

  #end(attempt: Attempt): void {
    const { matchId, version } = attempt.row
    if (this.#attempts.get(matchId) !== attempt) return

    this.#attempts.delete(matchId)
    this.#endedAttempts.setAsNewest(matchId, { attemptKey: attemptKey(attempt.task), version })
    attempt.canceled.abort()
  }

  #stop(): void {
    for (const attempt of this.#attempts.values()) this.#end(attempt)
    for (const deadline of this.#hookDeadlines) deadline.cancel('the server is stopping')
  }
}

function attemptKey({ id, attempt }: PendingTask): string {
  return `${id} ${attempt}`
}

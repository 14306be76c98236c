// A task is work that the rules cannot do themselves, such as a long search or a call to a service. The match's row has
// the pending task, and names the server that runs it.
// This file changes the row, and `task-runner.ts` calls the studio's hook. See docs/decisions/0023-tasks.md.
import { fnv1a } from '../../../base/rng.ts'
import type { PeerMonitor } from '../../regions/outages/peer-monitor.ts'
import { isRunningWithRules, type Match, type PendingTask, type RulesMatch } from '../match.ts'
import { type MatchClock, matchTimeMs } from '../rules/match-clock.ts'
import { toJson } from '../rules/to-json.ts'

/** Applies to a task, and to its answer. */
export const MAX_TASK_BYTES = 4 * 1024
export const TASK_STARTS_PER_SECOND = 2
/**
 * Limits what a match can cost while no player takes part.
 * Retries do not count, or a long outage would strand the match.
 */
export const MAX_TASKS_WITHOUT_MOVE = 200
export const TASK_TIMEOUT_MS = 30_000
/** Leaves time to commit the answer. It doubles with each attempt. */
export const FIRST_TASK_RETRY_MS = TASK_TIMEOUT_MS + 10_000
/**
 * Retries end when the match expires. The range of the alert `GamemeshTasksFailing` must span three of these delays.
 */
export const MAX_TASK_RETRY_MS = 10 * 60_000
/**
 * If the runner is gone, only this share of the delay applies.
 * A task that crashes its servers therefore still backs off.
 */
const GONE_RUNNER_SHARE = 0.1
/** A server without the hook can only fail, so it leaves the other servers' sweeps this long to take over first. */
const MISSING_HOOK_DELAY_MS = 30_000

export interface TakeoverDeps {
  readonly runId: string
  readonly clock: MatchClock
  readonly peers: Pick<PeerMonitor, 'isGone'>
  readonly tasks: { readonly hasHook: boolean; readonly reloadedAtMs: number }
}

export function pendingTask(match: Match | undefined): PendingTask | undefined {
  return match && isRunningWithRules(match) ? match.task : undefined
}

export function isTaskWaitingForMove(match: Match | undefined): boolean {
  const task = pendingTask(match)
  return task !== undefined && !task.run
}

/** Throws unless the value is JSON within the size limit. */
export function serializeAnswer(answer: unknown): string {
  return toJson('answer', answer, MAX_TASK_BYTES)
}

/**
 * Applies the `task` that the rules returned.
 * An identical task stays pending, so that a player cannot restart a paid call.
 */
export function requestTask(match: RulesMatch, requested: unknown, nowMs: number): RulesMatch {
  if (requested === undefined) return match
  if (requested === null) return { ...match, task: undefined }

  const json = toJson('task', requested, MAX_TASK_BYTES)
  if (json === match.task?.json) return match

  // The ID includes a time, because a restore from a backup reuses state versions.
  const id = `${match.matchId}_${match.stateVersion}_${nowMs}`
  return { ...match, task: { id, json, createdAtMs: nowMs, attempt: 0 } }
}

/** Call this after each event. It gives a task that has no runner to the server that is about to write the row. */
export function assignTask(match: Match, isMove: boolean, runId: string, nowMs: number): Match {
  if (!isRunningWithRules(match)) return match

  const next = isMove && match.taskRunCount ? { ...match, taskRunCount: 0 } : match
  const { task, taskRunCount = 0 } = next
  if (!task || task.run || taskRunCount >= MAX_TASKS_WITHOUT_MOVE) return next
  return startAttempt({ ...next, taskRunCount: taskRunCount + 1 }, task, runId, nowMs)
}

/** Returns the wall time at which the task runs again, unless it has an answer by then. A pause postpones that time. */
export function taskRetryAtMs(clock: MatchClock, match: Match, nowMs: number): number {
  if (!isRunningWithRules(match) || !match.task?.run || match.timerFailure) return Infinity
  return match.task.run.retryAtMs + clock.settle(match, nowMs).clock.pausedMs
}

/** Returns the wall time from which this server may take over a task that the schedule retries at `retryAtMs`. */
export function takeoverAtMs({ peers, tasks }: TakeoverDeps, match: Match, retryAtMs: number): number {
  if (!isRunningWithRules(match) || !match.task?.run || match.timerFailure) return Infinity

  const { attempt, run: assignment } = match.task
  if (assignment.startAtMs < tasks.reloadedAtMs) return tasks.reloadedAtMs
  if (!tasks.hasHook) return retryAtMs + MISSING_HOOK_DELAY_MS
  if (!peers.isGone(assignment.server)) return retryAtMs
  return Math.min(retryAtMs, assignment.startAtMs + retryDelayMs(match, attempt, GONE_RUNNER_SHARE))
}

export function isTakeoverDue(deps: TakeoverDeps, match: Match, nowMs: number): boolean {
  return (
    takeoverAtMs(deps, match, taskRetryAtMs(deps.clock, match, nowMs)) <= nowMs &&
    deps.clock.ensureCurrent(match)
  )
}

/** Makes this server the runner of an overdue task. A failed hook and a failed server both lead here. */
export function takeOverIfDue(deps: TakeoverDeps, match: Match, nowMs: number): Match {
  if (!isRunningWithRules(match) || !match.task || !isTakeoverDue(deps, match, nowMs)) return match

  // Settling the row's clock would lose the pause for a failure that this server has not detected yet.
  const started = startAttempt(deps.clock.settle(match, nowMs), match.task, deps.runId, nowMs)
  return { ...started, clock: match.clock, expiresAtMs: match.expiresAtMs }
}

/**
 * Postpones the takeover, unless another server has already taken over.
 * It restores `attempt`, because waiting is not a failure.
 */
export function extendAttempt(
  { runId, clock }: Pick<TakeoverDeps, 'runId' | 'clock'>,
  match: Match,
  attempt: number,
  nowMs: number,
): Match {
  if (!isRunningWithRules(match) || match.task?.run?.server !== runId) return match

  const retryAtMs = matchTimeMs(clock.settle(match, nowMs)) + retryDelayMs(match, attempt)
  return { ...match, task: { ...match.task, attempt, run: { ...match.task.run, retryAtMs } } }
}

/** The match's clock must be settled. */
function startAttempt(match: RulesMatch, task: PendingTask, server: string, nowMs: number): RulesMatch {
  // A start that is still ahead belongs to an attempt that this one replaces.
  const startsMs = match.taskStartsMs?.filter((atMs) => atMs <= nowMs) ?? []
  const startAtMs = Math.max(nowMs, (startsMs.at(-TASK_STARTS_PER_SECOND) ?? -Infinity) + 1_000)
  const attempt = task.attempt + 1
  const retryAtMs = matchTimeMs(match) + retryDelayMs(match, attempt)

  return {
    ...match,
    task: { ...task, attempt, run: { server, startAtMs, retryAtMs } },
    taskStartsMs: [...startsMs, startAtMs].slice(-TASK_STARTS_PER_SECOND - 1),
  }
}

/** Adds up to 10% of jitter. It comes from the match ID, so that every server computes the same delay. */
function retryDelayMs({ matchId }: RulesMatch, attempt: number, share = 1): number {
  const delayMs = Math.min(share * FIRST_TASK_RETRY_MS * 2 ** (attempt - 1), MAX_TASK_RETRY_MS)
  return Math.round(delayMs * (1 + (fnv1a(matchId) % 100) / 1_000))
}

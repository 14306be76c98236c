// Checks whether the stored matches would survive a new queue file and new rules. `gamemesh doctor` prints the result.
import { errorMessage } from '../../base/errors.ts'
import { silentLogger } from '../../base/logger-port.ts'
import { type Runtime, withDeadline } from '../../base/runtime-port.ts'
import { RulesRejectedError, RulesThrottledError } from './errors.ts'
import type { MatchConfig, MatchConfigs } from './match-config.ts'
import {
  type ActiveMatch,
  isActive,
  isEmpty,
  isRunningWithRules,
  isSupported,
  type Match,
  type RulesMatch,
} from './match.ts'
import type { MatchScanner, ScannedMatch } from './ports.ts'
import { currentMembers, leaveMatch } from './roster.ts'
import { expiryTimeMs, matchTimeMs } from './rules/match-clock.ts'
import { QueueRules, RulesFailedError } from './rules/queue-rules.ts'
import { reduce } from './rules/reduce.ts'
import type { RulesRunner } from './rules/rules-runner.ts'
import { TIMEOUT_MS } from './rules/time-budget.ts'

/** The scan continues after a queue's sample is full, so that it also finds the matches of rare queues. */
export const MAX_CHECKED_PER_QUEUE = 200
const MAX_PROBLEMS_PER_QUEUE = 10
/** Limits the statements of a scan, which reads one page at a time. */
const PAGES_PER_SECOND = 50
const PAGE_TIMEOUT_MS = 10_000
/** A busy machine can interrupt a call that is fast. */
const MAX_CALL_ATTEMPTS = 4
const RETRY_MS = 500
const MAX_MESSAGE_LENGTH = 200

export type QueueChange = 'missing' | 'async_changed' | 'rules_added' | 'rules_removed' | 'allocator_removed'

export interface RulesFailure {
  readonly step: 'view' | 'spectate' | 'timer' | 'leave' | 'away'
  readonly message: string
  /** The top of the rules' stack. */
  readonly frame: string | undefined
  readonly isTimeout: boolean
}

export interface AffectedMatches {
  readonly exampleId: string
  count: number
}

export interface QueueCheck {
  /** The number of matches and lobbies that have not ended. */
  openCount: number
  /** The number of matches on which the rules ran. */
  checkedCount: number
  readonly problems: Map<string, AffectedMatches & { readonly cause: QueueChange | RulesFailure }>
}

export interface RolloutCheck {
  /** Has every configured queue, and every queue with an open match. */
  readonly queues: Map<string, QueueCheck>
  /** The matches that this version cannot read. */
  unreadable: AffectedMatches | undefined
  rowCount: number
  /** False if the scan stopped at its limit. */
  isComplete: boolean
}

export interface RolloutCheckDeps {
  readonly store: MatchScanner
  readonly queues: MatchConfigs
  readonly runtime: Runtime
}

/** Reads stored matches for about `limitMs` at most, and tries `queues` on the open ones. It saves nothing. */
export async function checkRollout(
  { store, queues, runtime }: RolloutCheckDeps,
  limitMs: number,
): Promise<RolloutCheck> {
  const result: RolloutCheck = {
    queues: new Map(queues.keys().map((name) => [name, emptyCheck()])),
    unreadable: undefined,
    rowCount: 0,
    isComplete: false,
  }
  const endsAtMs = runtime.monotonicNowMs() + limitMs
  const hasTime = () => runtime.monotonicNowMs() < endsAtMs

  let cursor: string | undefined
  for (let pages = 0; pages < (limitMs / 1_000) * PAGES_PER_SECOND && hasTime(); pages++) {
    const { rows, next } = await withDeadline(runtime, PAGE_TIMEOUT_MS, (deadline) =>
      store.scanMatches(cursor, deadline),
    )
    for (const row of rows) {
      if (!hasTime()) return result

      result.rowCount += 1
      const match = parseOpenMatch(row, runtime.wallNowMs())
      if (match === 'unreadable') (result.unreadable ??= { exampleId: row.matchId, count: 0 }).count += 1
      else if (match) {
        const check = result.queues.get(match.queue) ?? emptyCheck()
        result.queues.set(match.queue, check)
        await checkMatch(match, queues.get(match.queue), check, runtime)
      }
    }
    if (next === undefined) return { ...result, isComplete: true }
    cursor = next
  }
  return result
}

function emptyCheck(): QueueCheck {
  return { openCount: 0, checkedCount: 0, problems: new Map() }
}

function parseOpenMatch(
  { version, data }: ScannedMatch,
  nowMs: number,
): ActiveMatch | 'unreadable' | undefined {
  try {
    const match: Match = { ...JSON.parse(data), version }
    if (!isSupported(match)) return 'unreadable'
    // An expired match keeps its status until a server reads it.
    return isActive(match) && !isEmpty(match) && nowMs < match.expiresAtMs ? match : undefined
  } catch {
    return 'unreadable'
  }
}

async function checkMatch(
  match: ActiveMatch,
  queue: MatchConfig | undefined,
  check: QueueCheck,
  runtime: Runtime,
): Promise<void> {
  check.openCount += 1
  const record = (key: string, cause: QueueChange | RulesFailure) => {
    const known = check.problems.get(key)
    if (known) known.count += 1
    else if (typeof cause === 'string' || check.problems.size < MAX_PROBLEMS_PER_QUEUE)
      check.problems.set(key, { cause, exampleId: match.matchId, count: 1 })
  }

  const change = findChange(match, queue)
  if (change) return record(change, change)
  if (!queue?.rules || !isRunningWithRules(match) || !needsMoreMatches(check)) return

  check.checkedCount += 1
  // The rules' console output can contain the state.
  const runner = queue.rules.createRunner(silentLogger)
  // A bug usually fails every member's view, and counts once for the match.
  const failures = new Map<string, RulesFailure>()
  for (const call of listCalls(match, queue)) {
    const failure = await tryCall(call, runner, runtime)
    if (failure) failures.set(`${failure.step} ${failure.frame ?? failure.message}`, failure)
    if (failure?.isTimeout) break
  }
  for (const [key, failure] of failures) record(key, failure)
}

/** Rules that time out would use up the time of the other queues. */
function needsMoreMatches({ checkedCount, problems }: QueueCheck): boolean {
  const hasTimedOut = problems.values().some(({ cause }) => typeof cause !== 'string' && cause.isTimeout)
  return checkedCount < MAX_CHECKED_PER_QUEUE && !hasTimedOut
}

function findChange(match: ActiveMatch, queue: MatchConfig | undefined): QueueChange | undefined {
  if (!queue) return 'missing'
  // A lobby gets its mode from the queue when it starts.
  if (match.status !== 'lobby') {
    if (isRunningWithRules(match) && !queue.rules) return 'rules_removed'
    if (!isRunningWithRules(match) && queue.rules) return 'rules_added'
    if (match.hosting && queue.allocator === undefined) return 'allocator_removed'
  }
  return match.isAsync === queue.isAsync ? undefined : 'async_changed'
}

type Call = readonly [step: RulesFailure['step'], run: (rules: QueueRules) => unknown]

/** Lists the calls that could be next for this state, except for moves, which only a player can choose. */
function* listCalls(match: RulesMatch, queue: MatchConfig): Generator<Call> {
  const { matchId, stateJson, timerAtMs, clock } = match
  const members = currentMembers(match)
  const nowMs = matchTimeMs(match)
  const view = (userId?: string) => (rules: QueueRules) =>
    rules.call(matchId, matchId, { stateJson, userId, nowMs })

  for (const { userId } of members) yield ['view', view(userId)]
  if (queue.rules?.hasSpectate) yield ['spectate', view()]

  if (timerAtMs !== undefined && timerAtMs <= expiryTimeMs(match)) {
    // The rules can rely on a timer never being early.
    const settledAtMs = Math.max(clock.settledAtMs, timerAtMs + clock.pausedMs)
    const due = { ...match, timerAtMs: undefined, clock: { ...clock, settledAtMs } }
    yield ['timer', (rules) => reduce(rules, due, { type: 'timer' }, settledAtMs)]
  }

  const { userId } = members.find(({ away }) => !away) ?? {}
  if (userId === undefined) return

  const left = leaveMatch(match, userId, clock.settledAtMs)
  if (isRunningWithRules(left))
    yield ['leave', (rules) => reduce(rules, left, { type: 'leave', userId }, clock.settledAtMs)]
  if (queue.awayMs !== undefined)
    yield ['away', (rules) => reduce(rules, match, { type: 'away', userId }, clock.settledAtMs)]
}

async function tryCall(
  [step, run]: Call,
  runner: RulesRunner,
  runtime: Runtime,
): Promise<RulesFailure | undefined> {
  for (let attempt = 0; attempt < MAX_CALL_ATTEMPTS; attempt++) {
    if (attempt > 0) await runtime.sleep(RETRY_MS)
    try {
      // Each call gets a new time budget, because a budget would throttle a long series of calls.
      run(new QueueRules(runner, runtime))
      return undefined
    } catch (error) {
      const failure = error instanceof RulesFailedError ? error : undefined
      if (error instanceof RulesThrottledError || failure?.reason === 'timeout') continue

      const prefix = error instanceof RulesRejectedError ? 'it returned an error: ' : ''
      const message = prefix + withoutState(errorMessage(error))
      return { step, message, frame: failure?.rulesStack?.split('\n')[0], isTimeout: false }
    }
  }
  return { step, message: `it ran for more than ${TIMEOUT_MS} ms`, frame: undefined, isTimeout: true }
}

/** Cuts a message where JSON begins, because rules often put their state into an error. */
function withoutState(message: string): string {
  return message
    .replace(/[[{]\s*[-"[{\d].*/s, '…')
    .replace(/\s+/g, ' ')
    .slice(0, MAX_MESSAGE_LENGTH)
}

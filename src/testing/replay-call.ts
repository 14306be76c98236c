import { RulesRejectedError } from '../backend/matches/errors.ts'
import { draftMatch, startWithRules } from '../backend/matches/life-cycle.ts'
import { QueueRules, RulesFailedError } from '../backend/matches/rules/queue-rules.ts'
import { hasRecipient, reduce } from '../backend/matches/rules/reduce.ts'
import type { RulesRunner } from '../backend/matches/rules/rules-runner.ts'
import type { RulesContext, RulesEvent } from '../backend/matches/rules/rules.ts'
import { PERMISSIVE_QUEUE, toMember } from '../backend/matchmaking/standalone-match.ts'
import { errorMessage } from '../base/errors.ts'
import { parseWithEscapedKeys } from '../base/exact-json.ts'
import { type LogFields, silentLogger } from '../base/logger-port.ts'
import { printable } from '../base/printable.ts'
import { loadTestRules } from './load-rules.ts'
import { throwFailure, toMaxStateBytes } from './test-match.ts'
import { TestRunner } from './test-runner.ts'

/** The input of one call of the rules, as `gamemesh matches debug` writes it. */
export interface RecordedCall extends Partial<Omit<RulesContext, 'random'>> {
  /** An event for `reduce`, or a call of `view` or `spectate`. */
  readonly event:
    | RulesEvent
    | { readonly type: 'view'; readonly userId: string }
    | { readonly type: 'spectate' }
  readonly state: unknown
  /** The user IDs of the members who have left. */
  readonly left?: readonly string[]
  /** What `random()` returns, in order. Further numbers come from a fixed seed. */
  readonly random?: readonly number[]
  /** The match's `max_state_kib`. Defaults to 16. */
  readonly maxStateKib?: number
}

/**
 * Repeats one call with a server's checks, and throws a `RulesBugError` if it fails.
 * Returns the new state or the view as `state`, or the `error` that the player would get.
 */
export async function replayCall(
  rules: string | URL,
  call: RecordedCall,
): Promise<{ state?: unknown; error?: string }> {
  const info = (_message: string, fields?: LogFields) =>
    // oxlint-disable-next-line no-console -- test runners show console output next to its test
    console.log(String(fields?.['output']).replace(/[^\n]+/g, printable))
  const runner = new TestRunner(loadTestRules(rules), { ...silentLogger, info })
  try {
    return { state: parseWithEscapedKeys(runCall(runner, call)) }
  } catch (error) {
    if (error instanceof RulesRejectedError && hasRecipient(call.event)) return { error: error.message }
    const stack = error instanceof RulesFailedError ? error.rulesStack : undefined
    return throwFailure('', { step: call.event.type, error: errorMessage(error), stack })
  }
}

function runCall(runner: RulesRunner, call: RecordedCall): string {
  const { event, nowMs = 0, queue = 'test', players = [], left = [], random = [] } = call
  const recorded = {
    stateJson: JSON.stringify(call.state),
    playersJson: JSON.stringify(players),
    settingsJson: JSON.stringify(call.settings ?? null),
    previousSummaryJson: JSON.stringify(call.previousSummary ?? null),
    nowMs,
    seed: { secret: 'replay', eventNumber: 0, stream: '', draws: random },
    maxStateBytes: toMaxStateBytes(call.maxStateKib),
  }
  const run: RulesRunner['run'] = (id, input, limitMs) => runner.run(id, { ...input, ...recorded }, limitMs)
  const rules = new QueueRules({ run }, { monotonicNowMs: () => 0 })
  if (event.type === 'view') return rules.call('test', '', { ...recorded, userId: event.userId }).json
  if (event.type === 'spectate') return rules.call('test', '', { ...recorded, userId: undefined }).json

  // The rules get the recorded input, so this match only serves to check what they return.
  const config = { ...PERMISSIVE_QUEUE, name: queue, teams: 1, rules: undefined }
  const members = [...left, ...players.map(({ userId }) => userId)].map((id) => toMember(id, 0, nowMs))
  const match = startWithRules(draftMatch('test', config, '', [], members), config, '', nowMs)
  return reduce(rules, match, event, nowMs).stateJson
}

// The public API of `gamemesh/testing`. See docs/build/testing-rules.md.
import type { Rules } from '../backend/matches/rules/rules.ts'
import { loadTestRules } from './load-rules.ts'
import type { RulesModule } from './module-types.ts'
import { type MatchOptions, TestMatch } from './test-match.ts'

export type { EndReason } from '../backend/matches/match.ts'
export { type RecordedCall, replayCall } from './replay-call.ts'
export { RulesBugError } from './rules-bug.ts'
export type { MatchOptions, TestLogEntry, TestMatch, TestNotification, TestPlayer } from './test-match.ts'

/**
 * Loads a rules module as a server does, and starts a match. A relative path starts at the working directory.
 * Pass `typeof rules` to check the types of the state, moves, views, log entries, tasks and answers.
 *
 * @example
 * ```ts
 * import type * as rules from './rules.ts'
 *
 * const match = await startMatch<typeof rules>('rules.ts', { players: ['alice', 'bob'] })
 * const [first] = match.turn
 *
 * match.move(first, 3)
 * match.advance(60_000)
 *
 * assert.deepEqual(match.result, { winner: first, reason: 'timeout' })
 * ```
 */
export async function startMatch<Module extends RulesModule = Rules>(
  rules: string | URL,
  options: MatchOptions,
): Promise<TestMatch<Module>> {
  // oxlint-disable-next-line no-console -- test runners show console output next to its test
  return new TestMatch(loadTestRules(rules), options, (line) => console.log(line))
}

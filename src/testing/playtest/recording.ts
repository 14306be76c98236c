import { LeakError } from '../leaks/leak-error.ts'
import type { TestRules } from '../load-rules.ts'
import { RulesBugError } from '../rules-bug.ts'
import { catchRejection, type MatchOptions, TestMatch, type TestPlayer } from '../test-match.ts'
import { runWithPauses, yieldOrAbort } from './yield.ts'

/** A call of a `TestMatch` method. An answer from the studio's hook also has its task, which is not an argument. */
export type Action =
  | readonly [method: 'move', userId: string, move: unknown]
  | readonly [method: 'leave' | 'away' | 'back' | 'moves', userId: string]
  | readonly [method: 'answer', answer: unknown, taskJson?: string]
  | readonly [method: 'join', player: TestPlayer]
  | readonly [method: 'advance', ms: number]
  | readonly [method: 'assertTimerFits', maxMinutes: number]
  | readonly [method: 'assertTimerFits' | 'assertNotStuck' | 'assertNoModuleState']
  | readonly [method: 'assertNoLeak', samples: number]

export interface Step {
  readonly action: Action
  /** A rejected action is recorded too, because it can change a variable of the module. */
  isRejected: boolean
}

/** A bug and how to reproduce it. The last step throws, or the start if there are no steps. */
export interface Finding {
  readonly message: string
  readonly leakChannel?: string
  readonly options: MatchOptions
  readonly steps: readonly Step[]
}

/** Returns the error if the action was rejected. Throws if the playtest is interrupted. */
export type Act = (...action: Action) => Promise<Error | undefined>

/** Starts a match and lets `play` act on it. Returns the first bug that occurs. */
export async function record(
  rules: TestRules,
  options: MatchOptions,
  signal: AbortSignal,
  play: (act: Act, match: TestMatch) => Promise<void>,
): Promise<Finding | undefined> {
  const steps: Step[] = []
  try {
    const match = new TestMatch(rules, options)
    const act: Act = async (...action) => {
      await yieldOrAbort(signal)
      const step = { action, isRejected: false }
      steps.push(step)
      const rejection = await perform(match, action, signal)
      if (rejection) checkHookAnswer(match, action, rejection)
      step.isRejected = rejection !== undefined
      return rejection
    }

    await play(act, match)
    return undefined
  } catch (error) {
    if (error instanceof LeakError)
      return { message: error.message, leakChannel: error.channel, options, steps }
    if (error instanceof RulesBugError) return { message: error.message, options, steps }
    throw error
  }
}

async function perform(
  match: TestMatch,
  [method, ...values]: Action,
  signal: AbortSignal,
): Promise<Error | undefined> {
  if (method !== 'assertNoLeak' && method !== 'assertNoModuleState' && method !== 'assertNotStuck')
    return catchRejection(() => Reflect.apply(match[method], match, values))

  await runWithPauses(Reflect.apply(TestMatch.pausable(match)[method], undefined, values), signal)
  return undefined
}

/** The rules must accept the hook's answer, unless shrinking has changed the task. */
function checkHookAnswer(match: TestMatch, [method, , taskJson]: Action, rejection: Error): void {
  if (method === 'answer' && taskJson === JSON.stringify(match.task))
    throw new RulesBugError(`the rules rejected an answer from onTask with "${rejection.message}"`)
}

/** Identifies a leak by its channel, and another bug by its source line, or else by its message without the values. */
export function bugKey({ message, leakChannel }: Finding): string {
  const [summary = '', frame] = message.split('\n')
  return leakChannel ?? frame ?? summary.replace(/\d+|".*"/g, '')
}

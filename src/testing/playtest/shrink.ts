import type { TestRules } from '../load-rules.ts'
import { bugKey, type Finding, record, type Step } from './recording.ts'

/** The work is limited in steps instead of time, so that a seed always gives the same report. */
const MAX_REPLAYED_STEPS = 30_000
/** The leak check at the end of a replay costs about as much as this many steps. */
const LEAK_CHECK_STEPS = 300
/** Removing one turn often makes the later ones illegal, but removing a whole round does not. */
const MAX_ROUND_LENGTH = 8

/** Removes steps for as long as the same bug occurs. If the signal is aborted, returns the best result so far. */
export async function shrink(rules: TestRules, original: Finding, signal: AbortSignal): Promise<Finding> {
  let best = original
  let budget = MAX_REPLAYED_STEPS

  async function tryOnly(steps: readonly Step[]): Promise<boolean> {
    budget -= steps.length + (original.leakChannel ? LEAK_CHECK_STEPS : 0)
    const found = await record(rules, original.options, signal, async (act, match) => {
      for (const { action } of steps) {
        // The step that requested an answer's task may have been removed.
        if (action[0] !== 'answer' || match.awaitsAnswer) await act(...action)
      }
    })
    if (!found || bugKey(found) !== bugKey(original)) return false

    best = found
    return true
  }

  async function removeRuns(length: number): Promise<void> {
    const stride = length > MAX_ROUND_LENGTH ? length : 1
    for (let start = 0; start + length < best.steps.length && budget > 0;)
      if (!(await tryOnly(best.steps.toSpliced(start, length)))) start += stride
  }

  try {
    await tryOnly(best.steps.filter(({ isRejected }) => !isRejected))
    await tryOnly(mergeWaits(best.steps))

    for (let before = Infinity; best.steps.length < before;) {
      before = best.steps.length
      for (let length = before - 1; length > 0; length = nextLength(length)) await removeRuns(length)
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
  return best
}

function nextLength(length: number): number {
  return length > 2 * MAX_ROUND_LENGTH ? Math.floor(length / 2) : Math.min(length - 1, MAX_ROUND_LENGTH)
}

/** Replaces all waits with one at the end, which a bug in a timer still needs. */
function mergeWaits(steps: readonly Step[]): Step[] {
  const totalMs = steps.reduce((sum, { action }) => sum + (action[0] === 'advance' ? action[1] : 0), 0)
  const others = steps.filter(({ action }) => action[0] !== 'advance')
  return [...others, { action: ['advance', totalMs], isRejected: false }]
}

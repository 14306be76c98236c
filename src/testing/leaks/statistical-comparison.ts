// Decides whether a difference after an event is a leak. Games reveal secrets on purpose all the time, so each step
// below excuses one way of doing that.
// In doubt, we report nothing: a developer who has seen a false alarm stops reading the reports.
import { parseWithEscapedKeys } from '../../base/exact-json.ts'
import type { RandomStream } from '../../base/rng.ts'
import { compareViews } from './exact-comparisons.ts'
import { firstDifference, jsonAt, type Path, replaceAt } from './json-paths.ts'
import { fieldLeak } from './leak-error.ts'
import type { Observer, World } from './observer.ts'
import type { SecondWorld } from './second-worlds.ts'
import { type Change, changeAll, hiddenDifferences } from './secrets.ts'

/** An unrelated field predicts a coin correctly this many times in both worlds only once in 16 million comparisons. */
const MIN_PREDICTIONS = 12
/** A strong hint, such as "a high card", can be right 12 times in a row. This many repeats give it time to be wrong. */
const MIN_REPEATS = 300
/** Enough for one card out of 52 to recur `MIN_PREDICTIONS` times. */
const MAX_REPEATS = 2_000

interface Experiment {
  readonly observer: Observer
  /** The field that differs in what the player has received, such as `log[0].card`. */
  readonly field: Path
  /** Whether each repeat also deals the secrets again, in addition to drawing other random numbers. */
  readonly redeals: boolean
  /** True if the worlds differ in a random number, and not in a secret that existed before. */
  readonly isDrawn: boolean
  readonly random: RandomStream
}

export function compareOutcomes(observer: Observer, second: SecondWorld, random: RandomStream): void {
  // Step 1: the match must continue in both worlds. When it ends, everyone may show their cards.
  const { real } = observer
  if (!real.after || !second.after) return
  const field = firstDifference(real.after.received, second.after.received)
  if (!field) return

  // Step 2: what we changed must still be secret. This excuses a card that Bob plays, but not one that he draws.
  const secondSecrets = observer.secrets(second.after.stateJson)
  const differences = Array.isArray(secondSecrets)
    ? hiddenDifferences(observer.secretsAfter, secondSecrets)
    : []
  if (differences.length === 0 || (second.changes && !haveSameValues(second.changes, differences))) return

  // Step 3: if the states differ in more than their secrets, the rules may have stored a hint on purpose, such as "Bob
  // has no hearts". A hint tells our two worlds apart, but it does not name Bob's card among all possible deals. The
  // field must then pass step 4 in other deals too. The same goes for a changed random number, which can decide a hint.
  const differsElsewhere = replaceAt(real.after.stateJson, differences) !== second.after.stateJson
  const isDrawn = !second.changes
  const redeals = differsElsewhere || isDrawn

  // Step 4: the field must predict the secret when the event is repeated. At a showdown, Bob shows his king, and the
  // deck is shuffled. With the same random numbers, the king always lands in the same place. With others, it does not.
  const experiment = { observer, field, redeals, isDrawn, random }
  const predictedInReal = findPredicted(experiment, real, differences)
  const predictedInBoth = findPredicted(experiment, second, predictedInReal)
  if (predictedInBoth.length === 0) return

  // If the views alone show the leak, the report can be certain of it.
  compareViews(observer, differences)
  const received = [real.after.received, second.after.received] as const
  throw fieldLeak(observer.userId, predictedInBoth, field, received, 'statistical')
}

/** Ignores the paths, because an event can move a secret, for example from the deck to a hand. */
function haveSameValues(a: readonly Change[], b: readonly Change[]): boolean {
  const valuesOf = (changes: readonly Change[]) =>
    String(changes.map(({ from, to }) => `${from} ${to}`).sort())
  return valuesOf(a) === valuesOf(b)
}

/**
 * Repeats the event, and looks at the repeats in which the player receives the same field as in `world`. A secret is
 * predicted if, in all of those, it has the same value as in `world`.
 */
function findPredicted(experiment: Experiment, world: World, candidates: readonly Change[]): Change[] {
  const { field, redeals, isDrawn } = experiment
  const original = statesOf(world)
  const predictions = new Map(candidates.map((secret) => [secret, 0]))

  for (let count = 0; count < MAX_REPEATS && predictions.size > 0; count++) {
    const repeat = repeatEvent(experiment, world)
    // The deals that the rules cannot handle could be the very ones that contradict the prediction.
    if (repeat.hasFailed) return []
    if (!repeat.after || jsonAt(repeat.after.received, field) !== jsonAt(world.after?.received, field))
      continue

    const repeated = statesOf(repeat)
    for (const [secret, correctCount] of predictions) {
      // Bob has drawn a new first card. In another deal, he draws a new third one, which says nothing about the first.
      if (isDrawn && hasChanged(original, secret) && !hasChanged(repeated, secret)) continue

      const isCorrect = jsonAt(repeated.after, secret.path) === jsonAt(original.after, secret.path)
      if (isCorrect) predictions.set(secret, correctCount + 1)
      else predictions.delete(secret)
    }

    // We swapped Bob's king with Cy's seven. Bob shows his card and shuffles it away, while Cy keeps hers. Within these
    // two deals, his card always predicts hers, but only because of our swap. Both cards must therefore be predicted.
    if (!redeals && predictions.size < candidates.length) return []

    const predicted = candidates.filter((secret) => (predictions.get(secret) ?? 0) >= MIN_PREDICTIONS)
    if (predicted.length > 0 && count >= MIN_REPEATS) return predicted
  }
  return []
}

function repeatEvent({ observer, redeals, random }: Experiment, { call }: World): World {
  const stateJson = redeals
    ? replaceAt(call.stateJson, changeAll(observer.secretsBefore, random))
    : call.stateJson
  const seed = { ...observer.real.call.seed, stream: ` repeat ${random.next()}` }
  return observer.play({ ...call, stateJson, seed })
}

function statesOf({ call, after }: World) {
  return {
    before: parseWithEscapedKeys(call.stateJson),
    after: parseWithEscapedKeys(after?.stateJson ?? 'null'),
  }
}

function hasChanged({ before, after }: ReturnType<typeof statesOf>, { path }: Change): boolean {
  return jsonAt(before, path) !== jsonAt(after, path)
}

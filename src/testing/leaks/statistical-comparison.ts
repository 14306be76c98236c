// Decides whether a difference after an event is a leak. Games reveal secrets on purpose all the time, so each step
// below excuses one way of doing that.
// In doubt, we report nothing: a developer who has seen a false alarm stops reading the reports.
import type { RandomStream } from '../../base/rng.ts'
import type { Pausable } from '../pausable.ts'
import { type Difference, hiddenDifferences } from './differences.ts'
import { compareViews } from './exact-comparisons.ts'
import { differingFields, jsonAt, type Path } from './json-paths.ts'
import { decisiveChanges, fieldLeak } from './leak-error.ts'
import type { Observer, World } from './observer.ts'
import { type Clue, type Prediction, testPredictions } from './predictions.ts'
import type { SecondWorld } from './second-worlds.ts'
import { applyChanges, type Change, changeAll } from './secrets.ts'

interface Comparison {
  readonly observer: Observer
  readonly second: SecondWorld
  readonly random: RandomStream
}

export function* compareOutcomes(observer: Observer, second: SecondWorld, random: RandomStream): Pausable {
  // Step 1: the match must continue in both worlds. When it ends, everyone may show their cards.
  const { real } = observer
  if (!real.after || !second.after) return
  const received = [real.after.received, second.after.received] as const
  const fields = differingFields(...received)
  if (fields.length === 0) return

  // Step 2: what we changed must still be secret. This excuses a card that Bob plays, but not one that he draws.
  const secondSecrets = observer.secrets(second.after.stateJson)
  const hidden = Array.isArray(secondSecrets) ? hiddenDifferences(observer.secretsAfter, secondSecrets) : []
  const differences = second.changes ? traceChanges(second.changes, hidden) : hidden
  if (differences.length === 0) return

  // Step 3: if the states differ in more than the secrets that we changed, the rules may have stored a hint on purpose,
  // such as "Bob has no hearts". A hint tells our two worlds apart, but it does not name Bob's card among all possible
  // deals. The same goes for a changed random number or move, which can have a public part and a secret one.
  const places = second.changes ? onePerPlace(differences) : []
  const mayBeHint =
    !second.changes || applyChanges(real.after.stateJson, places.map(toChange)) !== second.after.stateJson

  // Step 4: something that the player receives must predict the secret when the event is repeated.
  const comparison = { observer, second, random }
  const clues = cluesOf(fields)
  const [leak] = yield* mayBeHint
    ? predictDespiteHints(comparison, clues, differences)
    : predictInSameDeal(
        comparison,
        clues.map((clue) => ({ clue, differences: places })),
      )
  if (!leak) return

  // If the views alone show the leak, the report can be certain of it.
  compareViews(observer, places.map(toChange))
  const shown = mayBeHint ? leak.differences : decisiveDifferences(comparison, leak)
  throw fieldLeak(observer, shown.map(toChange), leak.clue.path, received, 'statistical')
}

/**
 * Finds each change among the differences after the event, or returns nothing if one is gone. It compares only values,
 * because an event can move a secret, for example from the deck to a hand.
 */
function traceChanges(changes: readonly Change[], differences: readonly Difference[]): Difference[] {
  const traced = changes.map((change) => differences.filter((difference) => isResultOf(change, difference)))
  return traced.some((found) => found.length === 0) ? [] : traced.flat()
}

function isResultOf({ secret, to }: Change, { real, second }: Difference): boolean {
  return real.json === secret.json && second.json === to
}

/** A card can differ both by its place and by its holder, but we can change each place only once. */
function onePerPlace(differences: readonly Difference[]): Difference[] {
  return [...new Map(differences.map((difference) => [String(difference.real.path), difference])).values()]
}

function toChange({ real, second }: Difference): Change {
  return { secret: real, to: second.json }
}

/**
 * A card can be one field, as in `'KH'`, or several, as in `{ rank: 'K', suit: 'H' }`. Alone, each of those two looks
 * like a hint. A clue is therefore any field or object that differs, and the smallest ones come first.
 */
function cluesOf(fields: readonly Path[]): Clue[] {
  const innermostFirst = fields
    .flatMap((field) => field.map((_, depth) => ({ field, path: field.slice(0, depth + 1) })))
    .sort((a, b) => b.path.length - a.path.length)

  const clues = new Map<string, Clue>()
  for (const parts of Map.groupBy(innermostFirst, ({ path }) => JSON.stringify(path)).values()) {
    const inside = parts.map(({ field }) => field)
    const id = JSON.stringify(inside)
    if (!clues.has(id)) clues.set(id, { path: parts[0]?.path ?? [], fields: inside })
  }
  return [...clues.values()].sort((a, b) => a.fields.length - b.fields.length)
}

function* predictDespiteHints(
  comparison: Comparison,
  clues: readonly Clue[],
  differences: readonly Difference[],
): Pausable<Prediction[]> {
  const copies = yield* predictDrawnCopies(comparison, clues, differences)
  if (copies.length > 0) return copies
  return yield* predictInAllDeals(comparison, likelyPredictions(comparison, clues, differences))
}

/**
 * At a showdown, Bob shows his king, and the deck is shuffled. With the same random numbers, the king always lands in
 * the same place. With others, it does not.
 *
 * If we swapped his king with Cy's seven, which she keeps, then his card always predicts hers, but only because of our
 * swap. A prediction must therefore include both cards.
 */
function predictInSameDeal(
  comparison: Comparison,
  predictions: readonly Prediction[],
): Pausable<Prediction[]> {
  const { observer, second } = comparison
  const inPlace = predictions.map(({ clue, differences }) => ({
    clue,
    differences: differences.map((difference) => ({ ...difference, ignoresPosition: false })),
  }))
  return testPredictions(inPlace, { real: observer.real, second }, ({ call }) => playAgain(comparison, call))
}

/**
 * Bob draws a random card, and the log has that very value. That is no hint, so one deal is enough. Other deals could
 * even hide the leak: the card lands in another place there, and a large hand may have every kind of card anyway.
 */
function* predictDrawnCopies(
  comparison: Comparison,
  clues: readonly Clue[],
  differences: readonly Difference[],
): Pausable<Prediction[]> {
  if (comparison.second.changes || hasOtherMove(comparison)) return []
  return yield* predictInSameDeal(
    comparison,
    singlePredictions(clues, differences).filter((prediction) => isCopy(comparison, prediction)),
  )
}

/**
 * Repeats are expensive, so we test only the predictions that could be leaks. Those are the ones about a secret that we
 * changed, about the order of the same cards, or with a clue that is a copy. If Ann has drawn different cards in the
 * two worlds, for example, then her view and the deck both differ, and that is not suspicious.
 */
function likelyPredictions(
  comparison: Comparison,
  clues: readonly Clue[],
  differences: readonly Difference[],
): Prediction[] {
  return singlePredictions(clues, differences).filter(
    (prediction) =>
      comparison.second.changes ||
      prediction.differences[0]?.hasSameOutline ||
      isCopy(comparison, prediction),
  )
}

function singlePredictions(clues: readonly Clue[], differences: readonly Difference[]): Prediction[] {
  return clues.flatMap((clue) => differences.map((difference) => ({ clue, differences: [difference] })))
}

/** Whether the clue equals the secret in both worlds. */
function isCopy({ observer, second }: Comparison, { clue, differences: [difference] }: Prediction): boolean {
  return (
    difference?.real.json === jsonAt(observer.real.after?.received, clue.path) &&
    difference?.second.json === jsonAt(second.after?.received, clue.path)
  )
}

function hasOtherMove({ observer, second }: Comparison): boolean {
  return second.call.eventJson !== observer.real.call.eventJson
}

/** Each repeat deals the secrets again. If the worlds differ in Bob's move, he also chooses again. */
function* predictInAllDeals(
  comparison: Comparison,
  candidates: readonly Prediction[],
): Pausable<Prediction[]> {
  const { observer, second, random } = comparison
  const isChosen = hasOtherMove(comparison)

  const predictions = yield* testPredictions(candidates, { real: observer.real, second }, ({ call }) => {
    const stateJson = applyChanges(observer.real.call.stateJson, changeAll(observer.secretsBefore, random))
    const dealt = { ...call, stateJson }
    return playAgain(comparison, (isChosen && observer.withListedMove(dealt, random)) || dealt)
  })
  const inPlace = predictions.filter(({ differences: [difference] }) => !difference?.ignoresPosition)
  if (inPlace.length > 0) return inPlace

  // The others predict only who holds a card. If Bob announces that his only card is a heart, then the king of spades
  // must be somewhere in the deck, but most cards are there anyway. Such a prediction counts only if its clue is a
  // copy. It is no leak either if he has shown the king and then shuffled it in, which other random numbers reveal.
  const informative = predictions.filter(
    (prediction) => !prediction.isLikelyAnyway || isCopy(comparison, prediction),
  )
  return yield* predictInSameDeal(comparison, informative)
}

/** Plays the event with other random numbers. */
function playAgain({ observer, random }: Comparison, call: World['call']): World {
  return observer.play({ ...call, seed: { ...observer.real.call.seed, stream: ` repeat ${random.next()}` } })
}

function decisiveDifferences(
  { observer, second }: Comparison,
  { clue, differences }: Prediction,
): Difference[] {
  const decisive = decisiveChanges(second.changes ?? [], (changes) => {
    const { after } = observer.play({
      ...second.call,
      stateJson: applyChanges(observer.real.call.stateJson, changes),
    })
    return jsonAt(after?.received, clue.path) === jsonAt(second.after?.received, clue.path)
  })
  return differences.filter((difference) => decisive.some((change) => isResultOf(change, difference)))
}

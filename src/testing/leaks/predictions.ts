// Repeats an event many times, to find out whether something that a player receives predicts a secret.
import { parseWithEscapedKeys } from '../../base/exact-json.ts'
import type { Pausable } from '../pausable.ts'
import { type Difference, hasSecret } from './differences.ts'
import { jsonAt, type Path } from './json-paths.ts'
import type { World } from './observer.ts'

/** An unrelated field predicts a coin correctly this many times in both worlds only once in 16 million comparisons. */
const MIN_PREDICTIONS = 12
/** A strong hint, such as "a high card", can be right 12 times in a row. This many repeats give it time to be wrong. */
const MIN_REPEATS = 300
/** Enough for one of about 200 cards or moves to recur `MIN_PREDICTIONS` times. */
const MAX_REPEATS = 3_000

const WORLD_NAMES = ['real', 'second'] as const
type WorldName = (typeof WORLD_NAMES)[number]
export type Worlds = Readonly<Record<WorldName, World>>

/** A part of what the player has received, such as `log[0].card`, and its fields that differ between the worlds. */
export interface Clue {
  readonly path: Path
  readonly fields: readonly Path[]
}

/** The claim that a player who sees the clue of one world can conclude that the secrets are those of that world. */
export interface Prediction {
  readonly clue: Clue
  readonly differences: readonly Difference[]
}

/** Counts the repeats of one world. */
interface Tally {
  /** The repeats in which the event was accepted, and the match continued. */
  played: number
  /** The repeats that had the world's clue. */
  predicted: number
  /** The repeats that had the world's secrets, with or without its clue. */
  occurred: number
}

export interface ConfirmedPrediction extends Prediction {
  /** True if the secrets of either world occurred in most repeats, so that a player could guess them without a clue. */
  readonly isLikelyAnyway: boolean
}

type OpenPrediction = Prediction & Readonly<Record<WorldName, Tally>>

/** Returns the predictions that were right often enough in both worlds, and never wrong. */
export function* testPredictions(
  predictions: readonly Prediction[],
  worlds: Worlds,
  repeatEvent: (world: World) => World,
): Pausable<ConfirmedPrediction[]> {
  const newTally = () => ({ played: 0, predicted: 0, occurred: 0 })
  let open = predictions.map((prediction) => ({ ...prediction, real: newTally(), second: newTally() }))
  const fewestPredictions = ({ real, second }: OpenPrediction) => Math.min(real.predicted, second.predicted)
  const isSettled = (prediction: OpenPrediction) =>
    count >= MIN_REPEATS && fewestPredictions(prediction) >= MIN_PREDICTIONS

  let count = 0
  while (!open.every(isSettled)) {
    for (const name of WORLD_NAMES) {
      if (open.length === 0) return []
      yield
      const repeat = repeatEvent(worlds[name])
      // The deals that the rules cannot handle could be the very ones that contradict a prediction.
      if (repeat.hasFailed) return []
      open = tallyRepeat(open, name, worlds[name], repeat)
    }

    // A clue that recurs too rarely to reach the minimum in time would only make us wait.
    count++
    const requiredByNow = Math.min(MIN_PREDICTIONS, Math.floor((count * MIN_PREDICTIONS) / MAX_REPEATS))
    open = open.filter((prediction) => fewestPredictions(prediction) >= requiredByNow)
  }

  return open.map(({ clue, differences, real, second }) => ({
    clue,
    differences,
    isLikelyAnyway: [real, second].some(({ occurred, played }) => occurred > played / 2),
  }))
}

/** Returns the predictions that the repeat has not contradicted. */
function tallyRepeat(
  open: OpenPrediction[],
  name: WorldName,
  world: World,
  { after }: World,
): OpenPrediction[] {
  if (!after) return open

  const state = parseWithEscapedKeys(after.stateJson)
  const isSame = (field: Path) => jsonAt(after.received, field) === jsonAt(world.after?.received, field)
  return open.filter(({ clue, differences, [name]: tally }) => {
    const hasClue = clue.fields.every(isSame)
    const hasSecrets = differences.every((difference) =>
      hasSecret(state, difference[name], difference.ignoresPosition),
    )
    tally.played++
    if (hasClue) tally.predicted++
    if (hasSecrets) tally.occurred++
    return hasSecrets || !hasClue
  })
}

// Finds secrets that reach the wrong player. See docs/decisions/0028-leak-check.md.
//
// Bob holds the king, and the seven is in the deck. The module's `secrets` export says that Ann must not know that. We
// build a second world in which the two cards have traded places, and run the rules in both. If Ann receives anything
// different, she can tell which world she is in, and so she has learned something about Bob's hand.
//
// That is always a leak while the state stays as it is (exact-comparisons.ts). An event, however, may reveal a secret
// on purpose, as when Bob plays his king. A difference after an event needs more evidence (statistical-comparison.ts).
import { seededStream } from '../../base/rng.ts'
import type { Pausable } from '../pausable.ts'
import { pick } from '../playtest/choices.ts'
import { compareErrors, compareViews } from './exact-comparisons.ts'
import { memberIds, type ObservedRules, Observer, type PlayedEvent } from './observer.ts'
import { secondWorlds } from './second-worlds.ts'
import { changeOne, type SecretGroup } from './secrets.ts'
import { compareOutcomes } from './statistical-comparison.ts'

/** A game starts only once, but that event usually deals every card, so even a playtest samples it this often. */
const MIN_START_SAMPLES = 10
/**
 * For each number that the start has drawn, at most this many extra samples change a draw. A boardgame.io game draws
 * only the two numbers of a seed. Changing one changes the whole deal, which takes hundreds of repeats to check.
 */
const MAX_START_SAMPLES_PER_DRAW = 2

export class LeakCheck {
  /** False until `secrets` has named something that could have another value. Until then, nothing has been checked. */
  hasSeenSecret = false
  readonly #rules: ObservedRules
  readonly #passedSamples = new WeakMap<PlayedEvent, number>()
  readonly #declaredKeys = new Set<string>()
  readonly #usedKeys = new Set<string | undefined>()

  constructor(rules: ObservedRules) {
    this.#rules = rules
  }

  /** The declared `keys` under which no secret was ever found. They are probably misspelled. */
  get unusedKeys(): string[] {
    return [...this.#declaredKeys].filter((key) => !this.#usedKeys.has(key))
  }

  /**
   * Throws a `LeakError` if a sample shows a leak. Each sample is one player and a few second worlds.
   * A playtest takes one sample of every event. The test that it prints takes many, beginning with that one.
   */
  *check(events: readonly PlayedEvent[], sampleCount: number): Pausable {
    for (let sample = 0; sample < Math.max(sampleCount, MIN_START_SAMPLES); sample++) {
      for (const event of events) {
        const isNeeded = sample < sampleCount || event.call.stateJson === 'null'
        if (!isNeeded || sample < (this.#passedSamples.get(event) ?? 0)) continue
        yield
        yield* this.#checkSample(event, sample, sample >= sampleCount)
        this.#passedSamples.set(event, sample + 1)
      }
    }
  }

  *#checkSample(played: PlayedEvent, sample: number, isExtra: boolean): Pausable {
    const { call, returned } = played
    const isRejected = returned.stateJson === undefined
    const { type, userId: actorId } = JSON.parse(call.eventJson)
    // Every choice follows from the event, so a replay finds the same leak.
    const random = seededStream(call.seed.eventNumber, `${call.seed.secret} ${call.eventJson} ${sample}`)

    // Only its sender learns of a rejected move.
    if (isRejected && type !== 'move') return
    const userId: string | undefined = isRejected ? actorId : pick(random, memberIds(call))
    if (userId === undefined) return

    const observer = new Observer(this.#rules, played, userId)
    const viewChanges = changeOne(observer.secretsAfter, random)
    this.hasSeenSecret ||= viewChanges.length > 0
    this.#recordKeys(observer.secretsAfter)

    const isOwnMove = type === 'move' && actorId === userId
    compareViews(observer, viewChanges)
    if (isOwnMove) compareErrors(observer, random)
    if (!observer.real.after || (isExtra && sample >= MAX_START_SAMPLES_PER_DRAW * observer.drawCount)) return

    for (const second of secondWorlds(observer, isOwnMove, random))
      yield* compareOutcomes(observer, second, random)
  }

  #recordKeys(groups: readonly SecretGroup[]): void {
    for (const { keys, secrets } of groups) {
      if (!keys) continue
      for (const key of keys) this.#declaredKeys.add(key)
      for (const { path } of secrets) this.#usedKeys.add(path.at(-1))
    }
  }
}

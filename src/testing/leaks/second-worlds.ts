// A secret comes from one of three places: it is already in the state, the event draws it, or an opponent chooses it.
// This file runs the event once more for each of them, with that one secret changed.
import { parseWithEscapedKeys } from '../../base/exact-json.ts'
import { integerBelow, type RandomStream } from '../../base/rng.ts'
import { newSecrets } from './differences.ts'
import { allPaths, jsonAt, replaceAt } from './json-paths.ts'
import type { Observer, World } from './observer.ts'
import { applyChanges, type Change, changeOne, type Secret, type SecretGroup } from './secrets.ts'

export interface SecondWorld extends World {
  /** The secrets that we changed. Undefined if we changed a random number or a whole move, whose effect is unknown. */
  readonly changes: readonly Change[] | undefined
}

/** The observer knows their own move, so it is the same in every world. */
export function secondWorlds(observer: Observer, isOwnMove: boolean, random: RandomStream): SecondWorld[] {
  const { secretsBefore, secretsAfter } = observer
  const added = newSecrets(secretsBefore, secretsAfter)
  const worlds = [withOtherState(observer, isOwnMove, changeLikelyCard(secretsBefore, added, random))]
  if (observer.drawCount > 0) worlds.push(withOtherDraw(observer, random))

  // Most events of a card game only reveal a card. Nobody has chosen a secret in them, so we save that time.
  const hasOnlyRevealed = added.length === 0 && countSecrets(secretsAfter) < countSecrets(secretsBefore)
  if (!hasOnlyRevealed && !isOwnMove)
    worlds.push(withOtherChoice(observer, random), withOtherMove(observer, random))
  return worlds.filter((world) => world !== undefined)
}

function countSecrets(groups: readonly SecretGroup[]): number {
  return groups.flatMap(({ secrets }) => secrets).length
}

/** An event is most likely to leak a card that it moves, so half of the samples change one of those. */
function changeLikelyCard(
  groups: readonly SecretGroup[],
  added: readonly Secret[],
  random: RandomStream,
): Change[] {
  const movedCards = new Set(added.map(({ json }) => json))
  const changes = random.next() < 0.5 ? changeOne(groups, random, ({ json }) => movedCards.has(json)) : []
  return changes.length > 0 ? changes : changeOne(groups, random)
}

/** Bob draws the top card of the deck, which is now the seven instead of the king. */
function withOtherState(
  observer: Observer,
  isOwnMove: boolean,
  changes: readonly Change[],
): SecondWorld | undefined {
  if (changes.length === 0) return undefined

  const call = { ...observer.real.call, stateJson: applyChanges(observer.real.call.stateJson, changes) }
  const world = observer.play(call)
  if (isOwnMove || world.error === undefined) return { ...world, changes }

  // Bob has put the king face down, but he does not hold it in this world. Let him put down the seven instead.
  const eventJson = replaceChoice(call.eventJson, changes)
  return eventJson === undefined ? undefined : { ...observer.play({ ...call, eventJson }), changes }
}

/** Bob rolls five dice under his cup, and one of them falls differently. */
function withOtherDraw(observer: Observer, random: RandomStream): SecondWorld {
  const { call } = observer.real
  const index = integerBelow(random, observer.drawCount)
  const seed = { ...call.seed, draws: { [index]: random.next() } }
  return { ...observer.play({ ...call, seed }), changes: undefined }
}

/** Bob votes no instead of yes. */
function withOtherChoice(observer: Observer, random: RandomStream): SecondWorld | undefined {
  const { call } = observer.real
  const choices = observer.secretsAfter.filter(({ values }) => values)
  const changes = changeOne(choices, random)

  const eventJson = replaceChoice(call.eventJson, changes)
  return eventJson === undefined ? undefined : { ...observer.play({ ...call, eventJson }), changes }
}

/** Bob hides his ship elsewhere. His move names a corner and a direction, so it contains none of the stored cells. */
function withOtherMove(observer: Observer, random: RandomStream): SecondWorld | undefined {
  const call = observer.withListedMove(observer.real.call, random)
  if (!call || call.eventJson === observer.real.call.eventJson) return undefined
  return { ...observer.play(call), changes: undefined }
}

/**
 * Replaces a secret's value in an opponent's move, or in a computer's answer. Returns undefined unless the value occurs
 * exactly once. In `{ round: 2, bid: 2 }`, we could not know which number is the secret.
 */
function replaceChoice(eventJson: string, changes: readonly Change[]): string | undefined {
  if (changes.length === 0) return undefined

  const event = Object(parseWithEscapedKeys(eventJson))
  const field = event.type === 'answer' ? 'answer' : 'move'
  const replacements = allPaths(event[field], [field]).flatMap((path) =>
    changes.filter(({ secret }) => secret.json === jsonAt(event, path)).map(({ to }) => ({ path, to })),
  )
  return replacements.length === 1 ? replaceAt(eventJson, replacements) : undefined
}

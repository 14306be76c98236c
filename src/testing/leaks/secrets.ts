// Reads the secrets that a module has declared, and chooses other values for them. Every value here is a JSON string.
import type { LocatedSecrets } from '../../backend/matches/rules/locate-secrets.ts'
import { parseWithEscapedKeys } from '../../base/exact-json.ts'
import type { RandomStream } from '../../base/rng.ts'
import { inRandomOrder, pick } from '../playtest/choices.ts'
import { jsonAt, type Path, valueAt } from './json-paths.ts'

/** One place in the state, such as the third card of Bob's hand. */
interface Secret {
  readonly path: Path
  readonly json: string
}

export interface SecretGroup {
  readonly secrets: readonly Secret[]
  readonly keys: readonly string[] | undefined
  /** What each secret could be, as with a vote. Without this list, the secrets trade places, as cards do. */
  readonly values: readonly string[] | undefined
}

/** A secret that is `from` in the real world, and `to` in the second one. */
export interface Change {
  readonly path: Path
  readonly from: string
  readonly to: string
}

export function readSecrets(stateJson: string, located: readonly LocatedSecrets[]): SecretGroup[] {
  const state = parseWithEscapedKeys(stateJson)

  return located.map(({ holderPaths, keys, values: declaredValues }) => {
    const values = declaredValues?.map((value) => JSON.stringify(value))
    const secrets: Secret[] = []

    for (const holderPath of holderPaths) {
      const holder = Object(valueAt(state, holderPath))
      for (const key of keys ?? Object.keys(holder)) {
        const json = jsonAt(holder, [key])
        // A vote that is still null is not among the values, and everyone may know that it is missing.
        if (json !== undefined && (!values || values.includes(json)))
          secrets.push({ path: [...holderPath, key], json })
      }
    }
    return { secrets, keys, values }
  })
}

/**
 * Replaces one secret, or swaps two. Returns no changes if the chosen secret has no other value.
 *
 * The change is small on purpose. When Bob plays a card, he either reveals a swapped card or does not. If we dealt all
 * of the cards again, every play would reveal a part of the change, and we could not tell that from a leak.
 */
export function changeOne(groups: readonly SecretGroup[], random: RandomStream): Change[] {
  const nonempty = groups.filter(({ secrets }) => secrets.length > 0)
  const { secrets = [], values } = pick(random, nonempty) ?? {}
  const secret = pick(random, secrets)
  if (!secret) return []

  const { path, json: from } = secret
  if (values) {
    const otherValues = values.filter((value) => value !== from)
    const to = pick(random, otherValues)
    return to === undefined ? [] : [{ path, from, to }]
  }

  const partners = secrets.filter(({ json }) => json !== from)
  const partner = pick(random, partners)
  if (!partner) return []
  return [
    { path, from, to: partner.json },
    { path: partner.path, from: partner.json, to: from },
  ]
}

/** Deals every secret again. */
export function changeAll(groups: readonly SecretGroup[], random: RandomStream): Change[] {
  return groups.flatMap(({ secrets, values }) => {
    const current = secrets.map(({ json }) => json)
    const dealt = values ? current.map(() => pick(random, values)) : [...inRandomOrder(random, current)]
    return secrets.map(({ path, json }, index) => ({ path, from: json, to: dealt[index] ?? json }))
  })
}

/**
 * Returns the secrets that differ between two worlds, provided that the declaration makes the worlds indistinguishable.
 * Otherwise, it returns none. If Bob has played the king in one world and the seven in the other, for example, the
 * worlds no longer hide the same cards.
 */
export function hiddenDifferences(real: readonly SecretGroup[], second: readonly SecretGroup[]): Change[] {
  if (publicOutline(real) !== publicOutline(second)) return []

  const others = second.flatMap(({ secrets }) => secrets)
  return real
    .flatMap(({ secrets }) => secrets)
    .map(({ path, json }, index) => ({ path, from: json, to: others[index]?.json ?? json }))
    .filter(({ from, to }) => from !== to)
}

/** What a player may know about the secrets: where they are, and which values they can have. */
function publicOutline(groups: readonly SecretGroup[]): string {
  return JSON.stringify(
    groups.map(({ secrets, values }) => ({
      paths: secrets.map(({ path }) => path),
      values: values ?? secrets.map(({ json }) => json).sort(),
    })),
  )
}

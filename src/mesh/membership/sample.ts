import { integerBelow, type RandomStream } from '../../base/rng.ts'

/** A shuffled copy of the list (Fisher-Yates). */
export function shuffle<T>(random: RandomStream, list: readonly T[]): T[] {
  return sample(random, list, list.length)
}

/** Up to `count` distinct items in random order: a partial Fisher-Yates shuffle that does not copy the list. */
export function sample<T>(random: RandomStream, list: readonly T[], count: number): T[] {
  const moved = new Map<number, T>()
  const at = (index: number) => moved.get(index) ?? list[index]
  const taken: T[] = []
  for (let left = list.length; taken.length < count && left > 0; left--) {
    const index = integerBelow(random, left)
    const chosen = at(index)
    const last = at(left - 1)
    if (chosen === undefined || last === undefined) break
    moved.set(index, last)
    taken.push(chosen)
  }
  return taken
}

/**
 * Round robin in random order (SWIM, section 4.3): each member is probed once per round, so a failed member is probed by every
 * other one within 2N - 1 intervals. A new member is inserted at a random position of the current round.
 */
export class ProbeOrder {
  readonly #random: RandomStream
  readonly #members = new Set<string>()
  /** The rest of this round, the next member last. */
  #remaining: string[] = []

  constructor(random: RandomStream) {
    this.#random = random
  }

  get size(): number {
    return this.#members.size
  }

  add(name: string): void {
    if (this.#members.has(name)) return
    this.#members.add(name)
    this.#remaining.splice(integerBelow(this.#random, this.#remaining.length + 1), 0, name)
  }

  remove(name: string): void {
    if (!this.#members.delete(name)) return
    const index = this.#remaining.indexOf(name)
    if (index >= 0) this.#remaining.splice(index, 1)
  }

  next(): string | undefined {
    if (this.#remaining.length === 0) this.#remaining = shuffle(this.#random, [...this.#members].sort())
    return this.#remaining.pop()
  }
}

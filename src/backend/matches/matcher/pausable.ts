/** A computation that yields often, so that its caller can pause it and let the event loop run. */
export type Pausable<T> = Generator<undefined, T>

const ITEMS_PER_STEP = 256

export function* forEach<T>(items: Iterable<T>, visit: (item: T) => void): Pausable<void> {
  let count = 0
  for (const item of items) {
    visit(item)
    if (++count % ITEMS_PER_STEP === 0) yield
  }
}

/** A stable merge sort in ascending order. The built-in sort would block for 100 ms on a full queue. */
export function* sortBy<T extends object>(items: readonly T[], key: (item: T) => number): Pausable<T[]> {
  if (items.length <= 4 * ITEMS_PER_STEP) {
    yield
    return items.toSorted((a, b) => key(a) - key(b))
  }
  const middle = Math.floor(items.length / 2)
  const left = yield* sortBy(items.slice(0, middle), key)
  const right = yield* sortBy(items.slice(middle), key)
  const merged: T[] = []
  let index = 0
  for (const item of right) {
    for (let next = left[index]; next && key(next) <= key(item); next = left[++index])
      if (merged.push(next) % ITEMS_PER_STEP === 0) yield
    if (merged.push(item) % ITEMS_PER_STEP === 0) yield
  }
  return merged.concat(left.slice(index))
}

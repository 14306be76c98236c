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

/** A stable sort in ascending order. The built-in sort cannot be paused. */
export function* sortBy<T>(items: readonly T[], key: (item: T) => number): Pausable<T[]> {
  // Sort indexes into a compact array of keys. Comparing the items directly would cause a cache miss per comparison.
  const keys: number[] = []
  yield* forEach(items, (item) => keys.push(key(item)))
  const order = yield* mergeSort([...keys.keys()], (a, b) => (keys[a] ?? 0) - (keys[b] ?? 0))
  return order.map((index) => items[index] as T)
}

function* mergeSort(items: readonly number[], compare: (a: number, b: number) => number): Pausable<number[]> {
  if (items.length <= ITEMS_PER_STEP) {
    yield
    return items.toSorted(compare)
  }
  const middle = Math.floor(items.length / 2)
  const left = yield* mergeSort(items.slice(0, middle), compare)
  const right = yield* mergeSort(items.slice(middle), compare)
  const merged: number[] = []
  let index = 0
  for (const item of right) {
    for (let next = left[index]; next !== undefined && compare(next, item) <= 0; next = left[++index])
      if (merged.push(next) % ITEMS_PER_STEP === 0) yield
    if (merged.push(item) % ITEMS_PER_STEP === 0) yield
  }
  return merged.concat(left.slice(index))
}

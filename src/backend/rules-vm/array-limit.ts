/**
 * Makes a context's array methods reject huge arrays. V8 cannot interrupt these methods while they skip holes, so
 * `cells[move] = 1` followed by `cells.every(…)` could keep a thread busy for minutes.
 * Returns a function that turns the limit on.
 *
 * The context evaluates the source of this function, so it must not refer to anything outside itself.
 */
export function limitArrays(): () => void {
  // A list of English words just fits. With a million holes, one `unshift` or `fill` can outlast a call's time limit.
  const MAX_LENGTH = 300_000
  const UNCHECKED = ['constructor', 'length', 'at', 'push', 'pop', 'values']
  let isOn = false

  function checkLength(length: number): void {
    if (isOn && length > MAX_LENGTH)
      throw new RangeError(`an array has ${length} elements, but the limit is ${MAX_LENGTH}`)
  }

  /** Nested arrays count together, because one call of `flat` or `concat` skips the holes of all of them. */
  function countElements(value: unknown, depth: number): number {
    if (!Array.isArray(value)) return 0
    checkLength(value.length)

    let count = value.length
    if (depth > 0) for (const item of value) count += countElements(item, depth - 1)
    return count
  }

  function check<T>(value: T, depth = 0): T {
    checkLength(countElements(value, depth))
    return value
  }

  // `Array.from({ length: move })` could also exhaust the memory of the whole process.
  for (const constructor of [Array, Object.getPrototypeOf(Uint8Array)]) {
    const { from } = constructor
    constructor.from = function (this: unknown, ...values: unknown[]) {
      checkLength(Object(values[0]).length)
      return from.apply(this, values)
    }
  }

  for (const name of Object.getOwnPropertyNames(Array.prototype)) {
    if (UNCHECKED.includes(name)) continue

    const method = Reflect.get(Array.prototype, name)
    Reflect.set(Array.prototype, name, function (this: unknown, ...values: unknown[]) {
      const first = values[0]
      check(this, name === 'flat' ? Number(first ?? 1) : 0)
      if (name === 'concat') check(values, 1)
      if (name === 'flatMap' && typeof first === 'function')
        values[0] = (...item: unknown[]) => check(first.apply(values[1], item))

      return method.apply(this, values)
    })
  }

  return () => void (isOn = true)
}

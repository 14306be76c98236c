/** Reaching this bound means that a program forgets to remove its listeners. */
export const MAX_LISTENERS = 10_000

/** The result does not matter, but a rejected promise is reported. */
export type Listener<T> = (item: T) => unknown

/** Calls listeners in the order in which they were added. One that throws affects neither the others nor the node. */
export class Listeners<T> {
  readonly #listeners = new Set<Listener<T>>()
  readonly #onError: (error: unknown) => void

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError
  }

  get size(): number {
    return this.#listeners.size
  }

  /** Returns a function that removes the listener. The same function added twice is two listeners. */
  add(listener: Listener<T>): () => void {
    if (this.#listeners.size >= MAX_LISTENERS)
      throw new RangeError(
        `there are ${MAX_LISTENERS} listeners already: take off those that are no longer needed`,
      )
    const wrapper = (item: T) => listener(item)
    this.#listeners.add(wrapper)
    return () => void this.#listeners.delete(wrapper)
  }

  emit(item: T): void {
    for (const listener of this.#listeners) this.call(listener, item)
  }

  call(listener: Listener<T>, item: T): void {
    try {
      const result = listener(item)
      if (result instanceof Promise) result.catch((error: unknown) => this.#onError(error))
    } catch (error) {
      this.#onError(error)
    }
  }
}

/** Listeners for changes of keys, by the prefix that they watch. */
export class PrefixListeners<Change extends { readonly key: string }> {
  readonly #onError: (error: unknown) => void
  readonly #byPrefix = new Map<string, Listeners<Change>>()

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError
  }

  /** The listener first gets `present`. Returns a function that removes it. */
  add(prefix: string, listener: Listener<Change>, present: readonly Change[] = []): () => void {
    const listeners = this.#byPrefix.get(prefix) ?? new Listeners<Change>(this.#onError)
    for (const change of present) listeners.call(listener, change)
    const remove = listeners.add(listener)
    this.#byPrefix.set(prefix, listeners)
    return () => {
      remove()
      if (listeners.size === 0 && this.#byPrefix.get(prefix) === listeners) this.#byPrefix.delete(prefix)
    }
  }

  emit(change: Change): void {
    for (const [prefix, listeners] of this.#byPrefix)
      if (change.key.startsWith(prefix)) listeners.emit(change)
  }
}

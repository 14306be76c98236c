import { runGuarded } from '../../base/runtime-port.ts'

/** The maximum number of listeners. Reaching it usually means that the application is leaking listeners. */
export const MAX_LISTENERS = 10_000

/** A listener's return value is ignored, but a rejected promise is reported to `onError`. */
export type Listener<T> = (item: T) => unknown

/** Calls listeners in registration order. An exception in one listener does not affect the others or the node. */
export class Listeners<T> {
  readonly #listeners = new Set<Listener<T>>()
  readonly #onError: (error: unknown) => void

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError
  }

  get size(): number {
    return this.#listeners.size
  }

  /** Returns a function that removes the listener. A listener that is added twice is called twice. */
  add(listener: Listener<T>): () => void {
    if (this.#listeners.size >= MAX_LISTENERS)
      throw new RangeError(
        `the limit of ${MAX_LISTENERS} listeners has been reached; remove listeners that are no longer needed`,
      )
    const wrapper = (item: T) => listener(item)
    this.#listeners.add(wrapper)
    return () => void this.#listeners.delete(wrapper)
  }

  emit(item: T): void {
    for (const listener of this.#listeners) this.call(listener, item)
  }

  call(listener: Listener<T>, item: T): void {
    runGuarded({ reportError: this.#onError }, () => listener(item))
  }
}

/** Listeners for key changes, grouped by the key prefix that they watch. */
export class PrefixListeners<Change extends { readonly key: string }> {
  readonly #onError: (error: unknown) => void
  readonly #byPrefix = new Map<string, Listeners<Change>>()

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError
  }

  /**
   * Calls the listener for each change in `present`, and then registers the listener. Returns a function that removes
   * the listener.
   */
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

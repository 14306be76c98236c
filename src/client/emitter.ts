import { check } from './arguments.ts'

/**
 * Runs each listener in a separate microtask. A listener can therefore throw or call back into the client without
 * corrupting the client's state.
 */
export class Emitter<Events> {
  readonly #listeners: Map<keyof Events, Set<(event: never) => unknown>>

  constructor(kinds: readonly (keyof Events)[]) {
    this.#listeners = new Map(kinds.map((kind) => [kind, new Set()]))
  }

  /**
   * Adds a listener and returns a function that removes it. If `current` is defined, the listener receives that value
   * first.
   */
  on<K extends keyof Events>(
    kind: K,
    listener: (event: Events[K]) => unknown,
    current?: Events[K],
  ): () => void {
    const listeners = this.#listeners.get(kind)
    check(!!listeners, 'kind', `be one of ${[...this.#listeners.keys()].join(', ')}`)
    check(typeof listener === 'function', 'listener', 'be a function')
    listeners.add(listener)
    if (current) queueMicrotask(() => listeners.has(listener) && listener(current))
    return () => listeners.delete(listener)
  }

  hasListener(kind: keyof Events): boolean {
    return !!this.#listeners.get(kind)?.size
  }

  emit<K extends keyof Events>(kind: K, event: Events[K]): void {
    const listeners = this.#listeners.get(kind)
    for (const listener of listeners ?? [])
      queueMicrotask(() => listeners?.has(listener) && listener(event as never))
  }
}

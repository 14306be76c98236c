import type { Runtime } from '../../../base/runtime-port.ts'

/** The oldest entries are evicted in bulk, because finding a map's first entry gets slower with each deletion. */
const EVICTED_SHARE = 0.1

/** A map that forgets its oldest entries when it is full, and its expired entries on each call to `sweep`. */
export class ExpiringMap<V> {
  readonly #runtime: Runtime
  readonly #ttlMs: number
  readonly #maxSize: number
  /** Ordered by expiry. */
  readonly #entries = new Map<string, { readonly value: V; readonly expiresAtMs: number }>()

  constructor(runtime: Runtime, ttlMs: number, maxSize: number) {
    this.#runtime = runtime
    this.#ttlMs = ttlMs
    this.#maxSize = maxSize
  }

  *[Symbol.iterator](): Generator<[string, V]> {
    for (const [key, { value }] of this.#entries) yield [key, value]
  }

  get(key: string): V | undefined {
    return this.#entries.get(key)?.value
  }

  set(key: string, value: V): void {
    this.#entries.delete(key)
    this.#entries.set(key, { value, expiresAtMs: this.#runtime.monotonicNowMs() + this.#ttlMs })

    if (this.#entries.size <= this.#maxSize) return
    for (const oldest of this.#entries.keys().take(this.#maxSize * EVICTED_SHARE))
      this.#entries.delete(oldest)
  }

  delete(key: string): void {
    this.#entries.delete(key)
  }

  /** Removes the expired entries, except those that are still needed. */
  sweep(isNeeded?: (key: string) => boolean): void {
    const nowMs = this.#runtime.monotonicNowMs()
    for (const [key, { expiresAtMs }] of this.#entries) {
      if (expiresAtMs > nowMs) return
      if (!isNeeded?.(key)) this.#entries.delete(key)
    }
  }
}

import type { Capacity } from '../state/options.ts'

/**
 * The capacity that queued writes will need. Flow control can delay a write after `set` has returned. If only the
 * stored entries counted, a burst of writes would pass the capacity check, and the engine would reject them later.
 */
export class Reservations {
  readonly #byKey = new Map<string, Capacity>()
  #entries = 0
  #bytes = 0

  /** The number of queued writes. */
  get size(): number {
    return this.#byKey.size
  }

  /** Whether a write fits in `free` beside the queued writes of other keys. A write that adds nothing always fits. */
  fits(key: string, growth: Capacity, free: Capacity): boolean {
    const replaced = this.#byKey.get(key)
    const entries = free.entries - this.#entries + (replaced?.entries ?? 0)
    const bytes = free.bytes - this.#bytes + (replaced?.bytes ?? 0)
    return growth.entries <= Math.max(0, entries) && growth.bytes <= Math.max(0, bytes)
  }

  reserve(key: string, growth: Capacity): void {
    this.release(key)
    this.#byKey.set(key, growth)
    this.#entries += growth.entries
    this.#bytes += growth.bytes
  }

  release(key: string): void {
    const growth = this.#byKey.get(key)
    if (growth === undefined) return
    this.#byKey.delete(key)
    this.#entries -= growth.entries
    this.#bytes -= growth.bytes
  }
}

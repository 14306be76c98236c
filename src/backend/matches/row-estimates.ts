// A read pays for its row before it knows the size. Suppose that one queue allows states of 128 KiB, and that 150
// guests at a school each list ten tiny matches. If every read were expected to be that large, they would use up their
// budget although they read less than 1 MiB. The estimate therefore follows the rows that the same account or address
// has read recently. It falls gradually and rises at once, so that mixing in small rows does not hide large ones.
//
// The estimate also decides how many reads fit in a window. Mallory can lower it with tiny matches, and then request a
// window's worth of large ones, which all start before the first one returns. The estimate therefore has a minimum,
// which grows with the largest state that a queue allows.
import { BoundedMap } from '../../base/bounded-map.ts'

const MAX_OWNERS = 10_000
const DECAY = 0.8
/** At this size, a window lets 1,700 reads per second reach a store that is 150 ms away. */
const MIN_BYTES = 4 * 1024
const MIN_SHARE_OF_LARGEST = 1 / 8

export class RowEstimates {
  readonly #largestBytes: number
  readonly #bytesByOwner = new BoundedMap<string, number>(MAX_OWNERS)

  constructor(largestBytes: number) {
    this.#largestBytes = largestBytes
  }

  get(owner: string): number {
    return this.#bytesByOwner.get(owner) ?? this.#largestBytes
  }

  record(owner: string, rowBytes: number): void {
    const minBytes = Math.max(MIN_BYTES, MIN_SHARE_OF_LARGEST * this.#largestBytes)
    this.#bytesByOwner.set(owner, Math.max(rowBytes, DECAY * this.get(owner), minBytes))
  }
}

// A read pays for its row before it knows the size. Suppose that one queue allows states of 128 KiB, and that 150
// guests at a school each list ten tiny matches. If every read were expected to be that large, they would use up their
// budget although they read less than 1 MiB. The estimate therefore follows the rows that the same account or address
// has read recently. It falls gradually and rises at once, so that mixing in small rows does not hide large ones.
import { BoundedMap } from '../../base/bounded-map.ts'
import { MAX_STATE_BYTES } from './match-config.ts'

const MAX_OWNERS = 10_000
const DECAY = 0.8

export class RowEstimates {
  readonly #largestBytes: number
  readonly #bytesByOwner = new BoundedMap<string, number>(MAX_OWNERS)

  constructor(largestBytes: number) {
    this.#largestBytes = largestBytes
  }

  get(owner: string): number {
    return this.#bytesByOwner.get(owner) ?? this.#largestBytes
  }

  /** The lower limit bounds how far a sudden burst of large rows can be underestimated. */
  record(owner: string, rowBytes: number): void {
    this.#bytesByOwner.set(owner, Math.max(rowBytes, DECAY * this.get(owner), MAX_STATE_BYTES))
  }
}

import { type Check, regressionLimit } from '../load/scenario.ts'
import { median } from '../statistics.ts'

/** A map that keeps a small object for each user ID exceeds this. */
const MAX_BYTES_PER_PLAYER = 145

export interface HeapSample {
  /** How many players have arrived so far. */
  readonly players: number
  readonly bytes: number
}

/**
 * Checks the second half of the samples, because caches fill and code is compiled during the first. The growth is the
 * median slope between all pairs of samples (the Theil-Sen estimator), so a few outliers do not affect it.
 */
export function checkHeapGrowth(server: string, samples: readonly HeapSample[]): Check {
  const settled = samples.slice(Math.floor(samples.length / 2))
  const slopes = settled.flatMap((earlier, index) =>
    settled
      .slice(index + 1)
      .map((later) => (later.bytes - earlier.bytes) / (later.players - earlier.players)),
  )
  return regressionLimit(`${server}: heap growth per player`, median(slopes), MAX_BYTES_PER_PLAYER, ' bytes')
}

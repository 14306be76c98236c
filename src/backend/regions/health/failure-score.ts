const SUCCESSES_PER_FAILURE = 3

/**
 * Keeps a flapping link from making a server healthy and unhealthy in turn. A failure adds three points, and a success
 * removes one. The score becomes high at the points of `maxFailures` failures, and stays high until it is back at zero.
 */
export class FailureScore {
  isHigh = false
  readonly #limit: number
  #points = 0

  constructor(maxFailures: number) {
    this.#limit = maxFailures * SUCCESSES_PER_FAILURE
  }

  recordFailures(count: number): void {
    this.#points = Math.min(this.#limit, this.#points + count * SUCCESSES_PER_FAILURE)
    if (this.#points === this.#limit) this.isHigh = true
  }

  recordSuccess(): void {
    this.#points -= 1
    if (this.#points <= 0) this.reset()
  }

  reset(): void {
    this.#points = 0
    this.isHigh = false
  }
}

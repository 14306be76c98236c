const SUCCESSES_PER_FAILURE = 3

/** Becomes high after a number of failures, and stays high until successes have made up for all of them, even if the check flaps. */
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

import type { Runtime } from '../../../base/runtime-port.ts'
import { Breaker } from '../../regions/dispatch/breakers.ts'

/** Keeps one allocator circuit breaker for each combination of queue and region. */
export class AllocationBreakers {
  readonly #runtime: Runtime
  readonly #breakers = new Map<string, Breaker>()

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  /** Returns the regions whose breakers allow a call. */
  filter(queue: string, regions: readonly string[]): string[] {
    const nowMs = this.#runtime.monotonicNowMs()
    return regions.filter((region) => this.#breakers.get(`${queue} ${region}`)?.canAcquire(nowMs) ?? true)
  }

  /**
   * Runs `call` and records its outcome. The call runs even if the breaker is open, because the stored match already
   * names this region.
   */
  async run<T>(queue: string, region: string, call: () => Promise<T>): Promise<T> {
    const key = `${queue} ${region}`
    const breaker = this.#breakers.get(key) ?? new Breaker()
    this.#breakers.set(key, breaker)
    breaker.tryAcquire(this.#runtime.monotonicNowMs())
    try {
      const result = await call()
      breaker.succeeded()
      return result
    } catch (error) {
      breaker.failed(this.#runtime.monotonicNowMs())
      throw error
    }
  }
}

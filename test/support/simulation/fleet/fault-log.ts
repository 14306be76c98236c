/**
 * Servers can react to a fault for this long after its end, because their checks time out and their views are cached.
 */
export const AFTERMATH_MS = 10_000

/**
 * What a fault does to a server. A wrong clock does none of this, so it explains nothing.
 *
 * - `impaired`: the server has a fault of its own, such as a pause or a broken link.
 * - `unreachable`: the server is down, or can seem so to the others.
 * - `store outage`: the store is down for every server.
 */
export type Effect = 'impaired' | 'unreachable' | 'store outage'

export interface Machine {
  readonly name: string
  readonly region: string
}

interface Period {
  readonly effect: Effect
  readonly servers: readonly Machine[]
  readonly startMs: number
  endMs: number
}

/**
 * Records when the injected faults affected each server, so that no checker relies on what a server says about itself.
 */
export class FaultLog {
  readonly #periods: Period[] = []
  readonly #trueMs: () => number

  constructor(trueMs: () => number) {
    this.#trueMs = trueMs
  }

  /** Returns the function that records the end of the fault. */
  begin(effect: Effect, servers: readonly Machine[]): () => void {
    const period = { effect, servers, startMs: this.#trueMs(), endMs: Infinity }
    this.#periods.push(period)
    return () => {
      period.endMs = Math.min(period.endMs, this.#trueMs())
    }
  }

  /** Returns the servers that had the effect at any time in the interval. */
  affected(effect: Effect, fromMs: number, toMs = Infinity): Machine[] {
    return this.#periods
      .filter((period) => period.effect === effect && period.startMs <= toMs && fromMs <= period.endMs)
      .flatMap(({ servers }) => servers)
  }

  /** Returns the regions that could seem unavailable at any time in the interval. */
  unavailableRegions(fromMs: number, toMs = Infinity): Set<string> {
    const servers = [
      ...this.affected('impaired', fromMs, toMs),
      ...this.affected('unreachable', fromMs, toMs),
    ]
    return new Set(servers.map(({ region }) => region))
  }
}

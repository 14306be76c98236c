import type { Runtime } from '../../../../base/runtime-port.ts'
import type { PlayerTables, Position, RankingState } from './table-port.ts'

/** A server relies on a state for this long after it began to read it. A refill waits for older copies to expire. */
export const STATE_TTL_MS = 15_000

/** Backups omit the state, so a keyspace without one may have been restored, and starts with a refill. */
const INITIAL_STATE: RankingState = {
  stamp: 0n,
  cutoff: undefined,
  isRefilling: true,
  refillStamp: 0n,
  depth: 0,
}

export function bestFirst(a: Position, b: Position): number {
  return Number(b.score - a.score) || Number(a.timestamp - b.timestamp)
}

export function meetsCutoff(position: Position, cutoff: Position | undefined): boolean {
  return cutoff === undefined || bestFirst(position, cutoff) <= 0
}

/** One server's copy of the `RankingState`. */
export class RankingStateCache {
  readonly #tables: PlayerTables
  readonly #runtime: Runtime
  #state = INITIAL_STATE
  #readAtMs = -Infinity

  constructor(tables: PlayerTables, runtime: Runtime) {
    this.#tables = tables
    this.#runtime = runtime
  }

  get refillStamp(): bigint {
    return this.#state.refillStamp
  }

  /**
   * Never waits for the store. Without a recent state, every score needs an entry, because an extra one is harmless.
   */
  needsEntry(position: Position): boolean {
    return this.#isExpired() || this.#state.isRefilling || meetsCutoff(position, this.#state.cutoff)
  }

  async get(): Promise<RankingState> {
    return this.#isExpired() ? this.refresh() : this.#state
  }

  async refresh(): Promise<RankingState> {
    const startMs = this.#runtime.monotonicNowMs()
    const state = (await this.#tables.readState()) ?? INITIAL_STATE
    this.#remember(state, startMs)
    return state
  }

  /** Returns false if another server has replaced `expected`. */
  async replace(expected: RankingState, state: RankingState): Promise<boolean> {
    const startMs = this.#runtime.monotonicNowMs()
    const wasApplied = await this.#tables.replaceState(expected.stamp, state)
    if (wasApplied) this.#remember(state, startMs)
    return wasApplied
  }

  #remember(state: RankingState, readAtMs: number): void {
    if (readAtMs < this.#readAtMs) return
    this.#state = state
    this.#readAtMs = readAtMs
  }

  #isExpired(): boolean {
    return this.#runtime.monotonicNowMs() >= this.#readAtMs + STATE_TTL_MS
  }
}

import { msToNanos } from '../../../mesh/crdt/hlc.ts'
import {
  hashId,
  parseRemoval,
  type Removal,
  REMOVAL_TTL_SECONDS,
  serializeRemoval,
} from '../../players/player-removal.ts'
import type { Environment } from './environment.ts'

const TTL_NANOS = msToNanos(REMOVAL_TTL_SECONDS * 1_000)
const PRUNE_INTERVAL_NANOS = msToNanos(10_000)
const PRUNE_PAGE_SIZE = 100

/** The markers of removed players. Call these methods inside a write transaction. */
export class PlayerRemovals {
  readonly #environment: Environment
  #pruneCursor = ''
  #prunedAtNanos = 0n

  constructor(environment: Environment) {
    this.#environment = environment
  }

  get(id: string): Removal | undefined {
    return parseRemoval(this.#environment.tables.playerRemovals.get(hashId(id)))
  }

  put(id: string, removal: Removal): void {
    this.#environment.tables.playerRemovals.putSync(hashId(id), serializeRemoval(removal))
  }

  /** Scans one page of markers and deletes the expired ones. Runs during score writes instead of on a timer. */
  prune(nowNanos: bigint): void {
    if (nowNanos >= this.#prunedAtNanos && nowNanos < this.#prunedAtNanos + PRUNE_INTERVAL_NANOS) return
    this.#prunedAtNanos = nowNanos
    const { playerRemovals } = this.#environment.tables
    const page = [...playerRemovals.getRange({ start: this.#pruneCursor, limit: PRUNE_PAGE_SIZE })]
    for (const { key, value } of page)
      if ((parseRemoval(value)?.at ?? 0n) + TTL_NANOS <= nowNanos) playerRemovals.removeSync(key)
    this.#pruneCursor = page[PRUNE_PAGE_SIZE - 1]?.key ?? ''
  }
}

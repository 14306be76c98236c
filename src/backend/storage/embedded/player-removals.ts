import { msToNanos } from '../../../mesh/crdt/hlc.ts'
import {
  extendRemoval,
  hashId,
  parseRemoval,
  type Removal,
  REMOVAL_TTL_SECONDS,
  serializeRemoval,
} from '../../players/player-removal.ts'
import type { AcknowledgedSession } from '../../sessions/ports.ts'
import type { Environment } from './environment.ts'

const TTL_NANOS = msToNanos(REMOVAL_TTL_SECONDS * 1_000)
const PRUNE_INTERVAL_NANOS = msToNanos(10_000)
const PRUNE_PAGE_SIZE = 100

const RETENTION_KEY = 'retention'
const erasureKey = (userId: string) => `erased ${hashId(userId)}`

/** Stores tombstones for removed players and deleted sessions. Write methods must run inside a transaction. */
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

  /**
   * Writes a tombstone for the sessions that started at or before `throughMs`. Without `userId`, the tombstone applies
   * to all users.
   */
  markSessionsDeleted(throughMs: number, userId?: string): void {
    const { playerRemovals } = this.#environment.tables
    const key = userId === undefined ? RETENTION_KEY : erasureKey(userId)
    const marker = extendRemoval(parseRemoval(playerRemovals.get(key)), msToNanos(Math.ceil(throughMs)), [])
    playerRemovals.putSync(key, serializeRemoval(marker))
  }

  /** Returns true if a tombstone shows that the session was deleted on purpose. */
  coversSession({ userId, startedAtMs }: AcknowledgedSession): boolean {
    const { playerRemovals } = this.#environment.tables
    return [RETENTION_KEY, erasureKey(userId)].some(
      (key) => (parseRemoval(playerRemovals.get(key))?.at ?? -1n) >= msToNanos(startedAtMs),
    )
  }

  /** Scans one page of tombstones and deletes the expired ones. Score writes call this method, so it needs no timer. */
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

import { recordName } from '../../../base/discards.ts'
import { msToNanos } from '../../../mesh/crdt/hlc.ts'
import {
  hashId,
  latest,
  type PlayerRow,
  type Removal,
  REMOVAL_TTL_SECONDS,
} from '../../players/player-row.ts'
import type { AcknowledgedSession } from '../../sessions/ports.ts'
import type { Environment, ReportSkipped } from './environment.ts'

const TTL_NANOS = msToNanos(REMOVAL_TTL_SECONDS * 1_000)
const PRUNE_INTERVAL_NANOS = msToNanos(10_000)
const PRUNE_PAGE_SIZE = 100

const RETENTION_KEY = 'retention'
const ERASURE_PREFIX = 'erased '
const erasureKey = (userId: string) => ERASURE_PREFIX + hashId(userId)

/**
 * Stores tombstones for removed players and deleted sessions. A tombstone is a list of times, and expires according to
 * the first. Write methods must run inside a transaction.
 */
export class PlayerRemovals {
  readonly #environment: Environment
  readonly #reportSkipped: ReportSkipped
  #pruneCursor = ''
  #prunedAtNanos = 0n

  constructor(environment: Environment, reportSkipped: ReportSkipped = () => {}) {
    this.#environment = environment
    this.#reportSkipped = reportSkipped
  }

  /** Returns the player's row as of its last removal. */
  get(id: string): PlayerRow {
    return toRemoval(this.#read(hashId(id)))
  }

  put(playerHash: string, { timestamp, deletedAt, erasedThrough }: Removal): void {
    this.#environment.tables.playerRemovals.putSync(playerHash, `${timestamp} ${deletedAt} ${erasedThrough}`)
  }

  /**
   * Writes a tombstone for the sessions that started at or before `throughMs`. Without `userId`, the tombstone applies
   * to all users.
   */
  markSessionsDeleted(throughMs: number, userId?: string): void {
    const { playerRemovals } = this.#environment.tables
    const key = userId === undefined ? RETENTION_KEY : erasureKey(userId)
    const [previous = 0n] = this.#read(key)
    playerRemovals.putSync(key, String(latest(previous, msToNanos(Math.ceil(throughMs)))))
  }

  /** Returns true if a tombstone shows that the session was deleted on purpose. */
  coversSession({ userId, startedAtMs }: AcknowledgedSession): boolean {
    return [RETENTION_KEY, erasureKey(userId)].some(
      (key) => (this.#read(key)[0] ?? -1n) >= msToNanos(startedAtMs),
    )
  }

  /** Scans one page of tombstones and deletes the expired ones. Does nothing if the last scan was recent. */
  prune(nowNanos: bigint): void {
    if (nowNanos >= this.#prunedAtNanos && nowNanos < this.#prunedAtNanos + PRUNE_INTERVAL_NANOS) return
    this.#prunedAtNanos = nowNanos
    const { playerRemovals } = this.#environment.tables
    const page = [...playerRemovals.getKeys({ start: this.#pruneCursor, limit: PRUNE_PAGE_SIZE })]
    for (const key of page) {
      const [time] = this.#read(key)
      if (time !== undefined && time + TTL_NANOS <= nowNanos) playerRemovals.removeSync(key)
    }
    this.#pruneCursor = page[PRUNE_PAGE_SIZE - 1] ?? ''
  }

  /** A damaged tombstone counts as missing. Like other unreadable records, it stays until an operator removes it. */
  #read(key: string): bigint[] {
    const value = this.#environment.tables.playerRemovals.get(key)
    if (value === undefined) return []

    const times = parseTombstone(value)
    if (!times) this.#reportSkipped(recordName('erasures', key))
    return times ?? []
  }
}

/** Returns undefined if the value is damaged. */
export function parseTombstone(value: string): bigint[] | undefined {
  return /^-?\d+( -?\d+)*$/.test(value) ? value.split(' ').map(BigInt) : undefined
}

/** The key of a player's tombstone is the hash of the player's ID. The other tombstones cover sessions. */
export function isPlayerTombstone(key: string): boolean {
  return key !== RETENTION_KEY && !key.startsWith(ERASURE_PREFIX)
}

export function toRemoval([
  timestamp = 0n,
  deletedAt = 0n,
  erasedThrough = 0n,
]: readonly bigint[]): PlayerRow {
  return { timestamp, metadataStamp: timestamp, deletedAt, erasedThrough }
}

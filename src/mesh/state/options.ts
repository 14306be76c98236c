export const DEFAULT_STATE_OPTIONS = {
  /**
   * How long tombstones are kept. A node that is unreachable for longer than this must resync all of the owner's data.
   */
  tombstoneGraceMs: 3_600_000,
  /**
   * How long a broadcast is kept for anti-entropy. This period must exceed the time that a broadcast takes to reach all
   * nodes.
   */
  eventRetentionMs: 60_000,
  /**
   * How long a key stays visible during a resync while the replica waits to receive it again. This period must exceed
   * the duration of a resync.
   */
  doubtMs: 10_000,
  /** All limits except `maxOwners` apply per owner. */
  limits: {
    /** Counts keys, tombstones and events. */
    maxEntries: 250_000,
    /** Counts the bytes of both keys and values. */
    maxBytes: 64 * 1024 * 1024,
    maxOwners: 4_096,
    /** The maximum number of disjoint version ranges that a replica buffers when they arrive out of order. */
    maxAheadRanges: 32,
  },
}

export type StateOptions = Readonly<typeof DEFAULT_STATE_OPTIONS>
export type StateLimits = Readonly<StateOptions['limits']>

/** An amount of storage in a key space, measured in the same way as `maxEntries` and `maxBytes`. */
export interface Capacity {
  readonly entries: number
  readonly bytes: number
}

/** The estimated memory overhead of an entry, excluding its key and value. */
export const ENTRY_BYTES = 96

/** A replica may exceed the owner's limits by this factor, because deletions reach the replica with a delay. */
export const REPLICA_SLACK = 2

/** The delay between tombstone collection batches, as a fraction of the tombstone grace period. */
export const COLLECT_BATCH_RATIO = 1 / 4

/** The maximum number of items of each kind that one sweep removes. */
export const MAX_SWEPT = 1_000

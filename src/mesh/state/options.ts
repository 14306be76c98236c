export const DEFAULT_STATE_OPTIONS = {
  /** How long a tombstone is kept. A node that is unreachable for longer has to start over with this owner. */
  tombstoneGraceMs: 3_600_000,
  /** How long an event is kept for anti-entropy: longer than it takes to reach all nodes. */
  eventRetentionMs: 60_000,
  /** How long a node that starts over shows keys that were deleted meanwhile: longer than the new state takes to arrive. */
  doubtMs: 10_000,
  /** Of one owner, except `maxOwners`. */
  limits: {
    /** Keys, tombstones and events. */
    maxEntries: 250_000,
    /** Of keys and values. */
    maxBytes: 64 * 1024 * 1024,
    maxOwners: 4_096,
    /** Disjoint version ranges that arrived out of order. */
    maxAheadRanges: 32,
  },
}

export type StateOptions = Readonly<typeof DEFAULT_STATE_OPTIONS>
export type StateLimits = Readonly<StateOptions['limits']>

/** Estimated memory of an entry besides its key and value. */
export const ENTRY_BYTES = 96

/** A replica may exceed the owner's limits by this factor, because it learns of deletions later. */
export const REPLICA_SLACK = 2

/** The pause between two batches of collected tombstones, as a share of their grace time. */
export const COLLECT_BATCH_RATIO = 1 / 4

/** Bound of one sweep for each kind of work. */
export const MAX_SWEPT = 1_000

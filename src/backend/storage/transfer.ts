import {
  type Entry,
  ENTRY_TTL_MS,
  type EntryTable,
  type MatchTable,
  type VersionedRow,
} from '../matches/ports.ts'
import { type Removal, REMOVAL_TTL_SECONDS, type StoredScore } from '../players/player-row.ts'
import type { ClusterValues } from '../regions/cluster-secret.ts'
import type { RegistryRow, ServerRegistry } from '../regions/discovery/server-registry.ts'
import type { TrackedSession } from '../sessions/decide.ts'
import { StoreUnavailableError } from './errors.ts'
import type { Relocation, SessionSettings } from '../sessions/session.ts'

/**
 * A store's data in a form that both stores can read and write. Indexes are not records, because each store derives its
 * own. Leases are omitted, but the last renewal is kept, so match clocks stand still from then until a server starts.
 *
 * Every later version must be able to import these records, so only add kinds and optional fields.
 */
export type StoreRecord =
  | { readonly kind: 'settings'; readonly settings: SessionSettings }
  | { readonly kind: 'cluster_values'; readonly name: string; readonly value: string }
  | ({ readonly kind: 'region_states' } & RegistryRow)
  | SessionRecord
  | ScoreRecord
  | RemovalRecord
  | { readonly kind: 'protected_metadata'; readonly playerHash: string; readonly json: string }
  | MatchRecord

export type MatchRecord =
  | ({ readonly kind: MatchTable; readonly key: string; readonly expiresAtMs: number } & VersionedRow)
  | ({ readonly kind: EntryTable; readonly partition: string; readonly expiresAtMs: number } & Entry)

/** A record that is damaged, or that only a newer version understands. */
export interface UnreadableRecord {
  readonly kind: 'unreadable'
  readonly name: string
  /** Deletes the record, unless a server has rewritten it in the meantime. Returns false if it was skipped. */
  remove(): Promise<boolean>
}

export type ScannedRecord = StoreRecord | UnreadableRecord

export const RECORD_KINDS: Readonly<Record<StoreRecord['kind'], true>> = {
  settings: true,
  cluster_values: true,
  region_states: true,
  sessions: true,
  scores: true,
  erasures: true,
  protected_metadata: true,
  tickets: true,
  matches: true,
  match_cursors: true,
  match_values: true,
  match_heartbeats: true,
  match_reminders: true,
  match_log: true,
}

/** An export's checksum covers the other fields. */
export function isKnownRecord(record: { readonly kind: string }): record is StoreRecord {
  // If a row's key was stored without escapes, an export can list the row as an entry, without its version.
  const isMisread = 'partition' in record && !Object.hasOwn(ENTRY_TTL_MS, record.kind)
  return Object.hasOwn(RECORD_KINDS, record.kind) && !isMisread
}

export interface SessionRecord extends TrackedSession {
  readonly kind: 'sessions'
  /** True if this is the active session to which the session policy applies. */
  readonly holdsSlot: boolean
  readonly relocations: readonly (Relocation & { readonly epoch: number })[]
}

/** JSON numbers cannot hold 64-bit integers. */
type Int64 = `${bigint}`

export interface ScoreRecord {
  readonly kind: 'scores'
  readonly id: string
  readonly score: Int64
  readonly timestamp: Int64
  readonly metadata: string | undefined
  readonly metadataStamp: Int64
}

/** The last erasure of a user, or the last deletion of the user's score. */
interface RemovalRecord {
  readonly kind: 'erasures'
  readonly playerHash: string
  readonly timestamp: Int64
  readonly deletedAt: Int64
  readonly erasedThrough: Int64
}

/** Only an import creates a store, and an inspection does not upgrade its schema. */
export type Direction = 'export' | 'import' | 'inspect'

/** What later versions have added to a store. `read` omits their data. */
export interface Additions {
  /** The latest version that has served or imported the store. */
  readonly writer: string | undefined
  /** Describes each table or schema step that this version does not know. */
  readonly schemaChanges: readonly string[]
}

/** Bulk access to a store. Only `inspect` is meant for a store that servers are using. */
export interface TransferStore {
  readonly clusterValues: ClusterValues
  readonly serverRegistry: ServerRegistry
  /** Yields every record once, starting with the settings. Expired records may be included. */
  read(): AsyncIterable<ScannedRecord> | Iterable<ScannedRecord>
  /** Like `read`, but also yields a record as unreadable if servers cannot use its content. The order is undefined. */
  inspect(): AsyncIterable<ScannedRecord> | Iterable<ScannedRecord>
  /** Writes the records and their indexes. Safe to repeat with the same records. */
  write(batches: AsyncIterable<readonly StoreRecord[]>): Promise<void>
  /**
   * A store that an import has created keeps servers out until this call.
   * Set `UNFINISHED_IMPORT` first, which keeps them out afterward.
   */
  finishCreation(): Promise<void>
  recordVersion(): Promise<void>
  findAdditions(): Promise<Additions>
  /** Counts the rows that another program wrote to an adopted `sessions` table. `read` omits them. */
  countHistoryRows?(): Promise<number>
}

export function toScoreRecord(id: string, row: StoredScore): ScoreRecord {
  return {
    kind: 'scores',
    id,
    score: `${row.score}`,
    timestamp: `${row.timestamp}`,
    metadata: row.metadata,
    metadataStamp: `${row.metadataStamp}`,
  }
}

export function fromScoreRecord(record: ScoreRecord): StoredScore & { readonly id: string } {
  return {
    id: record.id,
    score: BigInt(record.score),
    timestamp: BigInt(record.timestamp),
    metadata: record.metadata,
    metadataStamp: BigInt(record.metadataStamp),
  }
}

export function toRemovalRecord(playerHash: string, row: Removal): RemovalRecord {
  return {
    kind: 'erasures',
    playerHash,
    timestamp: `${row.timestamp}`,
    deletedAt: `${row.deletedAt}`,
    erasedThrough: `${row.erasedThrough}`,
  }
}

export function fromRemovalRecord(record: RemovalRecord): Removal {
  return {
    timestamp: BigInt(record.timestamp),
    deletedAt: BigInt(record.deletedAt),
    erasedThrough: BigInt(record.erasedThrough),
  }
}

const NANOS_PER_MS = 1_000_000n

export function recordExpiryMs(record: StoreRecord): number {
  if (record.kind === 'erasures')
    return Number(BigInt(record.timestamp) / NANOS_PER_MS) + REMOVAL_TTL_SECONDS * 1_000
  return 'expiresAtMs' in record ? record.expiresAtMs : Infinity
}

/** This cluster value holds the checksum of the file whose import has begun, until that import is complete. */
export const UNFINISHED_IMPORT = 'unfinished_import'

/** This cluster value exists from the end of an import until the first server opens the store. It is never exported. */
export const UNUSED_IMPORT = 'unused_import'

export async function markImportAsUsed(values: ClusterValues): Promise<void> {
  const marker = await values.read(UNUSED_IMPORT)
  if (marker !== undefined) await values.replace(UNUSED_IMPORT, marker, undefined)
}

export const UNFINISHED_IMPORT_MESSAGE =
  'an import into this store is not complete; wait for it, or run "gamemesh import" again with the same file if it was interrupted'

export async function rejectUnfinishedImport(values: ClusterValues): Promise<void> {
  if ((await values.read(UNFINISHED_IMPORT)) !== undefined)
    throw new StoreUnavailableError(UNFINISHED_IMPORT_MESSAGE)
}

import type { Deadline } from '../../base/runtime-port.ts'
import type { TraceContext } from '../../base/tracer-port.ts'
import type { Match, Member, RulesMatch } from './match.ts'
import type { TicketChange } from './routing/ticket-position.ts'
import type { Vacancy } from './vacancy.ts'

/** How long the store keeps a row after its last write, unless the write has its own `ttlMs`. */
export const ROW_TTL_MS = 7 * 24 * 3_600_000
export const ENTRY_TTL_MS: Readonly<Record<EntryTable, number>> = {
  match_heartbeats: 3_600_000,
  match_reminders: ROW_TTL_MS,
  // A chunk must outlive its match's row, which can still be written long after the chunk.
  match_log: 3 * ROW_TTL_MS,
}

/** `match_values` has the cluster's downtime, and the ID of each pool's waiting lobby. */
export type MatchTable = 'tickets' | 'matches' | 'match_cursors' | 'match_values'
/** Tables of sorted entries, which are written without conditions and are never deleted before they expire. */
export type EntryTable = 'match_heartbeats' | 'match_reminders' | 'match_log'

export interface Entry {
  readonly key: string
  readonly value: string
}

export interface Expiring {
  /** A row's TTL must never shrink. If a later write expired first, Cassandra could revive an earlier one. */
  readonly ttlMs?: number | undefined
}

export interface WriteOptions extends Expiring {
  /** Lets a busy store delay the write by a few milliseconds, so that more writes share its commit. */
  readonly canWait?: boolean | undefined
  /** The store limit calls this when the write has finished waiting, and sends the result as the row's data. */
  readonly dataWhenSent?: (() => string) | undefined
}

/** A `local` read can be stale. A `serial` read sees every acknowledged write, from any site. */
export type MatchReadLevel = 'local' | 'serial'

export interface VersionedRow {
  readonly version: number
  readonly data: string
}

/**
 * Stores tickets and matches as versioned rows. If a failed write may still take effect, it rejects with
 * `OutcomeUnknownError`. Implementations must not retry such a write. If the first attempt was applied, the retry would
 * wrongly report a conflict.
 */
export interface MatchStore {
  read(
    table: MatchTable,
    key: string,
    level: MatchReadLevel,
    deadline: Deadline,
  ): Promise<VersionedRow | undefined>
  /** Writes the row if the stored version equals `expected`. If `expected` is undefined, the row must not exist. */
  compareAndSet(
    table: MatchTable,
    key: string,
    expected: number | undefined,
    row: VersionedRow & WriteOptions,
    deadline: Deadline,
  ): Promise<boolean>
  /** Deletes the ticket if its version equals `expected`. */
  deleteTicket(userId: string, expected: number, deadline: Deadline): Promise<boolean>
  /** Writes to a majority of all replicas. Safe to retry. */
  putEntry(table: EntryTable, partition: string, entry: Entry & Expiring, deadline: Deadline): Promise<void>
  /** Returns the partition's first entries whose keys follow `after`. Reads from a majority of all replicas. */
  listEntries(
    table: EntryTable,
    partition: string,
    after: string,
    limit: number,
    deadline: Deadline,
  ): Promise<readonly Entry[]>
  /** Rejects if a conditional write could not succeed now. It contends with no other call. */
  check(deadline: Deadline): Promise<void>
}

export interface ScannedMatch extends VersionedRow {
  readonly matchId: string
}

export interface MatchScanner {
  /**
   * Reads one page of the matches with one statement. A page can be empty, and `next` is absent after the last one. The
   * order is undefined, and a match can be returned twice.
   */
  scanMatches(
    cursor: string | undefined,
    deadline: Deadline,
  ): Promise<{ readonly rows: readonly ScannedMatch[]; readonly next?: string | undefined }>
}

/** The body of the request to the studio's allocator. */
export interface AllocationRequest {
  readonly match_id: string
  readonly epoch: number
  readonly queue: string
  readonly pool: string
  readonly region: string
  readonly teams: readonly (readonly {
    user_id: string
    skill: number
    data: unknown
    join_token: string
  }[])[]
  readonly settings: unknown
  readonly server_token: string
  readonly state: unknown
  readonly state_version: number
}

/** The allocator's response. */
export type Allocation =
  | { readonly kind: 'ready'; readonly server: unknown }
  | { readonly kind: 'starting' }
  | { readonly kind: 'no_capacity'; readonly retryAfterMs: number }
  | { readonly kind: 'rejected'; readonly userIds?: readonly string[] | undefined }

export type AllocatorOutcome = 'ok' | 'timeout' | 'error' | Exclude<Allocation['kind'], 'ready'>

export type DeliveryOutcome = 'delivered' | 'failed' | 'overdue' | 'dropped'

/** How one attempt at a task ended. */
export type TaskOutcome = (typeof TASK_OUTCOMES)[number]
export const TASK_OUTCOMES = ['answered', 'canceled', 'error', 'timeout', 'rejected', 'no_hook'] as const

export interface WebhookClient {
  /** Sends the webhook exactly once. Rejects unless the response has a 2xx status. */
  send(url: string, id: string, body: string, deadline: Deadline): Promise<void>
}

export interface Allocator {
  /** Sends the request exactly once. Rejects on any failure. */
  allocate(
    url: string,
    request: AllocationRequest,
    deadline: Deadline,
    trace?: TraceContext,
  ): Promise<Allocation>
}

/** Is notified of this server's writes. */
export interface MatchListener {
  /** The store has acknowledged the write. */
  matchChanged(match: Match, previous: Match | undefined): void
}

/** A member's socket. */
export interface MatchFeed {
  /** Does nothing if the socket already has this version. */
  sendMatch(match: Match): void
  sendClock(match: RulesMatch, isInOutage: boolean): void
  /** Stops the client from polling, and from sending copies of its moves to other servers. */
  sendBusy(): void
  /** Returns false if the connection may have dropped. It then pings the client, so that a later call can succeed. */
  confirmAlive(): boolean
}

/** The players on this server, including those who are not attached to their match yet. */
export interface Players {
  hasSocket(member: Member): boolean
  /** Reads the player's ticket serially, and returns true if it names the match. */
  hasTicketFor(userId: string, matchId: string, deadline: Deadline): Promise<boolean>
  /** Reports the versions that a player's ticket and match have reached. */
  seatChanged(...change: TicketChange): void
  /** Offers a match's free seats to the players in its queue. */
  readonly offerSeats: (vacancy: Vacancy, isWithdrawn: boolean) => void
}

export interface MatchMetrics {
  allocatorCalled(queue: string, region: string, outcome: AllocatorOutcome): void
  waitingForCapacity(queue: string, change: 1 | -1): void
  webhookSent(queue: string, outcome: DeliveryOutcome): void
  turnSent(queue: string, outcome: DeliveryOutcome): void
  /** Registers a gauge for how far this server's sweep of each asynchronous queue's deadlines is behind. */
  observeDeadlines(sweeps: readonly { topic: { queue: string }; delayMs: number }[]): void
  rulesFailed(queue: string, reason: 'error' | 'timeout' | 'throttled'): void
  taskFinished(queue: string, outcome: TaskOutcome): void
  taskStuck(queue: string, outcome: TaskOutcome): void
}

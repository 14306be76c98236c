import type { ListPosition } from '#src/backend/sessions/ports.ts'
import type { Relocation, Session } from '#src/backend/sessions/session.ts'
import {
  type ActiveEntry,
  type AuthorityPage,
  type AuthorityRow,
  type Bucket,
  type Decision,
  type DecisionOutcome,
  type DeletionPort,
  type IndexedHour,
  type ListRows,
  needsGlobalWrite,
  type PlainWrite,
  type PublicRow,
  type ReadLevel,
  type ScanCursor,
  type Slot,
  type TablePort,
  type UserView,
} from '#src/backend/storage/cassandra/sessions/table-port.ts'
import type { Coordinator, RowWrite } from './coordinator.ts'
import type { StatementName } from './faults.ts'
import type { ReadView, SimDatabase } from './sim-database.ts'
import type { Consistency } from './sites.ts'
import type { Conditional, UserPartition } from './user-partition.ts'

/**
 * The production value is 10 seconds. This shorter TTL makes `active_sessions` hints expire during most simulated
 * network partitions.
 */
const ACTIVE_LIST_HINT_TTL_MS = 3_000

/** Decides when a statement runs, on which replicas, and whether it fails. */
export type StatementRunner = Pick<Coordinator, 'read' | 'write' | 'decide'>

/** Implements `TablePort` on the simulated database, at the consistency levels that `DriverTables` uses. */
export class SimTables implements TablePort {
  readonly usesLocalQuorum: boolean
  readonly hasRegionTable = true
  readonly deletions: DeletionPort = {
    readSessionIds: (userId, limit, afterId = '') =>
      this.#readUser('read session IDs', userId, 'serial', (user, { replicas, nowMs }) =>
        [...user.rows.keys()]
          .filter((id) => id > afterId && user.row(id, replicas, nowMs))
          .toSorted()
          .slice(0, limit),
      ),
    readPublicIds: (userId, limit) =>
      this.#read('read public IDs', 'quorum', (view) =>
        this.#database.rowsByUser('sessions', userId, view).slice(0, limit),
      ),
    readOwnerRows: (userId, limit) =>
      this.#read('read user owner rows', 'quorum', (view) =>
        this.#database.rowsByUser('session_owners', userId, view).slice(0, limit),
      ),
    readMarker: (key) => this.#read('read marker', 'quorum', (view) => this.#database.marker(key, view)),
    deleteRows: (deletion) =>
      this.#decide('decide deletion', 'QUORUM', deletion.userId, { kind: 'deletion', deletion }),
  }
  readonly #coordinator: StatementRunner
  readonly #database: SimDatabase
  /** The consistency level for lookups. A stale lookup is safe, because a later statement verifies the result. */
  readonly #lookup: Consistency
  /** The consistency level for writes, Paxos commits, and non-serial reads other than lookups. */
  readonly #plain: Consistency

  /** `consistency` is the value of `CASSANDRA_CONSISTENCY`. */
  constructor(database: SimDatabase, consistency: Consistency, coordinator: StatementRunner) {
    this.#coordinator = coordinator
    this.#database = database
    this.#lookup = consistency
    this.#plain = consistency === 'ONE' ? 'LOCAL_QUORUM' : consistency
    this.usesLocalQuorum = this.#plain === 'LOCAL_QUORUM'
  }

  readSlot(userId: string, level: ReadLevel): Promise<Slot> {
    return this.#readUser('read slot', userId, level, (user, { replicas, nowMs }) =>
      user.slot(replicas, nowMs),
    )
  }

  readUserSessions(userId: string, sessionIds: readonly string[], level: ReadLevel): Promise<UserView> {
    return this.#readUser('read user sessions', userId, level, (user, { replicas, nowMs }) =>
      user.view(sessionIds, replicas, nowMs),
    )
  }

  decide(decision: Decision): Promise<DecisionOutcome> {
    const { userId } = decision.to.session
    const statement = { kind: 'decision', decision } as const
    return this.#decide(decisionStatementName(decision), this.#plain, userId, statement)
  }

  markKept(row: AuthorityRow, keptBy: string): Promise<DecisionOutcome> {
    const statement = { kind: 'mark', row, keptBy } as const
    return this.#decide('mark kept', this.#plain, row.session.userId, statement)
  }

  readPublicRow(sessionId: string, level: ReadLevel): Promise<PublicRow | undefined> {
    const consistency = level === 'plain' ? this.#lookup : 'QUORUM'
    return this.#coordinator.read('read session by ID', consistency, (view) =>
      this.#database.publicRow(sessionId, view),
    )
  }

  readOwner(sessionId: string): Promise<string | undefined> {
    return this.#read('read owner', 'quorum', (view) => this.#database.owner(sessionId, view))
  }

  write(rows: readonly PlainWrite[], timestampUs: number): Promise<void> {
    return this.writeAt(rows.some(needsGlobalWrite) ? 'QUORUM' : this.#plain, rows, timestampUs)
  }

  /** Planted bugs call this method to write at the wrong consistency level. */
  writeAt(consistency: Consistency, rows: readonly PlainWrite[], timestampUs: number): Promise<void> {
    const writes = rows.map((row): RowWrite => ({
      hintTtlMs: row.table === 'active_sessions' ? ACTIVE_LIST_HINT_TTL_MS : Infinity,
      store: (visibleAtMs, nowMs) => this.#database.write(row, timestampUs, visibleAtMs, nowMs),
    }))
    return this.#coordinator.write(writeStatementName(rows), consistency, writes, timestampUs)
  }

  readKeepAlives(sessionIds: readonly string[], level: ReadLevel): Promise<ReadonlyMap<string, number>> {
    return this.#read('read keep-alives', level, (view) => {
      const found = sessionIds.map((id) => [id, this.#database.keepAlive(id, view)] as const)
      return new Map(found.flatMap(([id, seenAtMs]) => (seenAtMs === undefined ? [] : [[id, seenAtMs]])))
    })
  }

  readListRows(session: Session, bucket: Bucket): Promise<ListRows> {
    return this.#read('read list rows', 'plain', (view) => this.#database.listRows(session, bucket, view))
  }

  readRelocations(sessionId: string, limit: number): Promise<readonly Relocation[]> {
    return this.#read('read relocations', 'plain', (view) =>
      this.#database.relocations(sessionId, view).slice(0, limit),
    )
  }

  readUserPage(
    userId: string,
    limit: number,
    after?: ListPosition,
    level: ReadLevel = 'plain',
  ): Promise<readonly ListPosition[]> {
    return this.#read('read user page', level, (view) => this.#database.userPage(userId, limit, after, view))
  }

  readActivePage(bucket: Bucket, limit: number, after?: ListPosition): Promise<readonly ActiveEntry[]> {
    return this.#read('read active page', 'quorum', (view) =>
      this.#database.activePage(bucket, limit, after, view),
    )
  }

  countActive(bucket: Bucket): Promise<number> {
    return this.#read('count active', 'quorum', (view) => this.#database.countActive(bucket, view))
  }

  readHours(region: string): Promise<readonly IndexedHour[]> {
    return this.#read('read hours', 'quorum', (view) => this.#database.hours(region, view))
  }

  readRegions(): Promise<readonly string[]> {
    return this.#read('read regions', 'quorum', (view) => this.#database.regions(view))
  }

  readAuthorityPage(limit: number, after?: ScanCursor): Promise<AuthorityPage> {
    return this.#read('read authority', 'plain', (view) => this.#database.authorityPage(limit, after, view))
  }

  async close(): Promise<void> {}

  #decide(name: StatementName, commit: Consistency, userId: string, statement: Conditional) {
    return this.#coordinator.decide(name, commit, {
      description: describeStatement(statement),
      decide: (...args) => this.#database.user(userId).decide(statement, ...args),
      hang: (...args) => this.#database.user(userId).hang(statement, ...args),
    })
  }

  #read<T>(name: StatementName, level: ReadLevel, evaluate: (view: ReadView) => T): Promise<T> {
    const nearest = this.usesLocalQuorum ? 'LOCAL_QUORUM' : 'ONE'
    const levels = { nearest, plain: this.#plain, quorum: 'QUORUM', serial: 'QUORUM' } as const
    return this.#coordinator.read(name, levels[level], evaluate)
  }

  #readUser<T>(
    name: StatementName,
    userId: string,
    level: ReadLevel,
    evaluate: (user: UserPartition, view: ReadView) => T,
  ): Promise<T> {
    return this.#read(name, level, (view) => {
      const user = this.#database.user(userId)
      if (level === 'serial') user.settle(view.replicas, view.nowMs)
      return evaluate(user, view)
    })
  }
}

function describeStatement(statement: Conditional): string {
  if (statement.kind === 'mark') return statement.row.session.sessionId
  if (statement.kind === 'deletion')
    return statement.deletion.rows.map(({ session }) => session.sessionId).join(' ')
  const { to, ifVersion, sessionToEnd, slot } = statement.decision
  const { sessionId, status, version } = to.session
  return `${sessionId} ${status} ${ifVersion ?? 'new'}->${version} ${slot.kind} ${sessionToEnd?.session.sessionId ?? ''}`
}

function decisionStatementName({ to, ifVersion, sessionToEnd }: Decision): StatementName {
  if (ifVersion === undefined) return sessionToEnd ? 'decide replacing start' : 'decide start'
  return to.session.status === 'active' ? 'decide relocation' : 'decide end'
}

function writeStatementName([first]: readonly PlainWrite[]): StatementName {
  if (first && 'deletedId' in first) return 'write tombstones'
  switch (first?.table) {
    case 'deleted_sessions':
      return 'write marker'
    case 'user_sessions':
      return 'insert session'
    case 'session_keep_alives':
      return 'write keep-alive'
    case 'session_owners':
      return 'write owner'
    case 'sessions':
      return 'write sessions'
    case 'active_session_hours':
      return 'write hour'
    default:
      return 'write lists'
  }
}

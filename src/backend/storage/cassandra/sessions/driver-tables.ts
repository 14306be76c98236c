import { setTimeout as sleep } from 'node:timers/promises'
import type cassandra from 'cassandra-driver'
import type { ListPosition } from '../../../sessions/ports.ts'
import type { Relocation, Session } from '../../../sessions/session.ts'
import type { Connection } from '../connection/connect.ts'
import {
  classifyWriteFailure,
  mayHaveTooManyTombstones,
  toUnavailableError,
} from '../connection/driver-errors.ts'
import { WriteBatcher } from '../connection/write-batcher.ts'
import { deletionQueries, parseLastWriteUs, rowDeletionStatements } from '../deletion/deletion-cql.ts'
import { scanSessionIds } from './session-id-scan.ts'
import { conditionalWriteOptions, execute, rangeReader, type Statement } from '../connection/statement.ts'
import { scanPage } from '../connection/token-scan.ts'
import type { ConsistencyLevels } from '../connection/levels.ts'
import {
  parseActiveEntry,
  parseAuthorityRows,
  countColumn,
  timestampColumn,
  decisionStatements,
  markKeptStatement,
  parseRelocation,
  plainWriteStatement,
  parsePosition,
  parsePublicRow,
  parseSlot,
  statements,
  stringColumn,
} from './cql.ts'
import {
  type ActiveEntry,
  type AuthorityPage,
  type AuthorityRow,
  type Bucket,
  type Decision,
  type DecisionOutcome,
  type DeletionPort,
  EMPTY_SLOT,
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
} from './table-port.ts'

/**
 * The maximum time that a write waits for a batch to fill. The delay is small compared with a round trip between sites.
 */
const MAX_BATCH_DELAY_MS = 10

/**
 * Implements `TablePort` with the Cassandra driver. All statements are prepared, and the driver retries only
 * the idempotent ones.
 */
export class DriverTables implements TablePort {
  readonly usesLocalQuorum: boolean
  readonly hasRegionTable: boolean
  readonly deletions: DeletionPort
  readonly #client: cassandra.Client
  readonly #connection: Connection
  readonly #levels: ConsistencyLevels
  readonly #cql: ReturnType<typeof statements>
  readonly #turn = new EventLoopTurn()
  readonly #writes: WriteBatcher
  readonly #globalWrites: WriteBatcher

  constructor(connection: Connection, keyspace: string, levels: ConsistencyLevels, hasRegionTable = true) {
    this.#client = connection.client
    this.#connection = connection
    this.#levels = levels
    this.#cql = statements(keyspace)
    this.usesLocalQuorum = levels.write !== levels.global
    this.hasRegionTable = hasRegionTable
    this.deletions = this.#createDeletionPort(keyspace)
    this.#writes = this.#createBatcher(levels.write)
    this.#globalWrites = this.usesLocalQuorum ? this.#createBatcher(levels.global) : this.#writes
  }

  async readSlot(userId: string, level: ReadLevel): Promise<Slot> {
    try {
      const [row] = await this.#readRows(this.#cql.readSlot, [userId], this.#levels.read(level))
      return row ? parseSlot(row) : EMPTY_SLOT
    } catch (error) {
      if (!mayHaveTooManyTombstones(error)) throw error
      const outcome = await this.#executeConditional((options) =>
        this.#client.execute(this.#cql.probeSlot, [userId], options),
      )
      if (outcome.kind !== 'rejected') throw error
      return outcome.slot ?? EMPTY_SLOT
    }
  }

  async readUserSessions(userId: string, sessionIds: readonly string[], level: ReadLevel): Promise<UserView> {
    const params = [userId, [...sessionIds]]
    const rows = await this.#readRows(this.#cql.readUserSessions, params, this.#levels.read(level))
    const [first] = rows
    if (!first) return { rows: [] }
    return { slot: parseSlot(first), rows: parseAuthorityRows(rows) }
  }

  async decide(decision: Decision): Promise<DecisionOutcome> {
    return this.#executeConditional((options) =>
      this.#client.batch(decisionStatements(this.#cql, decision), options),
    )
  }

  async markKept(row: AuthorityRow, keptBy: string): Promise<DecisionOutcome> {
    const { query, params } = markKeptStatement(this.#cql, row, keptBy)
    return this.#executeConditional((options) => this.#client.execute(query, params, options))
  }

  async readPublicRow(sessionId: string, level: ReadLevel): Promise<PublicRow | undefined> {
    const consistency = level === 'plain' ? this.#levels.lookup : this.#levels.read(level)
    const [row] = await this.#readRows(this.#cql.readPublicRow, [sessionId], consistency)
    return row && parsePublicRow(row)
  }

  async readOwner(sessionId: string): Promise<string | undefined> {
    const [row] = await this.#readRows(this.#cql.readOwner, [sessionId], this.#levels.read('quorum'))
    return row && stringColumn(row, 'user_id')
  }

  async write(rows: readonly PlainWrite[], timestampUs: number): Promise<void> {
    const writeStatements = rows
      .filter(({ table }) => this.hasRegionTable || table !== 'sessions_by_region_and_user')
      .map((row) => plainWriteStatement(this.#cql, row, timestampUs))
    if (writeStatements.length === 0) return
    await (rows.some(needsGlobalWrite) ? this.#globalWrites : this.#writes).write(writeStatements)
  }

  #createBatcher(consistency: cassandra.types.consistencies): WriteBatcher {
    const options = { prepare: true, consistency, isIdempotent: true }
    const send = async (rows: readonly Statement[]) => {
      const [first, second] = rows
      try {
        if (first && !second) await this.#client.execute(first.query, first.params, options)
        else await this.#client.batch([...rows], { ...options, logged: false })
      } catch (error) {
        throw toUnavailableError(error)
      }
    }
    return new WriteBatcher(
      send,
      () => this.#turn.end(),
      () => sleep(MAX_BATCH_DELAY_MS),
    )
  }

  async readKeepAlives(sessionIds: readonly string[], level: ReadLevel): Promise<Map<string, number>> {
    const params = [[...sessionIds], Math.max(1, sessionIds.length)]
    const rows = await this.#readRows(this.#cql.readKeepAlives, params, this.#levels.read(level))
    return new Map(
      rows.map((row) => [stringColumn(row, 'session_id') ?? '', timestampColumn(row, 'seen_at') ?? 0]),
    )
  }

  async readListRows(session: Session, { region, hour, shard }: Bucket): Promise<ListRows> {
    const { userId, sessionId } = session
    const position = [new Date(session.startedAtMs), sessionId]
    const level = this.#levels.read('plain')
    const [userEntries, activeEntries, [regionRow]] = await Promise.all([
      this.#readRows(this.#cql.readUserEntry, [userId, ...position], level),
      this.#readRows(this.#cql.readActiveEntry, [region, hour, shard, ...position], level),
      this.hasRegionTable ? this.#readRows(this.#cql.readRegionRow, [region, userId, sessionId], level) : [],
    ])
    return {
      isInUserList: userEntries.length > 0,
      isInActiveList: activeEntries.length > 0,
      regionRowVersion: regionRow && countColumn(regionRow, 'version'),
    }
  }

  async readRelocations(sessionId: string, limit: number): Promise<Relocation[]> {
    const rows = await this.#readRows(
      this.#cql.readRelocations,
      [sessionId, limit],
      this.#levels.read('plain'),
    )
    return rows.map(parseRelocation)
  }

  async readUserPage(
    userId: string,
    limit: number,
    after?: ListPosition,
    level: ReadLevel = 'plain',
  ): Promise<ListPosition[]> {
    const { userPage, userPageAfter } = this.#cql
    const rows = await this.#readPage(
      userPage,
      userPageAfter,
      [userId],
      limit,
      after,
      this.#levels.read(level),
    )
    return rows.map(parsePosition)
  }

  async readActivePage(bucket: Bucket, limit: number, after?: ListPosition): Promise<ActiveEntry[]> {
    const { activePage, activePageAfter } = this.#cql
    const key = [bucket.region, bucket.hour, bucket.shard]
    const rows = await this.#readPage(activePage, activePageAfter, key, limit, after, this.#levels.global)
    return rows.map(parseActiveEntry)
  }

  async countActive({ region, hour, shard }: Bucket): Promise<number> {
    const [row] = await this.#readRows(this.#cql.countActive, [region, hour, shard], this.#levels.global)
    return countColumn(row, 'members')
  }

  async readHours(region: string): Promise<IndexedHour[]> {
    const rows = await this.#readRows(this.#cql.readHours, [region], this.#levels.global)
    return rows.map((row) => ({
      hour: countColumn(row, 'hour'),
      changedAtMs: timestampColumn(row, 'changed_at') ?? 0,
      sessions: countColumn(row, 'sessions'),
      countedAtMs: timestampColumn(row, 'counted_at') ?? 0,
    }))
  }

  async readRegions(): Promise<string[]> {
    const rows = await this.#readRows(this.#cql.readRegions, [], this.#levels.global)
    return rows.map((row) => stringColumn(row, 'region') ?? '')
  }

  async readAuthorityPage(limit: number, after?: ScanCursor): Promise<AuthorityPage> {
    const options = { consistency: this.#levels.read('plain'), fetchSize: limit }
    const page = await scanPage(after, rangeReader(this.#client, this.#cql.readAuthority, options))
    return { ...page, rows: parseAuthorityRows(page.rows) }
  }

  #createDeletionPort(keyspace: string): DeletionPort {
    const cql = deletionQueries(keyspace)
    const quorum = this.#levels.read('quorum')
    const sessionId = (row: cassandra.types.Row) => stringColumn(row, 'session_id') ?? ''
    const { serial } = this.#levels
    const readIds = async (query: string, params: unknown[], level: cassandra.types.consistencies) =>
      (await this.#readRows(query, params, level)).map(sessionId)
    return {
      readSessionIds(userId, limit, afterId = '') {
        const readRange = (after: string, last: string, count: number) =>
          readIds(cql.readSessionIds, [userId, after, last, count], serial)
        return scanSessionIds(readRange, afterId, limit)
      },
      readPublicIds: async (userId, limit) => {
        const rows = await this.#readRows(cql.readPublicIds, [userId, limit], quorum)
        return rows.map((row) => ({ sessionId: sessionId(row), writtenAtUs: parseLastWriteUs(row) }))
      },
      readOwnerRows: async (userId, limit) => {
        const rows = await this.#readRows(cql.readOwnerRows, [userId, limit], quorum)
        return rows.map((row) => ({ sessionId: sessionId(row), writtenAtUs: countColumn(row, 'written_at') }))
      },
      readMarker: async (key) => {
        const [row] = await this.#readRows(cql.readMarker, [key], quorum)
        return row && countColumn(row, 'deleted_through')
      },
      deleteRows: (deletion) =>
        this.#executeConditional((options) =>
          this.#client.batch(rowDeletionStatements(keyspace, deletion), {
            ...options,
            consistency: this.#levels.global,
          }),
        ),
    }
  }

  async close(): Promise<void> {
    await this.#connection.close()
  }

  async #executeConditional(
    send: (options: cassandra.QueryOptions) => Promise<cassandra.types.ResultSet>,
  ): Promise<DecisionOutcome> {
    try {
      await this.#turn.end()
      const result = await send(conditionalWriteOptions(this.#levels))
      if (result.wasApplied()) return { kind: 'applied' }
      const row = result.first()
      // Cassandra returns the slot's columns only if they were part of the condition.
      return 'last_session_id' in row ? { kind: 'rejected', slot: parseSlot(row) } : { kind: 'rejected' }
    } catch (error) {
      return classifyWriteFailure(error)
    }
  }

  #readPage(
    firstPage: string,
    laterPage: string,
    key: readonly unknown[],
    limit: number,
    after: ListPosition | undefined,
    level: cassandra.types.consistencies,
  ): Promise<cassandra.types.Row[]> {
    if (!after) return this.#readRows(firstPage, [...key, limit], level)
    return this.#readRows(laterPage, [...key, new Date(after.startedAtMs), after.sessionId, limit], level)
  }

  /** Every LIMIT is below the driver's page size of 5,000 rows, so each result arrives in a single page. */
  async #readRows(
    query: string,
    params: Statement['params'],
    consistency: cassandra.types.consistencies,
  ): Promise<cassandra.types.Row[]> {
    await this.#turn.end()
    return (await execute(this.#client, { query, params }, { consistency })).rows
  }
}

/** Delays statements until the end of the current event loop turn, so that they share one socket write. */
class EventLoopTurn {
  #end: Promise<void> | undefined

  end(): Promise<void> {
    this.#end ??= new Promise((resolve) => {
      setImmediate(() => {
        this.#end = undefined
        resolve()
      })
    })
    return this.#end
  }
}

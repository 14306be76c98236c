import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import {
  type Entry,
  ENTRY_TTL_MS,
  type EntryTable,
  type Expiring,
  type MatchReadLevel,
  type MatchScanner,
  type MatchStore,
  type MatchTable,
  ROW_TTL_MS,
  type VersionedRow,
} from '../../matches/ports.ts'
import type { Environment, MatchKey, MatchRow } from './environment.ts'
import type { GroupCommit } from './group-commit.ts'

type Read = <T>(operationName: string, deadline: Deadline, read: () => T) => T

/** The maximum number of expired rows to delete per transaction, which keeps transactions short. */
const MAX_EXPIRED_PER_WRITE = 100
const SCAN_PAGE_SIZE = 1_000
/** Sorts after the key of every entry. */
const LAST_KEY = '\uffff'

/** Stores tickets, matches, heartbeats, reminders and logs in the data folder. Both `local` and `serial` reads see the latest commit. */
export class EmbeddedMatchStore implements MatchStore, MatchScanner {
  readonly #environment: Environment
  readonly #commits: GroupCommit
  readonly #read: Read
  readonly #runtime: Runtime

  constructor(environment: Environment, commits: GroupCommit, read: Read, runtime: Runtime) {
    this.#environment = environment
    this.#commits = commits
    this.#read = read
    this.#runtime = runtime
  }

  async read(table: MatchTable, key: string, _level: MatchReadLevel, deadline: Deadline) {
    const row = this.#read(`the read from ${table}`, deadline, () =>
      this.#unlessExpired(this.#get([table, key])),
    )
    return row && { version: row.version, data: row.data }
  }

  compareAndSet(
    table: MatchTable,
    key: string,
    expected: number | undefined,
    { ttlMs = ROW_TTL_MS, ...row }: VersionedRow & Expiring,
    deadline: Deadline,
  ): Promise<boolean> {
    return this.#writeIfVersion(`the write to ${table}`, [table, key], expected, deadline, (stored) =>
      this.#put([table, key], stored, row, ttlMs),
    )
  }

  deleteTicket(userId: string, expected: number, deadline: Deadline): Promise<boolean> {
    const key: MatchKey = ['tickets', userId]
    return this.#writeIfVersion('the ticket deletion', key, expected, deadline, () => this.#remove(key))
  }

  async putEntry(table: EntryTable, partition: string, entry: Entry & Expiring, deadline: Deadline) {
    const { key, value, ttlMs = ENTRY_TTL_MS[table] } = entry
    const write = () => this.#putData([table, partition, key], value, ttlMs)
    await this.#commits.submit(`the write to ${table}`, deadline, () => ({ write }))
  }

  async listEntries(table: EntryTable, partition: string, after: string, limit: number, deadline: Deadline) {
    const range = {
      start: [table, partition, after],
      end: [table, partition, LAST_KEY],
      exclusiveStart: true,
    }
    return this.#read(`the read from ${table}`, deadline, () => {
      const entries: Entry[] = []
      for (const { key, value } of this.#environment.tables.matchRows.getRange(range)) {
        if (value.expiresAtMs > this.#expiryNowMs()) entries.push({ key: key[2] ?? '', value: value.data })
        if (entries.length === limit) break
      }
      return entries
    })
  }

  /** Most match IDs sort by time, so a reverse scan begins with the matches that may still be running. */
  async scanMatches(cursor: string | undefined, deadline: Deadline) {
    const range = {
      start: ['matches', cursor ?? LAST_KEY],
      end: ['matches'],
      exclusiveStart: true,
      reverse: true,
      limit: SCAN_PAGE_SIZE,
    }
    const page = this.#read('the scan of matches', deadline, () =>
      Array.from(this.#environment.tables.matchRows.getRange(range)),
    )
    const rows = page
      .filter(({ value }) => this.#unlessExpired(value))
      .map(({ key: [, matchId = ''], value: { version, data } }) => ({ matchId, version, data }))
    return { rows, next: page[SCAN_PAGE_SIZE - 1]?.key[1] }
  }

  /** Waits for the write lock. After a failed commit, only a real write shows whether the disk has recovered. */
  async check(deadline: Deadline): Promise<void> {
    const write = () => this.#putData(['match_cursors', 'check'], '', ROW_TTL_MS)
    const hasFailed = this.#commits.lastFailure !== undefined
    await this.#commits.submit('the store check', deadline, () => (hasFailed ? { write } : {}))
  }

  /** Deletes the oldest expired rows and entries. Call it inside a write transaction. */
  deleteExpired(): void {
    const range = { end: [this.#expiryNowMs()], limit: MAX_EXPIRED_PER_WRITE }
    for (const [, ...key] of Array.from(this.#environment.tables.matchExpiry.getKeys(range)))
      this.#remove(key)
  }

  async #writeIfVersion(
    operationName: string,
    key: MatchKey,
    expected: number | undefined,
    deadline: Deadline,
    write: (stored: MatchRow | undefined) => void,
  ): Promise<boolean> {
    const decision = await this.#commits.submit(operationName, deadline, () => {
      const stored = this.#get(key)
      return this.#unlessExpired(stored)?.version === expected ? { write: () => write(stored) } : {}
    })
    return decision.write !== undefined
  }

  #get(key: MatchKey): MatchRow | undefined {
    return this.#environment.tables.matchRows.get(key)
  }

  #unlessExpired(row: MatchRow | undefined): MatchRow | undefined {
    return row && row.expiresAtMs > this.#expiryNowMs() ? row : undefined
  }

  #putData(key: MatchKey, data: string, ttlMs: number): void {
    this.#put(key, this.#get(key), { version: 0, data }, ttlMs)
  }

  /** Only a new key makes the folder grow, so only a new key pays for deleting expired ones. */
  #put(key: MatchKey, stored: MatchRow | undefined, row: VersionedRow, ttlMs: number): void {
    if (stored) this.#environment.tables.matchExpiry.removeSync([stored.expiresAtMs, ...key])
    else this.deleteExpired()
    putMatchRow(this.#environment, key, {
      ...this.#unlessExpired(stored),
      ...row,
      expiresAtMs: this.#runtime.wallNowMs() + ttlMs,
    })
  }

  #remove(key: MatchKey): void {
    const { matchRows, matchExpiry } = this.#environment.tables
    const row = matchRows.get(key)
    if (!row) return
    matchExpiry.removeSync([row.expiresAtMs, ...key])
    matchRows.removeSync(key)
  }

  #expiryNowMs(): number {
    return this.#runtime.wallNowMs() - this.#runtime.clockUncertaintyMs()
  }
}

/** Writes a row and its entry in the expiry index. Call it inside a write transaction. */
export function putMatchRow({ tables }: Environment, key: MatchKey, row: MatchRow): void {
  tables.matchRows.putSync(key, row)
  tables.matchExpiry.putSync([row.expiresAtMs, ...key], '')
}

import type { ListPosition } from '../../../sessions/ports.ts'
import type { ActiveSession } from '../../../sessions/session.ts'
import type { Call } from '../connection/call.ts'
import { MAX_DELETED_PER_BATCH as PAGE_SIZE, type SessionDeleter } from './session-deleter.ts'
import type { TablePort, WrittenId } from '../sessions/table-port.ts'

const MICROSECONDS_PER_MS = 1_000

/**
 * Deletes all of a user's sessions. It deletes the sessions in `user_sessions` first, and then searches the
 * other tables for orphaned rows. Each step queries the tables for what remains, so an interrupted erasure is
 * safe to retry.
 */
export class Erasure {
  readonly #tables: TablePort
  readonly #deleter: SessionDeleter
  readonly #userId: string
  readonly #call: Call
  readonly #activeSessions: ActiveSession[] = []

  constructor(tables: TablePort, deleter: SessionDeleter, userId: string, call: Call) {
    this.#tables = tables
    this.#deleter = deleter
    this.#userId = userId
    this.#call = call
  }

  /** Returns the deleted sessions that were active. */
  async run(): Promise<readonly ActiveSession[]> {
    const { deletions } = this.#tables
    const userId = this.#userId
    await this.#forEachPage<string>(
      (afterId) => deletions.readSessionIds(userId, PAGE_SIZE, afterId),
      (ids) => this.#deleteSessions(ids),
    )
    await this.#forEachPage(
      () => deletions.readPublicIds(userId, PAGE_SIZE),
      (ids) => this.#deletePublicRows(ids),
    )
    await this.#forEachPage<ListPosition>(
      (after) => this.#tables.readUserPage(userId, PAGE_SIZE, after, 'quorum'),
      (entries) => this.#deleteListEntries(entries),
    )
    await this.#forEachPage(
      () => deletions.readOwnerRows(userId, PAGE_SIZE),
      (rows) => this.#deleteOwnerRows(rows),
    )
    return this.#activeSessions
  }

  /**
   * Reads and deletes one page at a time. `read` receives the previous page's last item, and may use it as a cursor.
   */
  async #forEachPage<T>(
    read: (last: T | undefined) => Promise<readonly T[]>,
    remove: (page: readonly T[]) => Promise<unknown>,
  ): Promise<void> {
    let page: readonly T[] = []
    do {
      const last = page.at(-1)
      page = await this.#call.read(() => read(last))
      if (page.length > 0) await remove(page)
    } while (page.length === PAGE_SIZE)
  }

  async #deleteSessions(ids: readonly string[]): Promise<void> {
    const sessions = await this.#deleter.delete(this.#userId, ids, () => true, this.#call)
    this.#activeSessions.push(...sessions.filter((session) => session.status === 'active'))
  }

  /**
   * Deletes the user's remaining `sessions` rows. These come from a duplicate start request, from a session that
   * started during the erasure, or from an adopted table. `readPublicRow` skips the last kind, which is not a session.
   */
  async #deletePublicRows(ids: readonly WrittenId[]): Promise<void> {
    const rows = await Promise.all(
      ids.map(({ sessionId }) => this.#call.read(() => this.#tables.readPublicRow(sessionId, 'quorum'))),
    )
    await this.#deleteSessions(ids.map(({ sessionId }) => sessionId))
    const ownRows = rows.flatMap((row) => (row?.userId === this.#userId ? [row] : []))
    await Promise.all(ownRows.map((row) => this.#deleter.deleteStrayRows(row, [row], this.#call)))
    await this.#deleteById(ids.filter((_, index) => !rows[index]))
  }

  /**
   * Deletes the list entries left by duplicate start requests. An entry does not store its region, so this method sends
   * the deletes to every region's list.
   */
  async #deleteListEntries(entries: readonly ListPosition[]): Promise<void> {
    await this.#deleteSessions(entries.map(({ sessionId }) => sessionId))
    const regions = await this.#call.read(() => this.#tables.readRegions())
    for (const { sessionId, startedAtMs } of entries) {
      const writtenAtUs = startedAtMs * MICROSECONDS_PER_MS
      const locations = [undefined, ...regions].map((region) => ({ startedAtMs, region, writtenAtUs }))
      await this.#deleter.deleteStrayRows({ userId: this.#userId, sessionId }, locations, this.#call)
    }
  }

  /**
   * Deletes orphaned owner rows, which are left behind when a start request loses a race. Such a request may still be
   * in flight, and could create a session that has no owner row. To prevent that, each row's session is also marked as
   * deleted.
   */
  async #deleteOwnerRows(rows: readonly WrittenId[]): Promise<void> {
    await this.#deleteSessions(rows.map(({ sessionId }) => sessionId))
    await this.#deleteById(rows)
  }

  /** Deletes the rows that are keyed by a session ID alone, and marks each session as deleted. */
  async #deleteById(ids: readonly WrittenId[]): Promise<void> {
    const deletions = ids.map(({ sessionId, writtenAtUs }) => {
      const location = { startedAtMs: undefined, region: undefined, writtenAtUs }
      return this.#deleter.deleteStrayRows({ userId: this.#userId, sessionId }, [location], this.#call)
    })
    await Promise.all(deletions)
  }
}

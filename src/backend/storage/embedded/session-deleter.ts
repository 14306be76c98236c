import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import type { AcknowledgedSession, RetentionQuery, RetentionStep } from '../../sessions/ports.ts'
import { type ActiveSession, hasEndedBefore, isUserId, type Session } from '../../sessions/session.ts'
import type { GroupCommit } from './group-commit.ts'
import type { PlayerRemovals } from './player-removals.ts'
import type { SessionTables } from './session-tables.ts'
import type { Read } from './environment.ts'

/** The maximum number of sessions to erase per transaction. A long transaction would block writes on all servers. */
const ERASED_PER_COMMIT = 200

/** Deletes sessions from the embedded store. LMDB reuses the freed pages, so the file stops growing. */
export class SessionDeleter {
  readonly #tables: SessionTables
  readonly #commits: GroupCommit
  readonly #read: Read
  readonly #markers: PlayerRemovals
  readonly #runtime: Runtime

  constructor(
    tables: SessionTables,
    markers: PlayerRemovals,
    commits: GroupCommit,
    read: Read,
    runtime: Runtime,
  ) {
    this.#tables = tables
    this.#markers = markers
    this.#runtime = runtime
    this.#commits = commits
    this.#read = read
  }

  async deleteEnded(
    { endedBeforeMs, limit, after }: RetentionQuery,
    deadline: Deadline,
  ): Promise<RetentionStep> {
    const isDue = (session: Session) => hasEndedBefore(session, endedBeforeMs)
    const findDue = (ids: readonly string[]) =>
      ids.flatMap((id) => this.#tables.find(id)?.session ?? []).filter(isDue)
    const scannedIds = this.#read('the retention sweep', deadline, () => [
      ...this.#tables.ids({ limit, afterId: after }),
    ])
    const dueIds = this.#read('the retention sweep', deadline, () => findDue(scannedIds)).map(
      ({ sessionId }) => sessionId,
    )
    const deleted = await this.#delete(
      'the retention sweep',
      deadline,
      () => findDue(dueIds),
      () => this.#markers.markSessionsDeleted(endedBeforeMs),
    )
    const next = scannedIds[limit - 1]
    return { deleted: deleted.length, ...(next !== undefined && { next }) }
  }

  async eraseUser(userId: string, deadline: Deadline): Promise<readonly ActiveSession[]> {
    const query = { userId, limit: ERASED_PER_COMMIT }
    const select = () =>
      isUserId(userId) ? this.#tables.listByUser(query, ({ session }) => session).sessions : []
    const active: ActiveSession[] = []
    for (;;) {
      const deleted = await this.#delete('the erasure', deadline, select, (sessions) => {
        const throughMs = Math.max(
          this.#runtime.wallNowMs(),
          ...sessions.map(({ startedAtMs }) => startedAtMs),
        )
        this.#markers.markSessionsDeleted(throughMs, userId)
      })
      // The next commit can fail, and its error says nothing about this one.
      if (deleted.length > 0) deadline.hasWritten = true
      active.push(...deleted.filter((session) => session.status === 'active'))
      if (deleted.length < ERASED_PER_COMMIT) return active
    }
  }

  async wasDeleted(session: AcknowledgedSession, deadline: Deadline): Promise<boolean> {
    return this.#read('reading the deletion marker', deadline, () => this.#markers.coversSession(session))
  }

  /**
   * Deletes the selected sessions. `select` runs again inside the transaction, because another server may have changed
   * the sessions.
   */
  async #delete(
    operationName: string,
    deadline: Deadline,
    select: () => readonly Session[],
    writeMarker: (sessions: readonly Session[]) => void,
  ): Promise<readonly Session[]> {
    if (this.#read(operationName, deadline, select).length === 0) return []
    const decision = await this.#commits.submit(operationName, deadline, () => {
      const sessions = select()
      const write = () => {
        writeMarker(sessions)
        for (const session of sessions) this.#tables.delete(session)
      }
      return { sessions, write }
    })
    return decision.sessions
  }
}

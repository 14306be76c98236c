import type { ActiveSession, EndedSession } from '#src/backend/sessions/session.ts'
import type { AuthorityRow, TablePort } from '#src/backend/storage/cassandra/sessions/table-port.ts'

/** What an implementation provides to the contract tests. Its tables must have no injected faults. */
export interface TablesUnderTest {
  /** Runs one call, advancing virtual time if necessary. */
  call<T>(work: (tables: TablePort) => Promise<T>): Promise<T>
  /** Advances time so that a row can expire. */
  advanceTime(ms: number): Promise<void>
  dispose(): Promise<void>
}

/** The helpers that the contract tests use to access the tables. */
export interface Tables extends Pick<TablesUnderTest, 'call' | 'advanceTime'> {
  readonly newSession: (overrides?: Partial<ActiveSession>) => ActiveSession
  readonly newOperation: () => string
}

export function ended(session: ActiveSession, exitedAtMs = session.startedAtMs + 1_000): EndedSession {
  return { ...session, status: 'exited', exitedAtMs, version: session.version + 1 }
}

/** Returns the row as it is after the operation `endedBy` has ended the session. */
export function endedRow(row: AuthorityRow & { session: ActiveSession }, endedBy: string): AuthorityRow {
  return { ...row, session: ended(row.session), endedBy }
}

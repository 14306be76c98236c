import type { Session } from '../../../sessions/session.ts'
import type { TablePort } from './table-port.ts'

const MICROSECONDS_PER_MS = 1_000
/**
 * Ten days, which is long enough for repairs to copy the derived rows to every site. The TTL also cleans up
 * owner rows that have no session.
 */
export const OWNER_TTL_SECONDS = 864_000

/**
 * Records which user owns each session, so that every site can find the session by its ID.
 *
 * With LOCAL_QUORUM, a session's derived rows are acknowledged by one site only, and are lost if that site
 * fails before it replicates them. The owner row is written at QUORUM, and points to the user's partition in
 * `user_sessions`. It is always written before the derived rows. A start request that loses a race leaves an owner
 * row without a session.
 *
 * With QUORUM, the `sessions` row itself survives the loss of a site, so no owner row is written.
 */
export async function writeOwners(tables: TablePort, sessions: readonly Session[]): Promise<void> {
  if (!tables.usesLocalQuorum) return
  const writes = sessions.map(({ sessionId, userId, startedAtMs }) =>
    tables.write([{ table: 'session_owners', sessionId, userId }], startedAtMs * MICROSECONDS_PER_MS),
  )
  await Promise.all(writes)
}

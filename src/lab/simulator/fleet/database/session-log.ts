import type { Move, Session } from '../../../../backend/sessions/session.ts'

/** One row of `user_sessions`, from its insert to its deletion. A reused idempotency key starts a new lifetime. */
export interface Lifetime {
  /** The latest state. */
  session: Session
  /** Newest first. */
  readonly moves: Move[]
  /** True if the row was copied from the `sessions` table instead of being created by a start. */
  readonly wasImported: boolean
  readonly insertedMs: number
  changedMs: number
  /** Infinity while the row exists. */
  deletedMs: number
}

/** Records the rows of one user as the database changes them, so that the checker can see deleted sessions. */
export class SessionLog {
  /** By session ID, oldest first. Times are those of the scheduler. */
  readonly lifetimes = new Map<string, Lifetime[]>()

  /** Any conditional write overrides an unconditional insert, even if the insert arrives later. */
  recordInsert(session: Session, nowMs: number): void {
    if (!this.lifetimes.has(session.sessionId)) this.recordChange(session, nowMs)
  }

  recordChange(session: Session, nowMs: number): void {
    const lifetimes = this.lifetimes.get(session.sessionId) ?? []
    this.lifetimes.set(session.sessionId, lifetimes)
    const current = lifetimes.at(-1)
    if (current?.deletedMs !== Infinity) {
      const wasImported = session.version > 1
      lifetimes.push({
        session,
        moves: [],
        wasImported,
        insertedMs: nowMs,
        changedMs: nowMs,
        deletedMs: Infinity,
      })
      return
    }
    if (session.lastMove && session.epoch > current.session.epoch) current.moves.unshift(session.lastMove)
    current.session = session
    current.changedMs = nowMs
  }

  recordDeletion(sessionId: string, nowMs: number): void {
    const current = this.lifetimes.get(sessionId)?.at(-1)
    if (current) current.deletedMs = nowMs
  }
}

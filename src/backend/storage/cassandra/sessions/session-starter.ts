import { assert } from '../../../../base/errors.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'
import { decideStart, type StartCommand } from '../../../sessions/decide.ts'
import { ActiveSessionExistsError, SessionIdTakenError } from '../../../sessions/errors.ts'
import type { StartResult } from '../../../sessions/ports.ts'
import type { SessionSettings } from '../../../sessions/session.ts'
import type { Call } from '../connection/call.ts'
import type { DerivedRows } from './derived-rows.ts'
import type { SessionDeleter } from '../deletion/session-deleter.ts'
import { writeOwners } from './session-owners.ts'
import type { SessionResolver } from './session-resolver.ts'
import { INSERT_TIMESTAMP_US, type TablePort } from './table-port.ts'
import type { UserAuthority } from './user-authority.ts'
import type { UserQueue } from '../../user-queue.ts'

interface SessionStarterDeps {
  readonly tables: TablePort
  readonly sessionSettings: SessionSettings
  readonly runtime: Runtime
  readonly authority: UserAuthority
  readonly derived: DerivedRows
  readonly deleter: SessionDeleter
  readonly resolver: SessionResolver
  readonly queue: UserQueue
}

/** Starts sessions in Cassandra. */
export class SessionStarter {
  readonly #deps: SessionStarterDeps

  constructor(deps: SessionStarterDeps) {
    this.#deps = deps
  }

  async start(command: StartCommand, expiryNowMs: number, call: Call): Promise<StartResult> {
    const isKnown = command.idFrom === 'elsewhere' && (await this.#sessionExists(command, call))
    return this.#deps.sessionSettings.policy === 'allow' && !command.mayRepeat && !isKnown
      ? this.#insertUnconditionally(command, expiryNowMs, call)
      : this.#startConditionally(command, expiryNowMs, call)
  }

  async #startConditionally(command: StartCommand, expiryNowMs: number, call: Call): Promise<StartResult> {
    const { queue, authority, resolver, derived, deleter } = this.#deps
    const outcome = await queue
      .run(command.userId, () => authority.start(command, expiryNowMs, call))
      .catch((error: unknown) => {
        if (error instanceof ActiveSessionExistsError) return error
        throw error
      })
    const isRejected = outcome instanceof ActiveSessionExistsError
    if (!isRejected && outcome.changedSessions.length > 0) {
      await resolver.publish(outcome.changedSessions)
      // A retried write may have recreated a session that was erased after the first attempt.
      if (call.hasRetriedWrite) await deleter.finishDeletion(outcome.result.session, call)
      return outcome.result
    }
    // The client will use or end the existing session next. Lookups by ID read the `sessions` row, so make sure that
    // the row exists.
    const { session } = isRejected ? outcome : outcome.result
    const hadPublicRow = await derived.ensure(session, call)
    const earliestStartMs = hadPublicRow ? undefined : await deleter.finishDeletion(session, call)
    if (earliestStartMs !== undefined) {
      const nowMs = Math.max(command.nowMs, earliestStartMs)
      return this.#startConditionally({ ...command, nowMs }, expiryNowMs, call)
    }
    if (isRejected) throw outcome
    return outcome.result
  }

  /**
   * Inserts a session without reading first. This is safe only if no other session can conflict with the new session.
   * If another server retries the same start request, that server's conditional write overrides this insert regardless
   * of arrival order.
   */
  async #insertUnconditionally(command: StartCommand, expiryNowMs: number, call: Call): Promise<StartResult> {
    const decision = decideStart(
      { requested: undefined, active: undefined },
      command,
      expiryNowMs,
      this.#deps.sessionSettings,
    )
    assert(decision.kind === 'create', 'a start without a conflict must create a session')
    const { session } = decision
    const inserted = { session, startedBy: this.#deps.runtime.newId() }
    await call.write(async () => {
      await Promise.all([
        this.#deps.tables.write([{ table: 'user_sessions', inserted }], INSERT_TIMESTAMP_US),
        writeOwners(this.#deps.tables, [session]),
      ])
    })
    await this.#deps.derived.write(session)
    return { outcome: 'created', session }
  }

  /** Returns whether the command's session ID is already in use. Rejects if another user owns that session. */
  async #sessionExists(command: StartCommand, call: Call): Promise<boolean> {
    const row = await call.read(() => this.#deps.tables.readPublicRow(command.sessionId, 'plain'))
    if (!row) return false
    if (row.userId !== command.userId) {
      throw new SessionIdTakenError(`session ${command.sessionId} belongs to another user; generate a new ID`)
    }
    return true
  }
}

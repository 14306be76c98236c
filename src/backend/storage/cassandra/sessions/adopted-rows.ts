import type cassandra from 'cassandra-driver'
import type { Deadline, Runtime } from '../../../../base/runtime-port.ts'
import type { SessionExit } from '../../../sessions/session.ts'
import { Call, RetryBudget } from '../connection/call.ts'
import { classifyWriteFailure } from '../connection/driver-errors.ts'
import type { ConsistencyLevels } from '../connection/levels.ts'
import { conditionalWriteOptions, execute } from '../connection/statement.ts'
import { countColumn, stringColumn, timestampColumn } from './cql.ts'
import type { DecisionOutcome, ReadLevel } from './table-port.ts'

interface AdoptedRow {
  readonly sessionId: string
  readonly userId: string
  readonly isActive: boolean
  /** Set only if the row has exited through Gamemesh. */
  readonly exitedAtMs: number | undefined
  /** The write timestamp of `status`. The previous backend may have chosen one that a number cannot hold exactly. */
  readonly writtenAt: bigint
  /** The remaining TTL of `status`, or 0 if it has none. The exit keeps it, so that the whole row still expires. */
  readonly ttlSeconds: number
}

/**
 * Ends the old rows of an adopted `sessions` table. Ann starts a session on the studio's previous backend at 10:00,
 * Gamemesh replaces that backend at 10:05, and Ann exits at 10:10. Her row is not a Gamemesh session, but without this
 * class, her exit would get a 404 and the row would say `active` forever.
 *
 * The exit changes only that row's `status` and `exited_at`. It never uses `user_sessions`, so it cannot affect a
 * session that Ann has started since. The row still has no `version`, so all other code keeps treating it as history.
 */
export class AdoptedRows {
  readonly #client: cassandra.Client
  readonly #table: string
  readonly #levels: ConsistencyLevels
  readonly #runtime: Runtime
  readonly #retryBudget = new RetryBudget()

  constructor(client: cassandra.Client, keyspace: string, levels: ConsistencyLevels, runtime: Runtime) {
    this.#client = client
    this.#table = `${keyspace}.sessions`
    this.#levels = levels
    this.#runtime = runtime
  }

  /** See `SessionStore.exitAdopted`. */
  exit(
    sessionId: string,
    nowMs: number,
    deadline: Deadline,
    owner?: string,
  ): Promise<SessionExit | undefined> {
    return new Call(deadline, this.#runtime, this.#retryBudget).run('ending the session', async (call) => {
      for (let level: ReadLevel = 'quorum'; ; level = 'serial') {
        const row = await call.read(() => this.#read(sessionId, level))
        if (!row || (owner !== undefined && row.userId !== owner)) return undefined

        if (row.exitedAtMs === undefined) {
          if (!row.isActive) return undefined
          const outcome = await call.decide(() => this.#recordExit(row, nowMs))
          if (outcome.kind !== 'applied') continue
        }
        if (row.isActive) await call.write(() => this.#overwriteStatus(row))
        return { sessionId, userId: row.userId, status: 'exited', exitedAtMs: row.exitedAtMs ?? nowMs }
      }
    })
  }

  /** Returns undefined if the row is missing, is a Gamemesh session, or has no user. */
  async #read(sessionId: string, level: ReadLevel): Promise<AdoptedRow | undefined> {
    const query =
      'SELECT user_id, status, exited_at, version, writetime(status) AS written_at, TTL(status) AS ttl ' +
      `FROM ${this.#table} WHERE session_id = ?`
    const options = { consistency: this.#levels.read(level) }
    const [row] = (await execute(this.#client, { query, params: [sessionId] }, options)).rows
    const userId = row && stringColumn(row, 'user_id')
    if (!row || userId === undefined || row['version'] !== null) return undefined

    return {
      sessionId,
      userId,
      isActive: row['status'] === 'active',
      exitedAtMs: timestampColumn(row, 'exited_at'),
      writtenAt: row['written_at'],
      ttlSeconds: countColumn(row, 'ttl'),
    }
  }

  /** The condition makes concurrent exits agree on one time, and keeps an exit from recreating a deleted row. */
  async #recordExit({ sessionId, ttlSeconds }: AdoptedRow, nowMs: number): Promise<DecisionOutcome> {
    const query =
      `UPDATE ${this.#table} USING TTL ? SET status = 'exited', exited_at = ? WHERE session_id = ? ` +
      "IF status = 'active' AND exited_at = null"
    // Commit at every site, because an erasure derives its tombstone's timestamp from the columns that it can see.
    const options = { ...conditionalWriteOptions(this.#levels), consistency: this.#levels.global }
    try {
      const result = await this.#client.execute(query, [ttlSeconds, new Date(nowMs), sessionId], options)
      return { kind: result.wasApplied() ? 'applied' : 'rejected' }
    } catch (error) {
      return classifyWriteFailure(error)
    }
  }

  /**
   * A conditional write always uses the current time as its timestamp. It cannot replace a `status` that the previous
   * backend wrote with a later timestamp, for example in nanoseconds. For any other row, this write changes nothing.
   */
  async #overwriteStatus({ sessionId, writtenAt, ttlSeconds }: AdoptedRow): Promise<void> {
    const query = `UPDATE ${this.#table} USING TIMESTAMP ? AND TTL ? SET status = 'exited' WHERE session_id = ?`
    const params = [writtenAt + 1n, ttlSeconds, sessionId]
    await execute(this.#client, { query, params }, { consistency: this.#levels.global })
  }
}

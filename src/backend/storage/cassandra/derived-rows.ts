import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import type { RandomStream } from '../../../base/rng.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import { StoreUnavailableError } from '../../sessions/errors.ts'
import { MAX_MOVES_KEPT, type Session } from '../../sessions/session.ts'
import { type ActiveList, bucketOf } from './active-list.ts'
import { type Call, pauseMs } from './call.ts'
import type { PlainWrite, TablePort } from './table-port.ts'

/** How often one derived write is tried. After that the next read of the session repairs it. */
const WRITE_ATTEMPTS = 6

const MICROSECONDS = 1_000

/** Orders the versions of one session's derived rows without a clock: the latest version stays, whichever server writes it. */
export function derivedTimestampUs(session: Session): number {
  return session.startedAtMs * MICROSECONDS + session.version
}

/**
 * The rows that follow from a decision. The row of `sessions` is written last, so its version proves that all other rows
 * of that version exist. A reader that finds it behind writes them all.
 */
export class DerivedRows {
  readonly #tables: TablePort
  readonly #active: ActiveList
  readonly #regionTable: { readonly isWritten: boolean }
  readonly #runtime: Runtime
  readonly #random: RandomStream
  readonly #log: Logger
  readonly #underWay = new Map<string, Promise<void>>()

  constructor(
    tables: TablePort,
    active: ActiveList,
    regionTable: { readonly isWritten: boolean },
    runtime: Runtime,
    log: Logger,
  ) {
    this.#tables = tables
    this.#active = active
    this.#regionTable = regionTable
    this.#runtime = runtime
    this.#random = runtime.random('cassandra-derived')
    this.#log = log
  }

  /** Resolves when all rows are written. Continues even if the caller has gone. */
  write(session: Session): Promise<void> {
    const key = `${session.version} ${session.sessionId}`
    const begun = this.#underWay.get(key)
    if (begun) return begun
    const writing = this.#writeAll(session).finally(() => this.#underWay.delete(key))
    this.#underWay.set(key, writing)
    return writing
  }

  /** Makes sure that rows which another call had to write exist. Reads at QUORUM: a failed write may be on one replica only. */
  async ensure(session: Session, call: Call): Promise<void> {
    const row = await call.read(() => this.#tables.readPublicRow(session.sessionId, 'quorum'))
    if (row?.version === undefined || row.version < session.version) await this.write(session)
  }

  /** Like `write`, in the background. */
  repair(session: Session): void {
    this.#log.debug('derived rows are behind; writing them again', {
      session_id: session.sessionId,
      version: session.version,
    })
    this.write(session).catch(() => {})
  }

  /** Resolves when no write is in progress. */
  async idle(): Promise<void> {
    while (this.#underWay.size > 0) await Promise.allSettled(this.#underWay.values())
  }

  async #writeAll(session: Session): Promise<void> {
    const timestampUs = derivedTimestampUs(session)
    await this.#persist(async () => {
      const rows: PlainWrite[] = [{ table: 'sessions_by_user', session }, await this.#active.rowOf(session)]
      if (this.#regionTable.isWritten) rows.push({ table: 'sessions_by_region_and_user', session })
      rows.push(...rowsOfMove(session))
      await this.#tables.write(rows, timestampUs)
    }, session)
    await this.#persist(() => this.#tables.write([{ table: 'sessions', session }], timestampUs), session)
  }

  async #persist(write: () => Promise<void>, session: Session): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await write()
      } catch (error) {
        if (!(error instanceof StoreUnavailableError) || attempt >= WRITE_ATTEMPTS) {
          this.#log.warn('derived rows stay behind until the session is looked at', {
            session_id: session.sessionId,
            version: session.version,
            error: errorMessage(error),
          })
          throw error
        }
      }
      await this.#runtime.sleep(pauseMs(this.#random, attempt))
    }
  }
}

/** What the last move has changed besides: its entry in the history, and the rows in the region before, which go. */
function rowsOfMove(session: Session): PlainWrite[] {
  const { sessionId, userId, startedAtMs, epoch, lastMove } = session
  if (!lastMove) return []
  const { from: region } = lastMove
  const rows: PlainWrite[] = [
    { table: 'session_moves', session: { ...session, lastMove } },
    { table: 'sessions_by_region_and_user', gone: { region, userId, sessionId } },
    { table: 'active_sessions', bucket: bucketOf({ sessionId, region, startedAtMs }), gone: session },
  ]
  const tooOld = epoch - MAX_MOVES_KEPT
  return tooOld < 1 ? rows : [...rows, { table: 'session_moves', gone: { sessionId, epoch: tooOld } }]
}

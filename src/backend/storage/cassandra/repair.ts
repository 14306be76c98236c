import { errorMessage, OperatingError } from '../../../base/errors.ts'
import { between } from '../../../base/rng.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { type Runtime, withDeadline } from '../../../base/runtime-port.ts'
import type { Session } from '../../sessions/session.ts'
import { bucketOf } from './active-list.ts'
import { boundedMap, Call } from './call.ts'
import { type DerivedRows, derivedTimestampUs } from './derived-rows.ts'
import type { AuthorityRow, PlainWrite, PublicRow, RangePosition, TablePort } from './table-port.ts'
import type { UserAuthority } from './user-authority.ts'

/** How long one repair may take. After that the next read begins it again. */
const REPAIR_DEADLINE_MS = 10_000
/** More repairs at once are left to the next read. */
const MAX_REPAIRS = 100

/** A list entry that contradicts the authority. Without a region: in the user's list. */
interface Stray {
  readonly userId: string
  readonly sessionId: string
  readonly startedAtMs: number
  readonly region?: string
}

export function isBehind(row: PublicRow, session: Session): boolean {
  return row.version === undefined || row.version < session.version
}

/** Whether the row differs from the authority in anything. */
export function conflicts(row: PublicRow, session: Session): boolean {
  const exitedAtMs = session.status === 'active' ? undefined : session.exitedAtMs
  return (
    row.version !== session.version ||
    row.region !== session.region ||
    row.startedAtMs !== session.startedAtMs ||
    row.status !== session.status ||
    row.exitedAtMs !== exitedAtMs
  )
}

interface RepairDeps {
  readonly tables: TablePort
  readonly authority: UserAuthority
  readonly derived: DerivedRows
  readonly runtime: Runtime
  readonly log: Logger
}

/** Repairs derived rows in the background. A start that was tried at two servers may have left rows that do not count. */
export class Repair {
  readonly #parts: RepairDeps
  readonly #underWay = new Map<string, Promise<void>>()

  constructor(parts: RepairDeps) {
    this.#parts = parts
  }

  /** Repairs a row of `sessions` that is missing, behind, or contradicts the authority. */
  publicRow({ userId, sessionId }: Pick<PublicRow, 'userId' | 'sessionId'>): Promise<void> {
    return this.#once(sessionId, async (call) => {
      const known = await this.#parts.authority.confirm(userId, sessionId, call)
      if (!known) return
      const { session } = known
      const present = await call.read(() => this.#parts.tables.readPublicRow(sessionId, 'quorum'))
      if (!present) return this.#parts.derived.write(session)
      // A row of a lower version has a later timestamp if its start began later: a write would not override it.
      const canBeOverridden = present.writtenAtUs < derivedTimestampUs(session)
      if (canBeOverridden && isBehind(present, session)) return this.#parts.derived.write(session)
      if (present.userId !== userId || !conflicts(present, session)) return
      const raised = await this.#parts.authority.raiseVersionAbove(present, known, call)
      if (raised) await this.#parts.derived.write(raised)
      const { region, startedAtMs } = present
      if (region === undefined || startedAtMs === undefined) return
      await this.#remove({ userId, sessionId, region, startedAtMs }, session)
    })
  }

  stray(stray: Stray): Promise<void> {
    return this.#once(`${stray.startedAtMs} ${stray.sessionId}`, async (call) => {
      const known = await this.#parts.authority.confirm(stray.userId, stray.sessionId, call)
      if (known) await this.#remove(stray, known.session)
    })
  }

  /** Resolves when no repair is in progress. */
  async idle(): Promise<void> {
    while (this.#underWay.size > 0) await Promise.allSettled(this.#underWay.values())
  }

  async #remove(stray: Stray, session: Session): Promise<void> {
    const { userId, sessionId, startedAtMs, region } = stray
    const isElsewhere = region !== undefined && region !== session.region
    const isAnotherStart = startedAtMs !== session.startedAtMs
    const rows: PlainWrite[] = []
    if (isAnotherStart) rows.push({ table: 'sessions_by_user', userId, gone: { startedAtMs, sessionId } })
    if (isElsewhere) {
      rows.push({ table: 'sessions_by_region_and_user', gone: { region, userId, sessionId } })
    }
    if (region !== undefined && (isElsewhere || isAnotherStart)) {
      const bucket = bucketOf({ sessionId, region, startedAtMs })
      rows.push({ table: 'active_sessions', bucket, gone: { startedAtMs, sessionId } })
    }
    if (rows.length === 0) return
    this.#parts.log.debug('removing rows of a start that did not count', { session_id: sessionId })
    // Another start has left rows of version 1 only. A later timestamp would hide rows that the session gets by a move.
    const latest = isAnotherStart ? { ...session, startedAtMs, version: 2 } : session
    await this.#parts.tables.write(rows, derivedTimestampUs(latest))
  }

  #once(key: string, work: (call: Call) => Promise<void>): Promise<void> {
    const begun = this.#underWay.get(key)
    if (begun) return begun
    if (this.#underWay.size >= MAX_REPAIRS) return Promise.resolve()
    const repairing = this.#run(work).finally(() => this.#underWay.delete(key))
    this.#underWay.set(key, repairing)
    return repairing
  }

  async #run(work: (call: Call) => Promise<void>): Promise<void> {
    try {
      await withDeadline(this.#parts.runtime, REPAIR_DEADLINE_MS, (deadline) =>
        work(new Call(deadline, this.#parts.runtime)),
      )
    } catch (error) {
      const isExpected = error instanceof OperatingError
      this.#parts.log[isExpected ? 'debug' : 'error']('a repair is left to the next look', {
        error: errorMessage(error),
      })
    }
  }
}

export interface SweepPace {
  readonly pageSize: number
  readonly atOnce: number
  /** Between two pages. */
  readonly pauseMs: number
  /** Between two passes, and at most before the first. */
  readonly restMs: number
}

/** At most 100 sessions a second: a million in three hours. */
export const SLOW_SWEEP: SweepPace = { pageSize: 100, atOnce: 8, pauseMs: 1_000, restMs: 3_600_000 }

const PAGE_DEADLINE_MS = 60_000

interface SweepDeps {
  readonly tables: TablePort
  readonly check: (row: AuthorityRow, call: Call) => Promise<void>
  readonly pace: SweepPace
  readonly runtime: Runtime
  readonly log: Logger
}

/** Checks the whole authority, slowly and repeatedly: repairs the incomplete writes of crashed servers without a request. */
export class RepairSweep {
  readonly #parts: SweepDeps

  constructor(parts: SweepDeps) {
    this.#parts = parts
  }

  async run(signal: AbortSignal): Promise<void> {
    const { restMs, pauseMs } = this.#parts.pace
    const random = this.#parts.runtime.random('cassandra-sweep')
    // Servers that start together do not sweep in step.
    await this.#parts.runtime.sleep(between(random, 0, restMs), signal)
    let after: RangePosition | undefined
    while (!signal.aborted) {
      const page = await this.#page(after)
      after = page.next
      await this.#parts.runtime.sleep(page.isLast ? restMs : pauseMs, signal)
    }
  }

  /** The position of the next page. A page that could not be read is tried again. */
  async #page(after: RangePosition | undefined) {
    const { pageSize, atOnce } = this.#parts.pace
    try {
      return await withDeadline(this.#parts.runtime, PAGE_DEADLINE_MS, async (deadline) => {
        const read = new Call(deadline, this.#parts.runtime)
        const { rows, next } = await read.read(() => this.#parts.tables.readAuthorityPage(pageSize, after))
        await boundedMap(rows, atOnce, (row) => this.#checkRow(row, new Call(deadline, this.#parts.runtime)))
        return { next, isLast: next === undefined }
      })
    } catch (error) {
      this.#logFailure(error)
      return { next: after, isLast: false }
    }
  }

  async #checkRow(row: AuthorityRow, call: Call): Promise<void> {
    try {
      await this.#parts.check(row, call)
    } catch (error) {
      this.#logFailure(error)
    }
  }

  #logFailure(error: unknown): void {
    const isExpected = error instanceof OperatingError
    this.#parts.log[isExpected ? 'debug' : 'error']('the repair sweep passed over a session', {
      error: errorMessage(error),
    })
  }
}

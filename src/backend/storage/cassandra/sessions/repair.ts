import { errorMessage, OperatingError } from '../../../../base/errors.ts'
import { between } from '../../../../base/rng.ts'
import type { Logger } from '../../../../base/logger-port.ts'
import { type Runtime, withDeadline } from '../../../../base/runtime-port.ts'
import type { Session } from '../../../sessions/session.ts'
import { bucketFor } from './active-list.ts'
import { mapConcurrently, Call } from '../connection/call.ts'
import { type DerivedRows, derivedTimestampUs } from './derived-rows.ts'
import { indexRowDeletions, type SessionDeleter, type SessionKey } from '../deletion/session-deleter.ts'
import type { AuthorityRow, PlainWrite, PublicRow, ScanCursor, TablePort } from './table-port.ts'
import type { UserAuthority } from './user-authority.ts'

/** The timeout for one repair. If it expires, the next read of the session starts the repair again. */
const REPAIR_DEADLINE_MS = 10_000
/** The maximum number of concurrent repairs. Additional repairs are skipped until the next read. */
const MAX_REPAIRS = 100

/**
 * A list entry that contradicts `user_sessions`. If `region` is set, the entry is in that region's active list.
 * Otherwise, the entry is in the user's session list.
 */
interface StrayEntry {
  readonly userId: string
  readonly sessionId: string
  readonly startedAtMs: number
  readonly region?: string
}

export function isStale(row: PublicRow, session: Session): boolean {
  return row.version < session.version
}

/**
 * Returns whether a `sessions` row differs from the session's state in `user_sessions`. Every change raises the
 * version, but the rows of a duplicate start request can have the same version with another region or start time.
 */
export function conflicts(row: PublicRow, session: Session): boolean {
  return (
    row.version !== session.version ||
    row.region !== session.region ||
    row.startedAtMs !== session.startedAtMs ||
    row.status !== session.status
  )
}

interface RepairDeps {
  readonly tables: TablePort
  readonly authority: UserAuthority
  readonly derived: DerivedRows
  readonly deleter: SessionDeleter
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Repairs derived rows in the background. Rows can be missing after a crash. There can also be extra rows if two
 * servers raced to handle the same start request.
 */
export class Repair {
  readonly #deps: RepairDeps
  readonly #inFlight = new Map<string, Promise<void>>()

  constructor(deps: RepairDeps) {
    this.#deps = deps
  }

  /** Repairs a `sessions` row that is missing, stale or inconsistent with `user_sessions`. */
  publicRow({ userId, sessionId }: SessionKey): Promise<void> {
    const { tables, authority, derived, deleter } = this.#deps
    return this.#runDeduplicated(sessionId, async (call) => {
      const confirmedRow = await authority.confirm(userId, sessionId, call)
      if (!confirmedRow) return
      const { session } = confirmedRow
      const present = await call.read(() => tables.readPublicRow(sessionId, 'quorum'))
      if (!present) {
        const wasDeleted = (await deleter.finishDeletion(session, call)) !== undefined
        return wasDeleted ? undefined : derived.rewrite(session)
      }
      // A normal write can replace the stored row only if that row has a lower timestamp. A duplicate start request may
      // have left a row with a higher timestamp.
      const canOverwrite = present.writtenAtUs < derivedTimestampUs(session)
      if (canOverwrite && isStale(present, session)) return derived.rewrite(session)
      if (present.userId !== userId || !conflicts(present, session)) return
      const raisedRow = await authority.raiseVersionAbove(present, confirmedRow, call)
      if (raisedRow) await derived.write(raisedRow)
      await this.#removeStrayEntry(present, session)
    })
  }

  /** Rewrites a session's derived rows even if its `sessions` row is up to date. */
  listRows({ userId, sessionId }: Session): Promise<void> {
    return this.#runDeduplicated(`lists ${sessionId}`, async (call) => {
      const confirmedRow = await this.#deps.authority.confirm(userId, sessionId, call)
      if (confirmedRow) await this.#deps.derived.rewrite(confirmedRow.session)
    })
  }

  strayEntry(listed: StrayEntry): Promise<void> {
    return this.#runDeduplicated(`${listed.startedAtMs} ${listed.sessionId}`, async (call) => {
      const confirmedRow = await this.#deps.authority.confirm(listed.userId, listed.sessionId, call)
      const hasOtherStartTime = confirmedRow?.session.startedAtMs !== listed.startedAtMs
      const entry = hasOtherStartTime ? await this.#withRegion(listed, call) : listed
      if (confirmedRow) return this.#removeStrayEntry(entry, confirmedRow.session)
      // The session was deleted. This entry came from a duplicate start request or from a stale replica.
      const tombstoneTimestampUs = (await this.#deps.deleter.readMarker(entry, call)) ?? 0
      const lastVersionUs = (entry.startedAtMs + 1) * 1_000 - 1
      const rows = indexRowDeletions(entry, { startedAtMs: entry.startedAtMs, region: entry.region })
      await this.#deps.tables.write(rows, Math.max(tombstoneTimestampUs, lastVersionUs))
    })
  }

  /** Resolves when no repairs are in flight. */
  async idle(): Promise<void> {
    while (this.#inFlight.size > 0) await Promise.allSettled(this.#inFlight.values())
  }

  /**
   * Looks up the region of an entry in a user's list. The session's rows in the region tables must be deleted together
   * with the entry, because an erasure needs the entry to find those rows.
   */
  async #withRegion(entry: StrayEntry, call: Call): Promise<StrayEntry> {
    const { tables } = this.#deps
    if (entry.region !== undefined) return entry
    for (const region of await call.read(() => tables.readRegions())) {
      const attempt = { ...entry, region, status: 'active', epoch: 0, version: 1 } as const
      if ((await call.read(() => tables.readListRows(attempt, bucketFor(attempt)))).isInActiveList)
        return attempt
    }
    return entry
  }

  async #removeStrayEntry(entry: StrayEntry, session: Session): Promise<void> {
    const { userId, sessionId, startedAtMs, region } = entry
    const isOtherRegion = region !== undefined && region !== session.region
    const hasOtherStartTime = startedAtMs !== session.startedAtMs
    const rows: PlainWrite[] = []
    if (hasOtherStartTime)
      rows.push({ table: 'sessions_by_user', userId, deleted: { startedAtMs, sessionId } })
    if (isOtherRegion) {
      rows.push({ table: 'sessions_by_region_and_user', deleted: { region, userId, sessionId } })
    }
    if (region !== undefined && (isOtherRegion || hasOtherStartTime)) {
      const bucket = bucketFor({ sessionId, region, startedAtMs })
      rows.push({ table: 'active_sessions', bucket, deleted: { startedAtMs, sessionId } })
    }
    if (rows.length === 0) return
    this.#deps.log.debug('removing rows left by a duplicate start attempt', { session_id: sessionId })
    // A duplicate start request writes only version 1, so delete its rows with the timestamp of version 2. A tombstone
    // with a higher timestamp would also hide the rows of a future relocation.
    const latest = hasOtherStartTime ? { ...session, startedAtMs, version: 2 } : session
    await this.#deps.tables.write(rows, derivedTimestampUs(latest))
  }

  #runDeduplicated(key: string, work: (call: Call) => Promise<void>): Promise<void> {
    const pendingRepair = this.#inFlight.get(key)
    if (pendingRepair) return pendingRepair
    if (this.#inFlight.size >= MAX_REPAIRS) return Promise.resolve()
    const repairPromise = this.#runRepair(work).finally(() => this.#inFlight.delete(key))
    this.#inFlight.set(key, repairPromise)
    return repairPromise
  }

  async #runRepair(work: (call: Call) => Promise<void>): Promise<void> {
    try {
      await withDeadline(this.#deps.runtime, REPAIR_DEADLINE_MS, (deadline) =>
        work(new Call(deadline, this.#deps.runtime)),
      )
    } catch (error) {
      const isExpected = error instanceof OperatingError
      this.#deps.log[isExpected ? 'debug' : 'error'](
        'failed to repair a session; the next read will retry the repair',
        {
          error: errorMessage(error),
        },
      )
    }
  }
}

export interface SweepOptions {
  readonly pageSize: number
  readonly concurrency: number
  /** The delay between pages. */
  readonly pauseMs: number
  /** The delay between full passes. The first pass starts after a random fraction of this delay. */
  readonly passIntervalMs: number
}

/** Checks at most 100 sessions per second, or about one million in three hours. */
export const SLOW_SWEEP: SweepOptions = {
  pageSize: 100,
  concurrency: 8,
  pauseMs: 1_000,
  passIntervalMs: 3_600_000,
}

const PAGE_DEADLINE_MS = 60_000

interface SweepDeps {
  readonly tables: TablePort
  readonly check: (row: AuthorityRow, call: Call) => Promise<void>
  /** Returns whether this server should run the next pass. */
  readonly isAssigned: () => boolean
  readonly pace: SweepOptions
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Scans `user_sessions` continuously at a low rate. The scan repairs writes that a crash left incomplete, even if no
 * request reads the affected sessions.
 */
export class RepairSweep {
  readonly #deps: SweepDeps

  constructor(deps: SweepDeps) {
    this.#deps = deps
  }

  async run(signal: AbortSignal): Promise<void> {
    const { passIntervalMs, pauseMs } = this.#deps.pace
    const random = this.#deps.runtime.random('cassandra-sweep')
    // Wait a random time, so that servers that start together do not sweep in lockstep.
    await this.#deps.runtime.sleep(between(random, 0, passIntervalMs), signal)
    let after: ScanCursor | undefined
    while (!signal.aborted) {
      const shouldScan = after !== undefined || this.#deps.isAssigned()
      const page = shouldScan ? await this.#readPage(after) : { next: undefined, isLast: true }
      after = page.next
      await this.#deps.runtime.sleep(page.isLast ? passIntervalMs : pauseMs, signal)
    }
  }

  /** Checks one page and returns the next cursor. If the read fails, returns `after`, so that the page is retried. */
  async #readPage(after: ScanCursor | undefined) {
    const { pageSize, concurrency } = this.#deps.pace
    try {
      return await withDeadline(this.#deps.runtime, PAGE_DEADLINE_MS, async (deadline) => {
        const call = new Call(deadline, this.#deps.runtime)
        const { rows, next } = await call.read(() => this.#deps.tables.readAuthorityPage(pageSize, after))
        await mapConcurrently(rows, concurrency, (row) =>
          this.#checkRow(row, new Call(deadline, this.#deps.runtime)),
        )
        return { next, isLast: next === undefined }
      })
    } catch (error) {
      this.#logFailure(error)
      return { next: after, isLast: false }
    }
  }

  async #checkRow(row: AuthorityRow, call: Call): Promise<void> {
    try {
      await this.#deps.check(row, call)
    } catch (error) {
      this.#logFailure(error)
    }
  }

  #logFailure(error: unknown): void {
    const isExpected = error instanceof OperatingError
    this.#deps.log[isExpected ? 'debug' : 'error']('the repair sweep skipped a session after an error', {
      error: errorMessage(error),
    })
  }
}

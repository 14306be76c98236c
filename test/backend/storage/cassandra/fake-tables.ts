import { isDeepStrictEqual } from 'node:util'
import { StoreUnavailableError } from '../../../../src/backend/sessions/errors.ts'
import type { ListPosition } from '../../../../src/backend/sessions/ports.ts'
import type { Move, Session } from '../../../../src/backend/sessions/session.ts'
import { bucketFor } from '../../../../src/backend/storage/cassandra/active-list.ts'
import {
  type ActiveEntry,
  type AuthorityPage,
  type AuthorityRow,
  type Bucket,
  type Decision,
  type DecisionOutcome,
  type DeletionPort,
  EMPTY_SLOT,
  isDeletionWrite,
  type ListRows,
  type PlainWrite,
  type PublicRow,
  type Slot,
  type TablePort,
  type UserView,
} from '../../../../src/backend/storage/cassandra/table-port.ts'

/** The faults that can be injected into the next conditional writes. */
export type Fault = 'lost' | 'applied-but-unknown' | 'applied-twice' | 'not-sent' | 'late'

interface Timestamped<T> {
  readonly value: T
  readonly timestampUs: number
}

function unsupported(): never {
  throw new Error('FakeTables does not support deletions')
}

/** In-memory tables with injectable faults. A `late` write is applied only when the test calls `deliver`. */
export class FakeTables implements TablePort {
  usesLocalQuorum = false
  readonly owners = new Map<string, string>()
  readonly faults: Fault[] = []
  readonly statements: string[] = []
  readonly rows = new Map<string, AuthorityRow>()
  readonly slots = new Map<string, Slot>()
  readonly publicRows = new Map<string, Timestamped<Session>>()
  readonly keepAlives = new Map<string, number>()
  readonly late: Decision[] = []
  readonly written: { readonly row: PlainWrite; readonly timestampUs: number }[] = []
  /** The entries that every list query returns. */
  listed: readonly ActiveEntry[] = []
  failWrites = 0
  beforeDecision: (() => void) | undefined
  afterKeepAlives: (() => void) | undefined
  /** If set, non-serial reads return this stale slot. */
  staleSlot: Slot | undefined
  /** If set, non-serial reads return this stale session row. */
  staleRow: AuthorityRow | undefined

  /** Deletions are tested on the simulated tables and on Cassandra. Here, no session has a marker. */
  readonly deletions: DeletionPort = {
    readMarker: async () => undefined,
    readSessionIds: unsupported,
    readPublicIds: unsupported,
    readOwnerRows: unsupported,
    deleteRows: unsupported,
  }

  async readSlot(userId: string, level: string): Promise<Slot> {
    this.statements.push(`slot ${level}`)
    if (level === 'plain' && this.staleSlot) return this.staleSlot
    return this.slots.get(userId) ?? EMPTY_SLOT
  }

  async readUserSessions(userId: string, ids: readonly string[], level: string): Promise<UserView> {
    this.statements.push(`sessions ${level}`)
    if (level === 'plain' && this.staleRow) return { rows: [this.staleRow], slot: EMPTY_SLOT }
    const rows = ids.flatMap((id) => this.rows.get(id) ?? []).filter((row) => row.session.userId === userId)
    return rows.length === 0 ? { rows } : { rows, slot: this.slots.get(userId) ?? EMPTY_SLOT }
  }

  async decide(decision: Decision): Promise<DecisionOutcome> {
    this.statements.push('decide')
    this.beforeDecision?.()
    const fault = this.faults.shift()
    switch (fault) {
      case 'lost':
        return { kind: 'unknown', reason: 'timeout' }
      case 'late':
        this.late.push(decision)
        return { kind: 'unknown', reason: 'timeout' }
      case 'applied-but-unknown':
        this.apply(decision)
        return { kind: 'unknown', reason: 'timeout' }
      case 'applied-twice':
        this.apply(decision)
        return this.apply(decision)
      case 'not-sent':
        return { kind: 'not-sent', reason: 'no host' }
      default:
        return this.apply(decision)
    }
  }

  deliver(): DecisionOutcome[] {
    return this.late.splice(0).map((decision) => this.apply(decision))
  }

  apply({ to, ifVersion, sessionToEnd, slot }: Decision): DecisionOutcome {
    const { userId, sessionId } = to.session
    const now = this.slots.get(userId) ?? EMPTY_SLOT
    const endMatches = !sessionToEnd || this.#slotMatches(sessionToEnd, sessionToEnd.session.version - 1)
    if (!this.#slotMatches(to, ifVersion) || !endMatches) return { kind: 'rejected', slot: now }
    if (slot.kind === 'take') {
      const { expectedSlot } = slot
      const isSame =
        expectedSlot.activeSessionId === now.activeSessionId &&
        expectedSlot.lastSessionId === now.lastSessionId
      if (!isSame) return { kind: 'rejected', slot: now }
      this.slots.set(userId, { activeSessionId: sessionId, lastSessionId: sessionId })
    }
    if (slot.kind === 'free') {
      if (now.activeSessionId !== sessionId) return { kind: 'rejected', slot: now }
      this.slots.set(userId, { ...now, activeSessionId: undefined })
    }
    this.rows.set(sessionId, to)
    if (sessionToEnd) this.rows.set(sessionToEnd.session.sessionId, sessionToEnd)
    return { kind: 'applied' }
  }

  #slotMatches({ session, keptBy }: AuthorityRow, version: number | undefined): boolean {
    const present = this.rows.get(session.sessionId)
    return present?.session.version === version && present?.keptBy === (present && keptBy)
  }

  async readListRows(session: Session): Promise<ListRows> {
    const isInActiveList = session.status === 'active'
    return { isInUserList: true, isInActiveList, regionRowVersion: session.version }
  }

  async readMoves(): Promise<readonly Move[]> {
    return []
  }

  async readPublicRow(sessionId: string, level: string): Promise<PublicRow | undefined> {
    this.statements.push(`public ${level}`)
    const row = this.publicRows.get(sessionId)
    return row && { ...row.value, writtenAtUs: row.timestampUs }
  }

  async readOwner(sessionId: string): Promise<string | undefined> {
    this.statements.push('owner')
    return this.owners.get(sessionId)
  }

  async write(rows: readonly PlainWrite[], timestampUs: number): Promise<void> {
    for (const row of rows) this.statements.push(`write ${row.table}`)
    if (this.failWrites > 0) {
      this.failWrites -= 1
      throw new StoreUnavailableError('timeout')
    }
    for (const row of rows) this.#write(row, timestampUs)
  }

  #write(row: PlainWrite, timestampUs: number): void {
    if (isDeletionWrite(row)) return unsupported()
    this.written.push({ row, timestampUs })
    if (row.table === 'session_owners') this.owners.set(row.sessionId, row.userId)
    if (row.table === 'session_keep_alives') {
      const present = this.keepAlives.get(row.sessionId) ?? 0
      this.keepAlives.set(row.sessionId, Math.max(present, row.seenAtMs))
    }
    // An unconditional insert loses to any conditional write.
    if (row.table === 'user_sessions' && !this.rows.has(row.inserted.session.sessionId)) {
      this.rows.set(row.inserted.session.sessionId, row.inserted)
    }
    if (row.table !== 'sessions') return
    const present = this.publicRows.get(row.session.sessionId)
    if (present && present.timestampUs > timestampUs) return
    this.publicRows.set(row.session.sessionId, { value: row.session, timestampUs })
  }

  async markKept(row: AuthorityRow, keptBy: string): Promise<DecisionOutcome> {
    this.statements.push('mark kept')
    const present = this.rows.get(row.session.sessionId)
    const slotMatches =
      present?.session.version === row.session.version && present.session.status === 'active'
    if (!present || !slotMatches) return { kind: 'rejected' }
    this.rows.set(row.session.sessionId, { ...present, keptBy })
    return { kind: 'applied' }
  }

  async readKeepAlives(ids: readonly string[], level: string): Promise<Map<string, number>> {
    this.statements.push(`keep-alives ${level}`)
    const found = new Map([...this.keepAlives].filter(([id]) => ids.includes(id)))
    this.afterKeepAlives?.()
    return found
  }

  async readRegions(): Promise<readonly string[]> {
    return []
  }

  async readAuthorityPage(): Promise<AuthorityPage> {
    return { rows: [...this.rows.values()] }
  }

  async readUserPage(): Promise<readonly ListPosition[]> {
    return this.listed
  }
  async readActivePage(bucket: Bucket): Promise<readonly ActiveEntry[]> {
    const isVisible = (entry: ActiveEntry) =>
      isDeepStrictEqual(bucketFor({ ...entry, region: bucket.region }), bucket)
    return this.listed.filter(isVisible)
  }
  async countActive(): Promise<number> {
    return 0
  }
  async readHours(): Promise<readonly number[]> {
    return [0]
  }
  async close(): Promise<void> {}
}

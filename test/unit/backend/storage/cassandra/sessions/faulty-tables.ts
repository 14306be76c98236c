import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import {
  type AuthorityRow,
  type Decision,
  type DecisionOutcome,
  EMPTY_SLOT,
  type PlainWrite,
  type ReadLevel,
  type Slot,
} from '#src/backend/storage/cassandra/sessions/table-port.ts'
import { MemoryTables } from '#support/memory-session-store.ts'

/** The faults that can be injected into the next conditional writes. */
type Fault = 'lost' | 'applied-but-unknown' | 'applied-twice' | 'not-sent' | 'late'

const TIMEOUT: DecisionOutcome = { kind: 'unknown', reason: 'timeout' }

/** Records the statements that reach the in-memory tables, and injects faults into them. */
export class FaultyTables extends MemoryTables {
  readonly statements: string[] = []
  readonly written: { readonly row: PlainWrite; readonly timestampUs: number }[] = []
  readonly faults: Fault[] = []
  failWrites = 0
  /** Runs once, before the next conditional write. */
  beforeDecision: (() => unknown) | undefined
  /** Runs once, after the next read of keep-alives. */
  afterKeepAlives: (() => unknown) | undefined
  /** If set, non-serial reads return this stale slot. */
  staleSlot: Slot | undefined
  /** If set, non-serial reads return this stale session row. */
  staleRow: AuthorityRow | undefined
  readonly #late: Decision[] = []
  #lostTable: PlainWrite['table'] | undefined

  /** While `work` runs, writes to the table are acknowledged but not stored. */
  async losing<T>(table: PlainWrite['table'], work: () => Promise<T>): Promise<T> {
    this.#lostTable = table
    return work().finally(() => (this.#lostTable = undefined))
  }

  /** Applies the conditional writes that a `late` fault has delayed. */
  deliver(): Promise<DecisionOutcome[]> {
    return Promise.all(this.#late.splice(0).map((decision) => super.decide(decision)))
  }

  override async decide(decision: Decision): Promise<DecisionOutcome> {
    this.statements.push('decide')
    const { beforeDecision } = this
    this.beforeDecision = undefined
    await beforeDecision?.()
    switch (this.faults.shift()) {
      case 'lost':
        return TIMEOUT
      case 'late':
        this.#late.push(decision)
        return TIMEOUT
      case 'applied-but-unknown':
        await super.decide(decision)
        return TIMEOUT
      case 'applied-twice':
        await super.decide(decision)
        return super.decide(decision)
      case 'not-sent':
        return { kind: 'not-sent', reason: 'no host' }
      default:
        return super.decide(decision)
    }
  }

  override async write(rows: readonly PlainWrite[], timestampUs: number) {
    for (const row of rows) this.statements.push(`write ${row.table}`)
    if (this.failWrites > 0) {
      this.failWrites -= 1
      throw new StoreUnavailableError('timeout')
    }
    const stored = rows.filter(({ table }) => table !== this.#lostTable)
    for (const row of stored) this.written.push({ row, timestampUs })
    return super.write(stored, timestampUs)
  }

  override async readSlot(userId: string, level: ReadLevel) {
    this.statements.push(`slot ${level}`)
    return level === 'nearest' && this.staleSlot ? this.staleSlot : super.readSlot(userId, level)
  }

  override async readUserSessions(userId: string, ids: readonly string[], level: ReadLevel) {
    this.statements.push(`sessions ${level}`)
    if (level === 'plain' && this.staleRow) return { rows: [this.staleRow], slot: EMPTY_SLOT }
    return super.readUserSessions(userId, ids, level)
  }

  override async readKeepAlives(ids: readonly string[], level: ReadLevel) {
    this.statements.push(`keep-alives ${level}`)
    const found = await super.readKeepAlives(ids, level)
    const { afterKeepAlives } = this
    this.afterKeepAlives = undefined
    await afterKeepAlives?.()
    return found
  }

  override readPublicRow(sessionId: string, level: ReadLevel) {
    this.statements.push(`public ${level}`)
    return super.readPublicRow(sessionId, level)
  }

  override readOwner(sessionId: string) {
    this.statements.push('owner')
    return super.readOwner(sessionId)
  }

  override markKept(row: AuthorityRow, keptBy: string) {
    this.statements.push('mark kept')
    return super.markKept(row, keptBy)
  }
}

import { errorMessage } from '../../../../src/base/errors.ts'
import { tryParseJson } from '../../../../src/base/exact-json.ts'
import { type Deadline, within } from '../../../../src/base/runtime-port.ts'
import type { Match } from '../../../../src/backend/matches/match.ts'
import {
  MATCH_TTL_MS,
  type MatchReadLevel,
  type MatchStore,
  type MatchTable,
  REPORT_TTL_MS,
  type VersionedRow,
} from '../../../../src/backend/matches/ports.ts'
import type { Ticket } from '../../../../src/backend/matches/ticket.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '../../../../src/backend/sessions/errors.ts'
import { Coordinator, type CoordinatorDeps, type RowWrite } from './coordinator.ts'
import type { StatementName } from './faults.ts'
import { deliverTo, ReplicatedRow, ReplicatedTable } from './replicas.ts'
import type { ReadView } from './sim-database.ts'
import type { Consistency } from './sites.ts'
import { nowhere } from './user-partition.ts'

type ExpiringRow = VersionedRow & { readonly expiresAtMs: number }

/** A row that changes only through Paxos rounds, which behave as they do in `UserPartition`. */
class PaxosRow {
  readonly replicas = new ReplicatedRow()
  latest: ExpiringRow | undefined
  /**
   * A write that a majority of replicas accepted, but that was not committed because the coordinator died. The next
   * serial statement commits the write.
   */
  accepted: { readonly row: ExpiringRow | undefined } | undefined
  readonly #onCommit: (row: VersionedRow | undefined) => void
  #lastCommit: number[] = []
  #ballot = 0

  constructor(onCommit: (row: VersionedRow | undefined) => void) {
    this.#onCommit = onCommit
  }

  settle({ replicas, nowMs }: ReadView): void {
    if (this.accepted) this.commit(this.accepted.row, nowMs, nowhere(nowMs))
    deliverTo(this.#lastCommit, replicas, nowMs)
  }

  /** Deletes the row if `row` is undefined. */
  commit(row: ExpiringRow | undefined, nowMs: number, visibleAtMs: number[]): void {
    this.accepted = undefined
    this.latest = row
    this.#lastCommit = visibleAtMs
    this.replicas.add({ timestampUs: ++this.#ballot, visibleAtMs, ...(row && { cells: { ...row } }) }, nowMs)
    this.#onCommit(row)
  }
}

/** The tickets, matches and reports of the simulated database. */
export class MatchTables {
  readonly reports = new ReplicatedTable()
  /**
   * The duration of a simulated cluster shutdown. The simulation skips this time, but it still counts toward row TTLs.
   */
  skippedMs = 0
  onCommit: (table: MatchTable, key: string, row: VersionedRow | undefined) => void = () => {}
  readonly #rows = { tickets: new Map<string, PaxosRow>(), matches: new Map<string, PaxosRow>() }

  row(table: MatchTable, key: string): PaxosRow {
    const row = this.#rows[table].get(key) ?? new PaxosRow((written) => this.onCommit(table, key, written))
    this.#rows[table].set(key, row)
    return row
  }
}

interface SimMatchStoreDeps extends CoordinatorDeps {
  readonly tables: MatchTables
  /** The value of `CASSANDRA_CONSISTENCY`. */
  readonly consistency: Consistency
}

/** Implements `MatchStore` on the simulated database, at the consistency levels that `CassandraMatchStore` uses. */
export class SimMatchStore implements MatchStore {
  readonly #deps: SimMatchStoreDeps
  readonly #coordinator: Coordinator
  /** The consistency level for local reads and Paxos commits. */
  readonly #plain: Consistency

  constructor(deps: SimMatchStoreDeps) {
    this.#deps = deps
    this.#coordinator = new Coordinator(deps)
    this.#plain = deps.consistency === 'ONE' ? 'LOCAL_QUORUM' : deps.consistency
  }

  read(table: MatchTable, key: string, level: MatchReadLevel, deadline: Deadline) {
    const name = table === 'tickets' ? 'read ticket' : 'read match'
    return this.#read(name, level === 'local' ? this.#plain : 'QUORUM', deadline, (view) => {
      const stored = this.#deps.tables.row(table, key)
      if (level === 'serial') stored.settle(view)
      return this.#unexpired(stored.replicas.read(view.replicas, view.nowMs) as ExpiringRow | undefined)
    })
  }

  compareAndSet(
    table: MatchTable,
    key: string,
    expected: number | undefined,
    row: VersionedRow,
    deadline: Deadline,
  ) {
    const expiresAtMs = table === 'matches' ? this.#nowMs + MATCH_TTL_MS : Infinity
    const previous = expected === undefined ? undefined : this.#deps.tables.row(table, key).latest
    const name = table === 'tickets' ? ticketStatementName(row) : matchStatementName(row, previous)
    return this.#decide(name, table, key, expected, { ...row, expiresAtMs }, deadline)
  }

  deleteTicket(userId: string, expected: number, deadline: Deadline): Promise<boolean> {
    return this.#decide('delete ticket', 'tickets', userId, expected, undefined, deadline)
  }

  addReport(matchId: string, epoch: number, userId: string, deadline: Deadline): Promise<void> {
    const timestampUs = Math.floor(this.#nowMs * 1_000)
    const cells = { userId, expiresAtMs: this.#nowMs + REPORT_TTL_MS }
    const row: RowWrite = {
      hintTtlMs: Infinity,
      store: (visibleAtMs, nowMs) =>
        this.#deps.tables.reports.put(
          `${matchId} ${epoch}`,
          userId,
          { timestampUs, cells, visibleAtMs },
          nowMs,
        ),
    }
    return write('write report', deadline, () =>
      this.#coordinator.write('write report', 'QUORUM', [row], timestampUs),
    )
  }

  listReports(matchId: string, epoch: number, deadline: Deadline): Promise<string[]> {
    return this.#read('read reports', 'QUORUM', deadline, ({ replicas, nowMs }) =>
      [...this.#deps.tables.reports.rows(`${matchId} ${epoch}`, replicas, nowMs)]
        .filter((cells) => this.#nowMs < Number(cells['expiresAtMs']))
        .map((cells) => String(cells['userId'])),
    )
  }

  get #nowMs(): number {
    return this.#deps.scheduler.nowMs + this.#deps.tables.skippedMs
  }

  #unexpired(row: ExpiringRow | undefined): VersionedRow | undefined {
    return row && this.#nowMs < row.expiresAtMs ? { version: row.version, data: row.data } : undefined
  }

  async #read<T>(
    name: StatementName,
    level: Consistency,
    deadline: Deadline,
    evaluate: (view: ReadView) => T,
  ) {
    deadline.throwIfExpired(name)
    return within(deadline, name, this.#coordinator.read(name, level, evaluate))
  }

  async #decide(
    name: StatementName,
    table: MatchTable,
    key: string,
    expected: number | undefined,
    row: ExpiringRow | undefined,
    deadline: Deadline,
  ): Promise<boolean> {
    const { tables } = this.#deps
    const { skippedMs } = tables
    const stored = tables.row(table, key)
    const prepare = (view: ReadView) => {
      // Drop the write if a simulated multi-day shutdown happened after it was sent. No real write stays in flight that
      // long.
      if (tables.skippedMs !== skippedMs) return false
      stored.settle(view)
      return this.#unexpired(stored.latest)?.version === expected
    }
    const outcome = await write(name, deadline, () =>
      this.#coordinator.decide(name, this.#plain, {
        description: `${key} ${expected ?? 'new'}->${row?.version ?? 'deleted'}`,
        decide(replicas, nowMs, delivery) {
          if (!prepare({ replicas, nowMs })) return { kind: 'rejected' }
          stored.commit(row, nowMs, delivery(nowMs))
          return { kind: 'applied' }
        },
        hang(replicas, nowMs, isAccepted) {
          if (prepare({ replicas, nowMs }) && isAccepted) stored.accepted = { row }
        },
      }),
    )
    if (outcome.kind === 'not-sent') throw new StoreUnavailableError(outcome.reason)
    if (outcome.kind === 'unknown') throw new OutcomeUnknownError(outcome.reason)
    return outcome.kind === 'applied'
  }
}

/** Once a write has been sent, any failure leaves its outcome unknown. */
async function write<T>(name: StatementName, deadline: Deadline, send: () => Promise<T>): Promise<T> {
  deadline.throwIfExpired(name)
  return within(deadline, name, send()).catch((error: unknown) => {
    throw new OutcomeUnknownError(errorMessage(error))
  })
}

// Each write is named after its effect, so that a crash can target each step of the protocol.

function ticketStatementName(row: VersionedRow): StatementName {
  const { closed, matchId }: Partial<Ticket> = Object(tryParseJson(row.data))
  if (closed) return 'close ticket'
  return matchId === undefined ? 'create ticket' : 'claim ticket'
}

function matchStatementName(row: VersionedRow, previous: VersionedRow | undefined): StatementName {
  const next: Partial<Match> = Object(tryParseJson(row.data))
  if (next.status === 'void') return 'void match'
  if (!previous) return 'insert match'
  const { left, stateVersion }: Partial<Match> = Object(tryParseJson(previous.data))
  if (next.left?.length !== left?.length) return 'leave match'
  if (next.stateVersion !== stateVersion) return 'write state'
  if (next.status === 'ended') return 'end match'
  return next.status === 'placing' ? 'begin epoch' : 'run epoch'
}

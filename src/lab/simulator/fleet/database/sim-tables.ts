import { type RandomStream, between } from '../../../../base/rng.ts'
import { StoreUnavailableError } from '../../../../backend/sessions/errors.ts'
import type { ListPosition } from '../../../../backend/sessions/ports.ts'
import type { Move } from '../../../../backend/sessions/session.ts'
import type {
  ActiveEntry,
  AuthorityPage,
  AuthorityRow,
  Bucket,
  Decision,
  DecisionOutcome,
  PlainWrite,
  PublicRow,
  RangePosition,
  ReadLevel,
  Slot,
  TablePort,
  UserView,
} from '../../../../backend/storage/cassandra/table-port.ts'
import type { Scheduler } from '../../world/scheduler.ts'
import { drawFault } from '../../world/sim-network.ts'
import type { SimProcess } from '../../world/sim-process.ts'
import type { Tally, Trace } from '../../world/trace.ts'
import {
  type CrashPlan,
  type DatabaseHealth,
  DECISION_FAULTS,
  type DecisionFault,
  READ_FAULTS,
  type StatementName,
  WRITE_FAULTS,
  type WriteFault,
} from './faults.ts'
import {
  type Consistency,
  type DataCentre,
  replicasOf,
  deliveryTimes,
  hintedDeliveryTimes,
} from './replicas.ts'
import type { ReadView, SimDatabase } from './sim-database.ts'
import { type Conditional, nowhere } from './user-partition.ts'

const FASTEST_MS = 0.3
const SLOWEST_MS = 6
const SLOWED_MS = 1_500
/** The driver's timeout, or an earlier one of the coordinator. */
const SOONEST_TIMEOUT_MS = 200
const LATEST_TIMEOUT_MS = 2_000

interface SimTablesDeps {
  readonly database: SimDatabase
  readonly health: DatabaseHealth
  readonly scheduler: Scheduler
  readonly life: SimProcess
  readonly dc: DataCentre
  /** As configured by the operator. */
  readonly consistency: Consistency
  readonly random: RandomStream
  readonly crashes: CrashPlan
  readonly faultsMet: Tally
  readonly trace?: Trace
}

/** The database as one server sees it: statements and answers take time and meet faults. */
export class SimTables implements TablePort {
  readonly #parts: SimTablesDeps

  constructor(parts: SimTablesDeps) {
    this.#parts = parts
  }

  readSlot(userId: string, level: ReadLevel): Promise<Slot> {
    return this.#read('read slot', () => {
      const { replicas, nowMs } = this.#viewOf(userId, level)
      return this.#parts.database.user(userId).slot(replicas, nowMs)
    })
  }

  readUserSessions(userId: string, sessionIds: readonly string[], level: ReadLevel): Promise<UserView> {
    return this.#read('read sessions of user', () => {
      const { replicas, nowMs } = this.#viewOf(userId, level)
      return this.#parts.database.user(userId).view(sessionIds, replicas, nowMs)
    })
  }

  decide(decision: Decision): Promise<DecisionOutcome> {
    return this.#conditional(nameOfDecision(decision), decision.to.session.userId, {
      kind: 'decision',
      decision,
    })
  }

  markKept(row: AuthorityRow, keptBy: string): Promise<DecisionOutcome> {
    return this.#conditional('mark kept', row.session.userId, { kind: 'mark', row, keptBy })
  }

  readPublicRow(sessionId: string, level: ReadLevel): Promise<PublicRow | undefined> {
    return this.#read('read public row', () => {
      const { random, dc, consistency, database } = this.#parts
      // The only read that may use ONE: another statement confirms its result.
      const replicas = level === 'plain' ? replicasOf(random, consistency, dc) : this.#replicas(level)
      return database.publicRow(sessionId, this.#view(replicas))
    })
  }

  write(rows: readonly PlainWrite[], timestampUs: number): Promise<void> {
    const name = nameOfWrite(rows)
    return this.#send(name, (resolve, reject) => {
      const { random, health, dc, trace, life } = this.#parts
      const isOut = health.out.has(dc)
      const faults = rows.map((): WriteFault | undefined =>
        isOut ? 'fails, not written' : drawFault(random, health.faults.writes, WRITE_FAULTS),
      )
      const thereMs = this.#travelMs()
      for (const [index, row] of rows.entries()) this.#put(row, timestampUs, thereMs, faults[index])
      const failed = faults.some((fault) => fault !== undefined)
      trace?.add(life.name, `${name} ${timestampUs} ${faults.join(',')}`)
      const backMs = thereMs + (failed ? this.#timeoutMs() : this.#travelMs())
      this.#answer(backMs, () => (failed ? reject(unavailable(isOut)) : resolve()))
    })
  }

  readKeepAlives(sessionIds: readonly string[], level: ReadLevel): Promise<ReadonlyMap<string, number>> {
    return this.#read('read keep-alives', () => {
      const view = this.#view(this.#replicas(level))
      const found = sessionIds.map((id) => [id, this.#parts.database.keepAlive(id, view)] as const)
      return new Map(found.flatMap(([id, seenAtMs]) => (seenAtMs === undefined ? [] : [[id, seenAtMs]])))
    })
  }

  readMoves(sessionId: string, limit: number): Promise<readonly Move[]> {
    return this.#read('read moves', () =>
      this.#parts.database.moves(sessionId, this.#plain()).slice(0, limit),
    )
  }

  readUserPage(userId: string, limit: number, after?: ListPosition): Promise<readonly ListPosition[]> {
    return this.#read('read page of user', () =>
      this.#parts.database.userPage(userId, limit, after, this.#plain()),
    )
  }

  readActivePage(bucket: Bucket, limit: number, after?: ListPosition): Promise<readonly ActiveEntry[]> {
    return this.#read('read active page', () =>
      this.#parts.database.activePage(bucket, limit, after, this.#plain()),
    )
  }

  countActive(bucket: Bucket): Promise<number> {
    return this.#read('count active', () => this.#parts.database.countActive(bucket, this.#plain()))
  }

  readHours(region: string): Promise<readonly number[]> {
    return this.#read('read hours', () => this.#parts.database.hours(region, this.#plain()))
  }

  readRegions(): Promise<readonly string[]> {
    return this.#read('read regions', () => this.#parts.database.regions(this.#plain()))
  }

  readAuthorityPage(limit: number, after?: RangePosition): Promise<AuthorityPage> {
    return this.#read('read authority', () => this.#parts.database.authorityPage(limit, after, this.#plain()))
  }

  async close(): Promise<void> {}

  #read<T>(name: StatementName, evaluate: () => T): Promise<T> {
    return this.#send(name, (resolve, reject) => {
      const { random, health, dc, faultsMet, scheduler, trace, life } = this.#parts
      const isOut = health.out.has(dc)
      const fault = isOut ? 'fails' : drawFault(random, health.faults.reads, READ_FAULTS)
      trace?.add(life.name, `${name} ${fault ?? ''}`)
      if (fault) {
        faultsMet.add(isOut ? 'statement during an outage' : `read ${fault}`)
        const ms = fault === 'fails' ? this.#travelMs() : this.#timeoutMs()
        return this.#answer(ms, () => reject(unavailable(isOut)))
      }
      scheduler.after(this.#travelMs(), () => {
        try {
          const value = evaluate()
          this.#answer(this.#travelMs(), () => resolve(value))
        } catch (error) {
          this.#answer(0, () => reject(error))
        }
      })
    })
  }

  #conditional(name: StatementName, userId: string, statement: Conditional): Promise<DecisionOutcome> {
    return this.#send(name, (resolve) => {
      const { random, health, dc, faultsMet, trace, life } = this.#parts
      const isOut = health.out.has(dc)
      const outage = () => (random.next() < 0.5 ? 'not sent' : 'unknown, not applied')
      const fault = isOut ? outage() : drawFault(random, health.faults.decisions, DECISION_FAULTS)
      if (fault) faultsMet.add(isOut ? 'statement during an outage' : `decision ${fault}`)
      trace?.add(life.name, `${name} ${fault ?? ''} ${traceText(statement)}`)
      this.#carryOut(userId, statement, fault, resolve)
    })
  }

  /** The process may crash right before the statement is sent or right after; then it gets no answer. */
  #send<T>(
    name: StatementName,
    run: (resolve: (value: T) => void, reject: (error: unknown) => void) => void,
  ): Promise<T> {
    const { life, crashes } = this.#parts
    return new Promise((resolve, reject) => {
      if (!life.isAlive || crashes.pass(life, 'before', name)) return
      run(resolve, reject)
      if (life.isAlive) crashes.pass(life, 'after', name)
    })
  }

  #carryOut(
    userId: string,
    statement: Conditional,
    fault: DecisionFault | undefined,
    resolve: (outcome: DecisionOutcome) => void,
  ): void {
    const { scheduler, database, random, dc, health } = this.#parts
    const reason = fault ?? ''
    const { lag, latestMs } = health.faults
    const thereMs = this.#travelMs()
    const partition = () => database.user(userId)
    const decide = (
      delivery = (atMs: number) => deliveryTimes(random, this.#acknowledging(), dc, atMs, lag),
    ) => partition().decide(statement, this.#replicas('serial'), scheduler.nowMs, delivery)
    const tellUnknown = () => this.#answer(this.#timeoutMs(), () => resolve({ kind: 'unknown', reason }))
    switch (fault) {
      case 'not sent':
        return this.#answer(thereMs, () => resolve({ kind: 'not-sent', reason }))
      case 'unknown, not applied':
        return tellUnknown()
      case 'unknown, applied': {
        const delivery = random.next() < 0.5 ? nowhere : undefined
        scheduler.after(thereMs, () => void decide(delivery))
        return tellUnknown()
      }
      case 'unknown, hanging': {
        const isAccepted = random.next() < 0.5
        scheduler.after(thereMs, () =>
          partition().hang(statement, this.#replicas('serial'), scheduler.nowMs, isAccepted),
        )
        return tellUnknown()
      }
      case 'unknown, applied late':
        scheduler.after(thereMs + random.next() * latestMs, () => void decide())
        return tellUnknown()
      default:
        scheduler.after(thereMs, () => {
          const outcome = decide()
          const isHidden = fault === 'applied, told as refused' && outcome.kind === 'applied'
          this.#answer(this.#travelMs(), () => resolve(isHidden ? { kind: 'rejected' } : outcome))
        })
    }
  }

  /** Rows of one write fail independently of each other. */
  #put(row: PlainWrite, timestampUs: number, thereMs: number, fault: WriteFault | undefined): void {
    const { scheduler, database, random, dc, health, faultsMet } = this.#parts
    if (fault) faultsMet.add(health.out.has(dc) ? 'statement during an outage' : `write ${fault}`)
    if (fault === 'fails, not written') return
    const { lag, latestMs } = health.faults
    const lateMs = fault === 'fails, written late' ? random.next() * latestMs : 0
    scheduler.after(thereMs + lateMs, () => {
      const atMs = scheduler.nowMs
      const visibleAtMs =
        fault === 'fails, on one replica'
          ? hintedDeliveryTimes(random, atMs, latestMs)
          : deliveryTimes(random, this.#acknowledging(row), dc, atMs, lag)
      database.write(row, timestampUs, visibleAtMs, atMs)
    })
  }

  #answer(ms: number, settle: () => void): void {
    const { scheduler, life } = this.#parts
    scheduler.after(ms, () => life.deliver(settle))
  }

  #travelMs(): number {
    const { random, health } = this.#parts
    const ms = between(random, FASTEST_MS, SLOWEST_MS)
    return random.next() < health.faults.slowShare ? ms + random.next() * SLOWED_MS : ms
  }

  #timeoutMs(): number {
    return between(this.#parts.random, SOONEST_TIMEOUT_MS, LATEST_TIMEOUT_MS)
  }

  #plain(): ReadView {
    return this.#view(this.#replicas('plain'))
  }

  #viewOf(userId: string, level: ReadLevel): ReadView {
    const { database, scheduler } = this.#parts
    const replicas = this.#replicas(level)
    if (level === 'serial') database.user(userId).settle(replicas, scheduler.nowMs)
    return this.#view(replicas)
  }

  #view(replicas: readonly number[]): ReadView {
    return { replicas, nowMs: this.#parts.scheduler.nowMs }
  }

  #replicas(level: ReadLevel): number[] {
    const { random, dc } = this.#parts
    return replicasOf(random, level === 'plain' ? this.#quorum : 'QUORUM', dc)
  }

  #acknowledging(row?: PlainWrite): number[] {
    const { random, dc } = this.#parts
    return replicasOf(random, row && isForAll(row) ? 'QUORUM' : this.#quorum, dc)
  }

  /** All other statements use at least LOCAL_QUORUM. */
  get #quorum(): Consistency {
    const { consistency } = this.#parts
    return consistency === 'ONE' ? 'LOCAL_QUORUM' : consistency
  }
}

/** Rows that others read at QUORUM; `DriverTables` writes them at that level too. */
function isForAll({ table }: PlainWrite): boolean {
  return table === 'user_sessions' || table === 'session_keep_alives' || table === 'sessions'
}

function traceText(statement: Conditional): string {
  if (statement.kind === 'mark') return statement.row.session.sessionId
  const { to, ifVersion, ends, slot } = statement.decision
  const { sessionId, status, version } = to.session
  return `${sessionId} ${status} ${ifVersion ?? 'new'}->${version} ${slot.kind} ${ends?.session.sessionId ?? ''}`
}

function nameOfDecision({ to, ifVersion, ends }: Decision): StatementName {
  if (ifVersion === undefined) return ends ? 'decide replacing start' : 'decide start'
  return to.session.status === 'active' ? 'decide move' : 'decide end'
}

function nameOfWrite([first]: readonly PlainWrite[]): StatementName {
  switch (first?.table) {
    case 'user_sessions':
      return 'write birth'
    case 'session_keep_alives':
      return 'write keep-alive'
    case 'sessions':
      return 'write sessions'
    case 'active_session_hours':
      return 'write hour'
    default:
      return 'write lists'
  }
}

function unavailable(isOut: boolean): StoreUnavailableError {
  return new StoreUnavailableError(isOut ? 'no node can be reached' : 'the statement failed')
}

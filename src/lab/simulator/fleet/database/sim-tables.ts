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
  ScanCursor,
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
  type DataCenter,
  pickReplicas,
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
  readonly simProcess: SimProcess
  readonly dc: DataCenter
  /** As configured by the operator. */
  readonly consistency: Consistency
  readonly random: RandomStream
  readonly crashes: CrashPlan
  readonly injectedFaults: Tally
  readonly trace?: Trace
}

/** The database as one server sees it: statements and answers take time and meet faults. */
export class SimTables implements TablePort {
  readonly #deps: SimTablesDeps

  constructor(deps: SimTablesDeps) {
    this.#deps = deps
  }

  get usesLocalQuorum(): boolean {
    return this.#quorum === 'LOCAL_QUORUM'
  }

  readSlot(userId: string, level: ReadLevel): Promise<Slot> {
    return this.#read('read slot', () => {
      const { replicas, nowMs } = this.#readView(userId, level)
      return this.#deps.database.user(userId).slot(replicas, nowMs)
    })
  }

  readUserSessions(userId: string, sessionIds: readonly string[], level: ReadLevel): Promise<UserView> {
    return this.#read('read sessions of user', () => {
      const { replicas, nowMs } = this.#readView(userId, level)
      return this.#deps.database.user(userId).view(sessionIds, replicas, nowMs)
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
      const { random, dc, consistency, database } = this.#deps
      // The only read that may use ONE: another statement confirms its result.
      const replicas = level === 'plain' ? pickReplicas(random, consistency, dc) : this.#replicas(level)
      return database.publicRow(sessionId, this.#view(replicas))
    })
  }

  readOwner(sessionId: string): Promise<string | undefined> {
    return this.#read('read public row', () =>
      this.#deps.database.owner(sessionId, this.#view(this.#replicas('quorum'))),
    )
  }

  write(rows: readonly PlainWrite[], timestampUs: number): Promise<void> {
    const name = nameOfWrite(rows)
    return this.#send(name, (resolve, reject) => {
      const { random, health, dc, trace, simProcess } = this.#deps
      const isOut = health.out.has(dc)
      const faults = rows.map((): WriteFault | undefined =>
        isOut ? 'fails, not written' : drawFault(random, health.faults.writes, WRITE_FAULTS),
      )
      const requestMs = this.#travelMs()
      for (const [index, row] of rows.entries()) this.#put(row, timestampUs, requestMs, faults[index])
      const failed = faults.some((fault) => fault !== undefined)
      trace?.add(simProcess.name, `${name} ${timestampUs} ${faults.join(',')}`)
      const responseMs = requestMs + (failed ? this.#timeoutMs() : this.#travelMs())
      this.#respond(responseMs, () => (failed ? reject(unavailable(isOut)) : resolve()))
    })
  }

  readKeepAlives(sessionIds: readonly string[], level: ReadLevel): Promise<ReadonlyMap<string, number>> {
    return this.#read('read keep-alives', () => {
      const view = this.#view(this.#replicas(level))
      const found = sessionIds.map((id) => [id, this.#deps.database.keepAlive(id, view)] as const)
      return new Map(found.flatMap(([id, seenAtMs]) => (seenAtMs === undefined ? [] : [[id, seenAtMs]])))
    })
  }

  readMoves(sessionId: string, limit: number): Promise<readonly Move[]> {
    return this.#read('read moves', () => this.#deps.database.moves(sessionId, this.#plain()).slice(0, limit))
  }

  readUserPage(userId: string, limit: number, after?: ListPosition): Promise<readonly ListPosition[]> {
    return this.#read('read page of user', () =>
      this.#deps.database.userPage(userId, limit, after, this.#plain()),
    )
  }

  readActivePage(bucket: Bucket, limit: number, after?: ListPosition): Promise<readonly ActiveEntry[]> {
    return this.#read('read active page', () =>
      this.#deps.database.activePage(bucket, limit, after, this.#plain()),
    )
  }

  countActive(bucket: Bucket): Promise<number> {
    return this.#read('count active', () => this.#deps.database.countActive(bucket, this.#plain()))
  }

  readHours(region: string): Promise<readonly number[]> {
    return this.#read('read hours', () => this.#deps.database.hours(region, this.#plain()))
  }

  readRegions(): Promise<readonly string[]> {
    return this.#read('read regions', () => this.#deps.database.regions(this.#plain()))
  }

  readAuthorityPage(limit: number, after?: ScanCursor): Promise<AuthorityPage> {
    return this.#read('read authority', () => this.#deps.database.authorityPage(limit, after, this.#plain()))
  }

  async close(): Promise<void> {}

  #read<T>(name: StatementName, evaluate: () => T): Promise<T> {
    return this.#send(name, (resolve, reject) => {
      const { random, health, dc, injectedFaults, scheduler, trace, simProcess } = this.#deps
      const isOut = health.out.has(dc)
      const fault = isOut ? 'fails' : drawFault(random, health.faults.reads, READ_FAULTS)
      trace?.add(simProcess.name, `${name} ${fault ?? ''}`)
      if (fault) {
        injectedFaults.add(isOut ? 'statement during an outage' : `read ${fault}`)
        const ms = fault === 'fails' ? this.#travelMs() : this.#timeoutMs()
        return this.#respond(ms, () => reject(unavailable(isOut)))
      }
      scheduler.after(this.#travelMs(), () => {
        try {
          const value = evaluate()
          this.#respond(this.#travelMs(), () => resolve(value))
        } catch (error) {
          this.#respond(0, () => reject(error))
        }
      })
    })
  }

  #conditional(name: StatementName, userId: string, statement: Conditional): Promise<DecisionOutcome> {
    return this.#send(name, (resolve) => {
      const { random, health, dc, injectedFaults, trace, simProcess } = this.#deps
      const isOut = health.out.has(dc)
      const outage = () => (random.next() < 0.5 ? 'not sent' : 'unknown, not applied')
      const fault = isOut ? outage() : drawFault(random, health.faults.decisions, DECISION_FAULTS)
      if (fault) injectedFaults.add(isOut ? 'statement during an outage' : `decision ${fault}`)
      trace?.add(simProcess.name, `${name} ${fault ?? ''} ${describeStatement(statement)}`)
      this.#execute(userId, statement, fault, resolve)
    })
  }

  /** The process may crash right before the statement is sent or right after; then it gets no answer. */
  #send<T>(
    name: StatementName,
    run: (resolve: (value: T) => void, reject: (error: unknown) => void) => void,
  ): Promise<T> {
    const { simProcess, crashes } = this.#deps
    return new Promise((resolve, reject) => {
      if (!simProcess.isAlive || crashes.pass(simProcess, 'before', name)) return
      run(resolve, reject)
      if (simProcess.isAlive) crashes.pass(simProcess, 'after', name)
    })
  }

  #execute(
    userId: string,
    statement: Conditional,
    fault: DecisionFault | undefined,
    resolve: (outcome: DecisionOutcome) => void,
  ): void {
    const { scheduler, database, random, dc, health } = this.#deps
    const reason = fault ?? ''
    const { lag, latestMs } = health.faults
    const requestMs = this.#travelMs()
    const partition = () => database.user(userId)
    const decide = (
      delivery = (atMs: number) => deliveryTimes(random, this.#acknowledging(), dc, atMs, lag),
    ) => partition().decide(statement, this.#replicas('serial'), scheduler.nowMs, delivery)
    const respondUnknown = () => this.#respond(this.#timeoutMs(), () => resolve({ kind: 'unknown', reason }))
    switch (fault) {
      case 'not sent':
        return this.#respond(requestMs, () => resolve({ kind: 'not-sent', reason }))
      case 'unknown, not applied':
        return respondUnknown()
      case 'unknown, applied': {
        const delivery = random.next() < 0.5 ? nowhere : undefined
        scheduler.after(requestMs, () => void decide(delivery))
        return respondUnknown()
      }
      case 'unknown, hanging': {
        const isAccepted = random.next() < 0.5
        scheduler.after(requestMs, () =>
          partition().hang(statement, this.#replicas('serial'), scheduler.nowMs, isAccepted),
        )
        return respondUnknown()
      }
      case 'unknown, applied late':
        scheduler.after(requestMs + random.next() * latestMs, () => void decide())
        return respondUnknown()
      default:
        scheduler.after(requestMs, () => {
          const outcome = decide()
          const isHidden = fault === 'applied, told as refused' && outcome.kind === 'applied'
          this.#respond(this.#travelMs(), () => resolve(isHidden ? { kind: 'rejected' } : outcome))
        })
    }
  }

  /** Rows of one write fail independently of each other. */
  #put(row: PlainWrite, timestampUs: number, requestMs: number, fault: WriteFault | undefined): void {
    const { scheduler, database, random, dc, health, injectedFaults } = this.#deps
    if (fault) injectedFaults.add(health.out.has(dc) ? 'statement during an outage' : `write ${fault}`)
    if (fault === 'fails, not written') return
    const { lag, latestMs } = health.faults
    const lateMs = fault === 'fails, written late' ? random.next() * latestMs : 0
    scheduler.after(requestMs + lateMs, () => {
      const atMs = scheduler.nowMs
      const visibleAtMs =
        fault === 'fails, on one replica'
          ? hintedDeliveryTimes(random, atMs, latestMs)
          : deliveryTimes(random, this.#acknowledging(row), dc, atMs, lag)
      database.write(row, timestampUs, visibleAtMs, atMs)
    })
  }

  #respond(ms: number, settle: () => void): void {
    const { scheduler, simProcess } = this.#deps
    scheduler.after(ms, () => simProcess.deliver(settle))
  }

  #travelMs(): number {
    const { random, health } = this.#deps
    const ms = between(random, FASTEST_MS, SLOWEST_MS)
    return random.next() < health.faults.slowShare ? ms + random.next() * SLOWED_MS : ms
  }

  #timeoutMs(): number {
    return between(this.#deps.random, SOONEST_TIMEOUT_MS, LATEST_TIMEOUT_MS)
  }

  #plain(): ReadView {
    return this.#view(this.#replicas('plain'))
  }

  #readView(userId: string, level: ReadLevel): ReadView {
    const { database, scheduler } = this.#deps
    const replicas = this.#replicas(level)
    if (level === 'serial') database.user(userId).settle(replicas, scheduler.nowMs)
    return this.#view(replicas)
  }

  #view(replicas: readonly number[]): ReadView {
    return { replicas, nowMs: this.#deps.scheduler.nowMs }
  }

  #replicas(level: ReadLevel): number[] {
    const { random, dc } = this.#deps
    return pickReplicas(random, level === 'plain' ? this.#quorum : 'QUORUM', dc)
  }

  #acknowledging(row?: PlainWrite): number[] {
    const { random, dc } = this.#deps
    return pickReplicas(random, row && isForAll(row) ? 'QUORUM' : this.#quorum, dc)
  }

  /** All other statements use at least LOCAL_QUORUM. */
  get #quorum(): Consistency {
    const { consistency } = this.#deps
    return consistency === 'ONE' ? 'LOCAL_QUORUM' : consistency
  }
}

/** Rows that others read at QUORUM; `DriverTables` writes them at that level too. */
function isForAll({ table }: PlainWrite): boolean {
  return table === 'user_sessions' || table === 'session_keep_alives' || table === 'session_owners'
}

function describeStatement(statement: Conditional): string {
  if (statement.kind === 'mark') return statement.row.session.sessionId
  const { to, ifVersion, sessionToEnd, slot } = statement.decision
  const { sessionId, status, version } = to.session
  return `${sessionId} ${status} ${ifVersion ?? 'new'}->${version} ${slot.kind} ${sessionToEnd?.session.sessionId ?? ''}`
}

function nameOfDecision({ to, ifVersion, sessionToEnd }: Decision): StatementName {
  if (ifVersion === undefined) return sessionToEnd ? 'decide replacing start' : 'decide start'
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

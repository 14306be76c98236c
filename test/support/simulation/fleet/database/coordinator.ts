import { type RandomStream, between } from '#src/base/rng.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import type { DecisionOutcome } from '#src/backend/storage/cassandra/sessions/table-port.ts'
import type { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { drawFault } from '../../world/sim-network.ts'
import type { SimProcess } from '../../world/sim-process.ts'
import type { Tally, Trace } from '#src/lab/simulator/world/trace.ts'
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
import type { ReadView } from './sim-database.ts'
import { type Consistency, type DataCenter, deliveryTimes, hintedDeliveryTimes } from './sites.ts'
import type { StatementKind, StoreLink } from './store-link.ts'
import { type Delivery, nowhere } from './user-partition.ts'

const FASTEST_MS = 0.3
const SLOWEST_MS = 6
const SLOWED_MS = 1_500
/** The range of statement timeouts. The coordinator can time out before the driver does. */
const SOONEST_TIMEOUT_MS = 200
const LATEST_TIMEOUT_MS = 2_000

/** One row of an unconditional write. */
export interface RowWrite {
  /** How long the coordinator stores a hint (hinted handoff) for an unreachable replica. */
  readonly hintTtlMs: number
  store(visibleAtMs: number[], nowMs: number): void
}

/** One lightweight transaction on a single partition. */
export interface PaxosRound {
  readonly description: string
  decide(quorum: readonly number[], nowMs: number, delivery: Delivery): DecisionOutcome
  /** Sends the Paxos proposal without committing it, as if the coordinator had died. */
  hang(quorum: readonly number[], nowMs: number, isAccepted: boolean): void
}

export interface CoordinatorDeps {
  readonly health: DatabaseHealth
  readonly scheduler: Scheduler
  readonly simProcess: SimProcess
  readonly dc: DataCenter
  readonly random: RandomStream
  readonly crashes: CrashPlan
  readonly injectedFaults: Tally
  readonly link?: StoreLink
  readonly trace?: Trace
}

/**
 * Runs one server's statements, with delays and injected faults. Only replicas that are reachable from the server's
 * site take part.
 */
export class Coordinator {
  readonly #deps: CoordinatorDeps

  constructor(deps: CoordinatorDeps) {
    this.#deps = deps
  }

  read<T>(name: StatementName, consistency: Consistency, evaluate: (view: ReadView) => T): Promise<T> {
    return this.#send(name, 'read', (resolve, reject) => {
      const { random, health, dc, injectedFaults, scheduler, trace, simProcess } = this.#deps
      const isOut = health.out.has(dc)
      const fault = isOut ? 'fails' : drawFault(random, health.faults.reads, READ_FAULTS)
      const fail = (ms: number) => this.#respond(ms, () => reject(unavailable(isOut)))
      trace?.add(simProcess.name, `${name} ${fault ?? ''}`)
      if (fault) {
        injectedFaults.add(isOut ? 'statement during an outage' : `read ${fault}`)
        return fail(fault === 'fails' ? this.#travelMs(consistency) : this.#timeoutMs())
      }
      scheduler.after(this.#travelMs(consistency), () => {
        const replicas = this.#pickReplicas(consistency)
        if (!replicas) return fail(this.#timeoutMs())
        try {
          const value = evaluate({ replicas, nowMs: scheduler.nowMs })
          this.#respond(this.#travelMs(consistency), () => resolve(value))
        } catch (error) {
          this.#respond(0, () => reject(error))
        }
      })
    })
  }

  /** Sends an unconditional write. Each row can fail independently. */
  write(
    name: StatementName,
    consistency: Consistency,
    rows: readonly RowWrite[],
    timestampUs: number,
  ): Promise<void> {
    return this.#send(name, 'write', (resolve, reject) => {
      const { random, health, dc, trace, simProcess, scheduler, injectedFaults } = this.#deps
      const isOut = health.out.has(dc)
      const faults = rows.map((): WriteFault | undefined =>
        isOut ? 'fails, not written' : drawFault(random, health.faults.writes, WRITE_FAULTS),
      )
      for (const fault of faults) {
        if (fault) injectedFaults.add(isOut ? 'statement during an outage' : `write ${fault}`)
      }
      trace?.add(simProcess.name, `${name} ${timestampUs} ${faults.join(',')}`)
      const { latestMs } = health.faults
      scheduler.after(this.#travelMs(consistency), () => {
        const acknowledged = rows.map((row, index) =>
          this.#writeRow(row, consistency, faults[index], latestMs),
        )
        if (acknowledged.every(Boolean)) this.#respond(this.#travelMs(consistency), resolve)
        else this.#respond(this.#timeoutMs(), () => reject(unavailable(isOut)))
      })
    })
  }

  /** Runs a Paxos round on a majority of all replicas, and commits it at the consistency level `commit`. */
  decide(name: StatementName, commit: Consistency, round: PaxosRound): Promise<DecisionOutcome> {
    const run = (resolve: (outcome: DecisionOutcome) => void) => {
      const { random, health, dc, injectedFaults, trace, simProcess } = this.#deps
      const isOut = health.out.has(dc)
      const outage = () => (random.next() < 0.5 ? 'not sent' : 'timed out and not applied')
      const fault = isOut ? outage() : drawFault(random, health.faults.decisions, DECISION_FAULTS)
      if (fault) injectedFaults.add(isOut ? 'statement during an outage' : `decision ${fault}`)
      trace?.add(simProcess.name, `${name} ${fault ?? ''} ${round.description}`)
      this.#runPaxos(round, commit, fault, resolve)
    }
    return this.#send(name, 'conditional write', run, blockedDecision)
  }

  /** Sends a statement. If the process crashes just before or just after sending, the promise never settles. */
  #send<T>(
    name: StatementName,
    kind: StatementKind,
    run: (resolve: (value: T) => void, reject: (error: unknown) => void) => void,
    fail?: (hasTimedOut: boolean) => T,
  ): Promise<T> {
    const { simProcess, crashes, health, link } = this.#deps
    const statement = () =>
      new Promise<T>((resolve, reject) => {
        if (!simProcess.isAlive || crashes.pass(simProcess, 'before', name)) return
        health.admit(() => run(resolve, reject))
        if (simProcess.isAlive) crashes.pass(simProcess, 'after', name)
      })
    return link ? link.send(simProcess, kind, statement, fail) : statement()
  }

  #runPaxos(
    round: PaxosRound,
    commit: Consistency,
    fault: DecisionFault | undefined,
    resolve: (outcome: DecisionOutcome) => void,
  ): void {
    const { scheduler, random, health } = this.#deps
    const reason = fault ?? 'no quorum'
    const requestMs = this.#travelMs('QUORUM')
    const commitAt: Delivery = () => this.#replicate(this.#pickReplicas(commit) ?? [])
    const decide = (delivery = commitAt) => {
      const quorum = this.#pickReplicas('QUORUM')
      return quorum && round.decide(quorum, scheduler.nowMs, delivery)
    }
    const respondUnknown = () => this.#respond(this.#timeoutMs(), () => resolve({ kind: 'unknown', reason }))
    switch (fault) {
      case 'not sent':
        return this.#respond(requestMs, () => resolve({ kind: 'not-sent', reason }))
      case 'timed out and not applied':
        return respondUnknown()
      case 'timed out but applied': {
        const delivery = random.next() < 0.5 ? nowhere : undefined
        scheduler.after(requestMs, () => void decide(delivery))
        return respondUnknown()
      }
      case 'timed out before the commit': {
        const isAccepted = random.next() < 0.5
        scheduler.after(requestMs, () => {
          const quorum = this.#pickReplicas('QUORUM')
          if (quorum) round.hang(quorum, scheduler.nowMs, isAccepted)
        })
        return respondUnknown()
      }
      case 'timed out but applied later':
        scheduler.after(requestMs + random.next() * health.faults.latestMs, () => void decide())
        return respondUnknown()
      default:
        scheduler.after(requestMs, () => {
          const outcome = decide()
          if (!outcome) return respondUnknown()
          const isHidden = fault === 'applied, reported as rejected' && outcome.kind === 'applied'
          this.#respond(this.#travelMs('QUORUM'), () => resolve(isHidden ? { kind: 'rejected' } : outcome))
        })
    }
  }

  /** Writes one row, and returns whether enough replicas acknowledged it. */
  #writeRow(
    row: RowWrite,
    consistency: Consistency,
    fault: WriteFault | undefined,
    latestMs: number,
  ): boolean {
    const { scheduler, random, dc, health } = this.#deps
    const store = (visibleAtMs: number[]) => row.store(visibleAtMs, scheduler.nowMs)
    const write = () => {
      // Without a quorum the write fails, but the local replicas still store it.
      const acknowledging = this.#pickReplicas(consistency)
      store(this.#replicate(acknowledging ?? [], row.hintTtlMs))
      return acknowledging !== undefined
    }
    if (fault === 'fails, written late') scheduler.after(random.next() * latestMs, write)
    if (fault === 'fails, on one replica') {
      store(health.sites.replicate(dc, hintedDeliveryTimes(random, scheduler.nowMs, latestMs)))
    }
    return fault === undefined && write()
  }

  #replicate(acknowledging: readonly number[], hintTtlMs = Infinity): number[] {
    const { scheduler, random, dc, health } = this.#deps
    const visibleAtMs = deliveryTimes(random, acknowledging, dc, scheduler.nowMs, health.faults.lag)
    return health.sites.replicate(dc, visibleAtMs, scheduler.nowMs + hintTtlMs)
  }

  #pickReplicas(consistency: Consistency): number[] | undefined {
    const { random, dc, health, injectedFaults } = this.#deps
    const replicas = health.sites.pickReplicas(random, consistency, dc)
    if (!replicas) injectedFaults.add('statement without a quorum')
    return replicas
  }

  #respond(ms: number, settle: () => void): void {
    const { scheduler, simProcess } = this.#deps
    scheduler.after(ms, () => simProcess.deliver(settle))
  }

  #travelMs(consistency: Consistency): number {
    const { random, health } = this.#deps
    const { slowShare, siteLatencyMs } = health.faults
    const ms = between(random, FASTEST_MS, SLOWEST_MS + (consistency === 'QUORUM' ? siteLatencyMs : 0))
    return random.next() < slowShare ? ms + random.next() * SLOWED_MS : ms
  }

  #timeoutMs(): number {
    return between(this.#deps.random, SOONEST_TIMEOUT_MS, LATEST_TIMEOUT_MS)
  }
}

function blockedDecision(hasTimedOut: boolean): DecisionOutcome {
  return { kind: hasTimedOut ? 'unknown' : 'not-sent', reason: 'no database node is reachable' }
}

function unavailable(isOut: boolean): StoreUnavailableError {
  return new StoreUnavailableError(isOut ? 'no database node is reachable' : 'the statement failed')
}

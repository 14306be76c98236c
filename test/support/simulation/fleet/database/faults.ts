import type { SimProcess } from '../../world/sim-process.ts'
import type { Tally } from '#src/lab/simulator/world/trace.ts'
import { type DataCenter, type Lag, Sites } from './sites.ts'
import type { StatementQueue } from './statement-queue.ts'

/** Faults that affect conditional statements. */
export const DECISION_FAULTS = [
  'not sent',
  'timed out and not applied',
  'timed out but applied',
  'timed out before the commit',
  'timed out but applied later',
  'applied, reported as rejected',
] as const
export type DecisionFault = (typeof DECISION_FAULTS)[number]

export const READ_FAULTS = ['fails', 'times out'] as const
type ReadFault = (typeof READ_FAULTS)[number]

/** Faults that affect unconditional writes. They are chosen separately for each row. */
export const WRITE_FAULTS = ['fails, not written', 'fails, on one replica', 'fails, written late'] as const
export type WriteFault = (typeof WRITE_FAULTS)[number]

/** The probability of each fault, per statement. */
export interface DatabaseFaults {
  readonly decisions: Readonly<Partial<Record<DecisionFault, number>>>
  readonly reads: Readonly<Partial<Record<ReadFault, number>>>
  readonly writes: Readonly<Partial<Record<WriteFault, number>>>
  readonly slowShare: number
  readonly lag: Lag
  /** The maximum one-way latency for statements that involve other sites. */
  readonly siteLatencyMs: number
  readonly latestMs: number
}

export const HEALTHY_DATABASE: DatabaseFaults = {
  decisions: {},
  reads: {},
  writes: {},
  slowShare: 0,
  lag: { localMs: 5, remoteMs: 50 },
  siteLatencyMs: 0,
  latestMs: 0,
}

/** The current faults of the database, shared by all servers. */
export class DatabaseHealth {
  faults: DatabaseFaults = HEALTHY_DATABASE
  /** The sites whose servers cannot reach any database node. */
  readonly out = new Set<DataCenter>()
  readonly sites = new Sites()
  /** Without a queue, the database has unlimited capacity. */
  readonly #queue: StatementQueue | undefined

  constructor(queue?: StatementQueue) {
    this.#queue = queue
  }

  /** Runs a statement when the database has time for it. */
  admit(statement: () => void): void {
    if (this.#queue) this.#queue.add(statement)
    else statement()
  }
}

/** Statements that are sent only when a user is erased. */
export const ERASURE_STATEMENTS = ['read session IDs', 'read public IDs', 'read user owner rows'] as const
/** Statements that are sent both when a user is erased and when a session's retention period ends. */
export const DELETION_STATEMENTS = [
  'read marker',
  'write marker',
  'write tombstones',
  'decide deletion',
] as const

const STATEMENTS = [
  'read slot',
  'read user sessions',
  'decide start',
  'decide replacing start',
  'decide end',
  'decide relocation',
  'mark kept',
  'read session by ID',
  'read owner',
  'write owner',
  'insert session',
  'write keep-alive',
  'write lists',
  'write sessions',
  'write hour',
  'read keep-alives',
  'read list rows',
  'read relocations',
  'read user page',
  'read active page',
  'count active',
  'read hours',
  'read regions',
  'read authority',
  ...ERASURE_STATEMENTS,
  ...DELETION_STATEMENTS,
] as const

/** The crash points in matchmaking. The list includes the calls to the studio, which are not database statements. */
const MATCH_STATEMENTS = [
  'read ticket',
  'create ticket',
  'claim ticket',
  'close ticket',
  'delete ticket',
  'read match',
  'insert match',
  'void match',
  'call allocator',
  'record wait',
  'run epoch',
  'begin epoch',
  'write state',
  'leave match',
  'end match',
  'write heartbeat',
  'read heartbeats',
  'write reminder',
  'read reminders',
  'read cursor',
  'write cursor',
  'call webhook',
  'mark delivered',
] as const
/** The writes that only lobbies and backfill send. */
const LOBBY_STATEMENTS = ['seat claim', 'void pending claims', 'start lobby'] as const
type PlayerStatement =
  | `read ${'players' | 'ranking' | 'protected metadata'}`
  | `write ${'score' | 'removal' | 'ranking' | 'protected metadata'}`
export type StatementName =
  | (typeof STATEMENTS | typeof MATCH_STATEMENTS | typeof LOBBY_STATEMENTS)[number]
  | 'check store'
  | 'set backfill'
  | 'reopen lobby'
  | 'read log'
  | 'write log chunk'
  | 'read value'
  | 'write downtime'
  | 'write pool'
  | PlayerStatement

/**
 * A server crashes just before or just after it sends a statement. A statement that was already sent still executes.
 */
const MOMENTS = ['before', 'after'] as const
type Moment = (typeof MOMENTS)[number]

const crashPointsAround = (name: StatementName) => MOMENTS.map((moment) => `${moment} ${name}`)
export const CRASH_POINTS: readonly string[] = STATEMENTS.flatMap(crashPointsAround)
export const MATCH_CRASH_POINTS: readonly string[] = MATCH_STATEMENTS.flatMap(crashPointsAround)
export const LOBBY_CRASH_POINTS: readonly string[] = LOBBY_STATEMENTS.flatMap(crashPointsAround)

/**
 * Tracks the enabled crash points. Each point has a countdown that decreases whenever a server passes the point. At
 * zero, the next server to reach the point crashes.
 */
export class CrashPlan {
  readonly #armed = new Map<string, number>()
  readonly #hit: Tally

  constructor(hit: Tally) {
    this.#hit = hit
  }

  arm(point: string, passes: number): void {
    this.#armed.set(point, passes)
  }

  disarm(): void {
    this.#armed.clear()
  }

  /** Called at each crash point. Returns true if the process was killed there. */
  pass(simProcess: SimProcess, moment: Moment, statement: StatementName): boolean {
    if (this.#armed.size === 0) return false
    const point = `${moment} ${statement}`
    const left = this.#armed.get(point)
    if (left === undefined) return false
    if (left > 0) {
      this.#armed.set(point, left - 1)
      return false
    }
    this.#armed.delete(point)
    this.#hit.add(point)
    simProcess.kill()
    return true
  }
}

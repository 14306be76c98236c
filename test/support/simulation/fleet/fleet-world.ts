import { ClusterCredentials } from '#src/backend/auth/cluster-credentials.ts'
import type { Logger } from '#src/base/logger-port.ts'
import { type RandomStream, seededStream } from '#src/base/rng.ts'
import { REQUEST_ID_HEADER, SESSION_ID_HEADER } from '#src/platform/http/headers.ts'
import type { OutgoingRequest } from '#src/backend/regions/ports.ts'
import { Links } from '#src/lab/simulator/world/links.ts'
import { EPOCH_MS, Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import type { SimClock } from '../world/sim-clock.ts'
import { SimNetwork } from '../world/sim-network.ts'
import type { SimProcess } from '../world/sim-process.ts'
import { type Counts, Tally, Trace, type Violation } from '#src/lab/simulator/world/trace.ts'
import { CrashPlan, DatabaseHealth } from './database/faults.ts'
import type { RegistryTable } from './database/sim-registry.ts'
import { MatchTables } from './database/sim-matches.ts'
import { PlayerDatabase } from './database/sim-players.ts'
import { SimDatabase } from './database/sim-database.ts'
import { StatementQueue } from './database/statement-queue.ts'
import { FalseAlarms } from './false-alarms.ts'
import { FaultLog } from './fault-log.ts'
import type { FleetPlan } from './fleet-plan.ts'
import { guestAuthorization, GuestLimits } from './guests.ts'
import { LiveHistory } from './history/feeds.ts'
import { History, type Input } from './history/history.ts'
import { MeshLinks } from './mesh-links.ts'

const STEP_MS = 1_000

const CLUSTER_SECRET = new Uint8Array(32)
export const CLUSTER_CREDENTIALS = new ClusterCredentials({
  current: CLUSTER_SECRET,
  accepted: [CLUSTER_SECRET],
})
const OPERATOR_HEADERS = { authorization: `Bearer ${CLUSTER_CREDENTIALS.issue('operator', 'simulated', {})}` }

/** Encodes the operation number in the request ID. The main server preserves that ID when it forwards the request. */
export function toRequestId(operation: number): string {
  return `operation-${operation}`
}

function parseOperationNumber(requestId = ''): number {
  return Number(requestId.slice('operation-'.length))
}

/**
 * Detects a forwarded start request that has no idempotency key. Under the `allow` policy, such a request is not
 * idempotent. HTTP forbids proxies from retrying non-idempotent requests, so the simulated network must not duplicate
 * this one.
 */
function hasUnkeyedForward(request: OutgoingRequest): boolean {
  return request.headers[SESSION_ID_HEADER] !== undefined
}

/** A chat message is not idempotent either. A server takes a copy of its request for a new message. */
function isChat(request: OutgoingRequest): boolean {
  return request.url.endsWith('/chat')
}

export interface FleetResult {
  readonly operations: number
  readonly responded: number
  readonly responses: Counts
  readonly sessions: number
  readonly deleted: number
  readonly relocations: number
  /** How often each entry of `SITUATIONS` occurred. */
  readonly matchmaking: Counts
  readonly violations: readonly Violation[]
}

/** Returns the result of a run that tests only matches. */
export function matchResult(
  operations: number,
  violations: readonly Violation[],
  matchmaking: Counts = {},
): FleetResult {
  return {
    operations,
    responded: operations,
    responses: {},
    sessions: 0,
    deleted: 0,
    relocations: 0,
    matchmaking,
    violations,
  }
}

/** The state that all servers and clients share: the clock, the network, the database and the run's history. */
export class FleetWorld {
  readonly seed: number
  readonly plan: FleetPlan
  readonly scheduler = new Scheduler()
  readonly trace: Trace
  readonly links: Links
  readonly network: SimNetwork
  readonly mesh: MeshLinks
  readonly registry: RegistryTable = new Map()
  readonly players = new PlayerDatabase(() => this.trueMs)
  readonly matches = new MatchTables()
  readonly database = new SimDatabase(() => this.storeClockErrorMs)
  readonly queue: StatementQueue
  readonly health: DatabaseHealth
  readonly history = new History()
  readonly live = new LiveHistory()
  readonly injectedFaults = new Tally()
  readonly crashPointsHit = new Tally()
  /** Set if the store runs on a server's machine, and so shares the faults of its clock. */
  storeClock: SimClock | undefined
  /** The region that has permanently lost its only server, and the time of the loss. */
  lost: { readonly region: string; readonly atMs: number } | undefined
  /** Called when a client's write is acknowledged. `server` is the name of the server that performed the write. */
  readonly writeListeners = new Set<(server: string, kind: Input['kind']) => void>()
  readonly faultLog = new FaultLog(() => this.trueMs)
  readonly falseAlarms = new FalseAlarms(this)
  readonly guestLimits = new GuestLimits(this)
  readonly crashes = new CrashPlan(this.crashPointsHit)
  /** The errors from all server logs. */
  readonly errors: string[] = []
  /** Matches the errors that the run causes on purpose, which `errors` omits. */
  expectedErrors: RegExp | undefined

  constructor(seed: number, plan: FleetPlan, show?: (line: string) => void) {
    this.seed = seed
    this.plan = plan
    const { scheduler, injectedFaults } = this
    this.queue = new StatementQueue(scheduler, plan.statementsPerSecond)
    this.health = new DatabaseHealth(this.queue)
    this.trace = new Trace(() => scheduler.nowMs, show)
    this.links = new Links(this.random('links'), plan.links)
    this.mesh = new MeshLinks(scheduler, this.links, this.random('mesh links'))
    this.network = new SimNetwork({
      scheduler,
      links: this.links,
      random: this.random('network'),
      trace: this.trace,
      injectedFaults,
      mayRepeat: (request) =>
        !isChat(request) && (plan.sessionSettings.policy !== 'allow' || !hasUnkeyedForward(request)),
      onRepeated: ({ headers }) => {
        const operation = this.history.operations[parseOperationNumber(headers[REQUEST_ID_HEADER])]
        if (operation) operation.isRepeated = true
      },
    })
  }

  random(name: string): RandomStream {
    return seededStream(this.seed, name)
  }

  /** The headers of a request that a player may not send. */
  get operatorHeaders(): Readonly<Record<string, string>> {
    return this.plan.hasGuests ? OPERATOR_HEADERS : {}
  }

  /** In a run with guests, the process sends this guest's token from now on. */
  signIn(simProcess: SimProcess, userId = simProcess.name): void {
    if (this.plan.hasGuests)
      this.network.defaultHeaders.set(simProcess, { authorization: guestAuthorization(userId) })
  }

  /** The wall-clock time without any skew. */
  get trueMs(): number {
    return EPOCH_MS + this.scheduler.nowMs
  }

  get storeClockErrorMs(): number {
    return this.storeClock?.errorMs ?? 0
  }

  /** Stops early once `isDone` returns true. */
  async runFor(durationMs: number, isDone: () => boolean): Promise<void> {
    const { scheduler } = this
    const endMs = scheduler.nowMs + durationMs
    while (scheduler.nowMs < endMs && !isDone())
      await scheduler.runUntil(Math.min(endMs, scheduler.nowMs + STEP_MS))
  }

  fault(what: string, detail = ''): void {
    this.injectedFaults.add(what)
    this.trace.add('world', `${what} ${detail}`)
  }

  /** Returns a logger that writes to the trace. */
  logger(name: string): Logger {
    const add = (level: string) => (message: string, fields?: object) => {
      const line = `${level} ${message} ${JSON.stringify(fields)}`
      this.trace.add(name, line)
      if (level === 'error' && !this.expectedErrors?.test(line)) this.errors.push(`${name} ${line}`)
    }
    const log: Logger = {
      debug: add('debug'),
      info: add('info'),
      warn: add('warn'),
      error: add('error'),
      child: () => log,
    }
    return log
  }
}

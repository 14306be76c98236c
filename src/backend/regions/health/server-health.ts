import { DeadlineExceededError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { every, type Runtime } from '../../../base/runtime-port.ts'
import type { MeshMember } from '../discovery/mesh-port.ts'
import type { ServerLease, ServerRegistry } from '../discovery/server-registry.ts'
import type { OutageMonitor } from '../outages/outage-monitor.ts'
import type { PeerMonitor } from '../outages/peer-monitor.ts'
import { checkClock, isSkewed } from './clock-check.ts'
import { HEALTH_PROBLEMS, type HealthProblem } from './health-problems.ts'

const TICK_MS = 1_000
/** A registry call that waits this long counts as a failure, and so does a pause of the process. */
const SLOW_MS = 1_000
/** A witness must be clearly faster, so that a store that is slow for everyone makes no server unhealthy. */
const WITNESS_SLOW_MS = SLOW_MS / 2
/** A witness has had no failure for this long. */
const WITNESS_AFTER_MS = 10_000
/** A failure adds this much to the score, and a successful call subtracts 1. There is about one call per second. */
const FAILURE_POINTS = 3
/** A server becomes unhealthy at this score, and healthy again at 0, so one that flaps stays unhealthy. */
const UNHEALTHY_SCORE = 3 * FAILURE_POINTS
/** How long a read of the leases counts as recent. */
const LEASES_VALID_MS = 6_000
/** These take longer than a new server needs to join the mesh. */
const MAX_FAILED_PINGS = 4
/** Each check asks only a few servers, so that an outage causes few messages. */
export const QUERIED_WITNESSES = 3

export interface ServerHealthDeps {
  readonly registry: Pick<ServerRegistry, 'readClocks'>
  /** Returns the total time that the event loop has been idle. */
  readonly idleMs?: () => number
  readonly runtime: Runtime
  readonly log: Logger
}

type Outages = Pick<OutageMonitor, 'isInOutage'>

interface Peers {
  /** Resolves with true if `isWitness` is true on another server. */
  hasWitness(): Promise<boolean>
  /** Resolves with true if at least half of the regions are unreachable. */
  isPartitioned(): Promise<boolean>
}

/**
 * The rule for a server's health: **a server is unhealthy if it has a problem that another server does not have.** We
 * call that other server a witness. A witness is always healthy, so the rule never takes every server out.
 *
 * An unhealthy server acts like a dead one. It is not ready, closes its sockets, and sends the store nothing but its checks.
 * The other servers learn the problem from its descriptor, and give it no sessions and no duties.
 *
 * Players cannot cause a problem, because the checks bypass the store limit, and a delay counts only while the event loop is idle.
 */
export class ServerHealth {
  readonly #registry: ServerHealthDeps['registry']
  readonly #runtime: Runtime
  readonly #log: Logger
  readonly #idleMs: () => number
  readonly #stop = new AbortController()
  /** The failures since the last tick. */
  readonly #failures: HealthProblem[] = []
  #score = 0
  #storeProblem: HealthProblem | undefined
  #hasLastCallFailed = true
  #callStartedAtMs = Infinity
  #troubleAtMs = -Infinity
  #lastRead: { readonly atMs: number; readonly renewals: ReadonlyMap<string, number> } | undefined
  #hasWitnessLease = false
  #idleAtTickMs = 0
  #pausedAtMs = -Infinity
  #clockSkewMs = 0
  #clockWrongAtMs = -Infinity
  #failedPings = 0
  #pingFailedAtMs = -Infinity
  #logged: HealthProblem | 'skewed' | undefined

  constructor({ registry, runtime, log, idleMs = () => runtime.monotonicNowMs() }: ServerHealthDeps) {
    this.#registry = registry
    this.#runtime = runtime
    this.#log = log
    this.#idleMs = idleMs
  }

  /** Why this server is unhealthy, or undefined if it is healthy. */
  get problem(): HealthProblem | undefined {
    if (this.#storeProblem) return this.#storeProblem
    if (isSkewed(this.#clockSkewMs) && this.#isRecent(this.#clockWrongAtMs)) return 'clock'
    if (this.#failedPings >= MAX_FAILED_PINGS && this.#isRecent(this.#pingFailedAtMs)) return 'mesh'
    return undefined
  }

  /** True if this server is healthy, and the store has recently worked well for it. */
  get isWitness(): boolean {
    const nowMs = this.#runtime.monotonicNowMs()
    const isWaiting = nowMs - this.#callStartedAtMs > WITNESS_SLOW_MS
    const hadTrouble = this.#hasLastCallFailed || nowMs - this.#troubleAtMs < WITNESS_AFTER_MS
    return !this.problem && !isWaiting && !hadTrouble
  }

  get leaseFields(): Pick<ServerLease, 'isWitness' | 'clockSkewMs'> {
    return { isWitness: this.isWitness && !isSkewed(this.#clockSkewMs), clockSkewMs: this.#clockSkewMs }
  }

  start(peers: Peers, outageMonitor: Outages): void {
    const repeat = (work: () => Promise<void>) =>
      void every(this.#runtime, this.#stop.signal, work, () => TICK_MS)
    this.#idleAtTickMs = this.#idleMs()
    repeat(async () => this.#detectPause())
    repeat(async () => {
      await this.#checkStore(peers, outageMonitor)
      this.#logChange()
    })
  }

  stop(): void {
    this.#stop.abort()
  }

  /** Runs a lease renewal or a read of the registry, and records how it went. Calls must not overlap. */
  async observe(call: () => Promise<void>): Promise<void> {
    const idleBeforeMs = this.#idleMs()
    const wasSlow = () => this.#idleMs() - idleBeforeMs > SLOW_MS
    this.#callStartedAtMs = this.#runtime.monotonicNowMs()
    try {
      await call()
      this.#hasLastCallFailed = false
      if (wasSlow()) this.#recordFailure('slow')
      else if (!this.#isRecent(this.#pausedAtMs)) this.#score = Math.max(0, this.#score - 1)
    } catch (error) {
      this.#hasLastCallFailed = true
      this.#runtime.clock.distrustSystem()
      // A busy server can time out before it reads the response.
      if (wasSlow() || !(error instanceof DeadlineExceededError)) this.#recordFailure('store')
      throw error
    } finally {
      const nowMs = this.#runtime.monotonicNowMs()
      if (nowMs - this.#callStartedAtMs > WITNESS_SLOW_MS) this.#troubleAtMs = nowMs
      this.#callStartedAtMs = Infinity
    }
  }

  /** Checks the clock and the mesh. Call it with the other servers' leases, right after each read of the registry. */
  async compareLeases(
    leases: readonly ServerLease[],
    canReach: (names: string[]) => Promise<boolean>,
  ): Promise<void> {
    const runtime = this.#runtime
    const witnesses = this.#findWitnesses(leases)

    const clock = await checkClock(this.#registry, runtime, witnesses)
    if (clock) this.#clockSkewMs = clock.skewMs
    if (clock?.isWrong) this.#clockWrongAtMs = runtime.monotonicNowMs()

    // Only matchmaking needs the mesh. On a busy server, a ping can time out before its response is read.
    const connected = witnesses.filter(({ isInMesh, descriptor }) => isInMesh && descriptor.queueDigests)
    if (connected.length === 0 || this.#isRecent(this.#troubleAtMs)) return

    const hasReached = await canReach(connected.slice(0, QUERIED_WITNESSES).map(({ name }) => name))
    this.#failedPings = hasReached ? 0 : this.#failedPings + 1
    if (!hasReached) this.#pingFailedAtMs = runtime.monotonicNowMs()
  }

  /** A lease outlives its server. After a long gap, such as a sleep, even a lease that has changed can be old. */
  #findWitnesses(leases: readonly ServerLease[]): ServerLease[] {
    const previous = this.#lastRead
    const atMs = this.#runtime.wallNowMs()
    this.#lastRead = { atMs, renewals: new Map(leases.map(({ name, renewedAt }) => [name, renewedAt])) }

    const witnesses = leases.filter(
      ({ name, renewedAt, isWitness, descriptor }) =>
        isWitness && !descriptor.draining && renewedAt !== previous?.renewals.get(name),
    )
    this.#hasWitnessLease = witnesses.length > 0
    return previous && atMs - previous.atMs > LEASES_VALID_MS ? [] : witnesses
  }

  #isRecent(atMs: number): boolean {
    return this.#runtime.monotonicNowMs() - atMs < LEASES_VALID_MS
  }

  #recordFailure(problem: HealthProblem): void {
    this.#failures.push(problem)
    this.#troubleAtMs = this.#runtime.monotonicNowMs()
  }

  #detectPause(): void {
    const idleMs = this.#idleMs()
    if (idleMs - this.#idleAtTickMs > TICK_MS + SLOW_MS) {
      this.#pausedAtMs = this.#runtime.monotonicNowMs()
      this.#recordFailure('slow')
    }
    this.#idleAtTickMs = idleMs
  }

  async #checkStore(peers: Peers, { isInOutage }: Outages): Promise<void> {
    // A pause also looks like an outage, and must not count twice.
    const wasPaused = this.#isRecent(this.#pausedAtMs)
    if (isInOutage && !wasPaused) this.#recordFailure('store')
    const failures = this.#failures.splice(0)
    if (failures.length === 0 && !this.#storeProblem) return

    // A server that keeps pausing misses every response, and a site that is cut off can reach no witness.
    const isAlone =
      (wasPaused && this.#hasWitnessLease) ||
      (await Promise.all([peers.hasWitness(), isInOutage && peers.isPartitioned()])).includes(true)
    if (isAlone) this.#score = Math.min(UNHEALTHY_SCORE, this.#score + failures.length * FAILURE_POINTS)
    // Without a witness, a server that works at all is better than none.
    else if (!this.#hasLastCallFailed && !isInOutage) this.#score = 0

    if (this.#score === UNHEALTHY_SCORE) this.#storeProblem ??= failures.at(-1)
    if (this.#score === 0) this.#storeProblem = undefined
  }

  #logChange(): void {
    const { problem } = this
    const state = problem ?? (isSkewed(this.#clockSkewMs) ? 'skewed' : undefined)
    if (state === this.#logged) return
    this.#logged = state

    if (problem) {
      const { description, remedy } = HEALTH_PROBLEMS[problem]
      this.#log.warn(`this server is unhealthy and sends its players elsewhere, because ${description}`, {
        remedy,
      })
    } else if (state)
      this.#log.warn("this server's clock differs from the store's, but no better server can take over", {
        skew_ms: this.#clockSkewMs,
        remedy: 'synchronize the clocks of the servers and the store with NTP',
      })
    else this.#log.warn('this server is healthy again')
  }
}

/** The rule as the other servers apply it. A server can be too broken to report its problem, so its lease counts too. */
export function isHealthyMember(
  { status, descriptor }: MeshMember,
  peers: Pick<PeerMonitor, 'hasStoppedRenewing'>,
): boolean {
  return status === 'alive' && !descriptor?.problem && !peers.hasStoppedRenewing(descriptor?.runId ?? '')
}

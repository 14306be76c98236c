import type { RandomStream } from '../../base/rng.ts'
import { type FailureDetector, SwimDetector } from './failure-detector.ts'
import type { MemberRow, RelayAck } from '../wire/messages.ts'
import { FlapDamping, Suspicions } from './suspicion.ts'
import { Healing } from './healing.ts'
import { IsolationCheck, LocalHealth, StallDetector } from './local-health.ts'
import { isLive, MemberTable, monitoredPeer } from './member-table.ts'
import { merge, type MergeOutcome } from './merge.ts'
import { ProbeCycle, type ProbeCommand, type ProbePlan } from './probe-cycle.ts'
import { ProbeOrder, sample } from './sample.ts'
import { RoundTrips } from './round-trip.ts'
import {
  indirectProbeTimeoutMs,
  type MembershipTiming,
  probeTimeoutMs,
  refutationTimeoutMs,
  suspicionTimeouts,
} from './timing.ts'

/** The maximum number of suspects to ping per interval. Above this limit, suspects are pinged round-robin. */
const MAX_SUSPECT_PINGS = 32
/** If a timer is late by more than this fraction of the probe interval, the process is assumed to have been paused. */
const STALL_RATIO = 1 / 2
/** Gossip does not say which member raised a suspicion, so this placeholder name counts as its confirmation. */
const REPORTED_SUSPICION = ' reported'

export type MembershipCommand =
  | Exclude<ProbeCommand, { readonly kind: 'reached' | 'missed' }>
  /** A member's state changed. */
  | { readonly kind: 'changed'; readonly outcome: MergeOutcome }
  /** This node originated the change and must broadcast it. */
  | { readonly kind: 'spread'; readonly row: MemberRow }
  | { readonly kind: 'flapping'; readonly name: string }
  | { readonly kind: 'forgotten'; readonly row: MemberRow }
  | { readonly kind: 'stalled'; readonly byMs: number }

export interface MembershipOptions {
  readonly timing: MembershipTiming
  /** Enables the Lifeguard extensions. When false, the node runs plain SWIM, which is useful for comparison. */
  readonly lifeguard: boolean
  readonly random: RandomStream
  readonly detector?: FailureDetector
}

/**
 * The SWIM membership protocol (Das et al. 2002) with the Lifeguard extensions (Dadgar et al. 2018). Methods return
 * commands for the caller to execute in order. The caller must call `wake` at `nextWakeMs`.
 */
export class Membership {
  readonly table: MemberTable
  readonly health: LocalHealth
  readonly roundTrips: RoundTrips
  readonly suspicions = new Suspicions()
  readonly detector: FailureDetector
  readonly #timing: MembershipTiming
  readonly #lifeguard: boolean
  readonly #random: RandomStream
  readonly #cycle = new ProbeCycle()
  readonly #order: ProbeOrder
  readonly #flaps: FlapDamping
  readonly #healing: Healing
  readonly #stall: StallDetector
  readonly #isolation: IsolationCheck
  #nextTickMs: number
  #isMonitorTurn = true
  #noDeathsBeforeMs = -Infinity
  #pingedSuspects = 0

  constructor(self: MemberRow, options: MembershipOptions, nowMs: number) {
    const { timing, lifeguard, random } = options
    this.table = new MemberTable(self, nowMs)
    this.health = new LocalHealth(lifeguard)
    this.roundTrips = new RoundTrips(2 * timing.minProbeTimeoutMs)
    this.detector = options.detector ?? new SwimDetector()
    this.#timing = timing
    this.#lifeguard = lifeguard
    this.#random = random
    this.#order = new ProbeOrder(random)
    this.#flaps = new FlapDamping(timing)
    this.#healing = new Healing(timing, random, nowMs)
    this.#stall = new StallDetector(timing.probeIntervalMs * STALL_RATIO)
    this.#nextTickMs = nowMs + random.next() * timing.probeIntervalMs
    this.#isolation = new IsolationCheck(timing, lifeguard, nowMs)
  }

  get nextWakeMs(): number {
    // While this node is isolated, it declares no member dead. Expired suspicions wait until the next tick.
    const deathMs = Math.max(this.suspicions.nextMs, this.#noDeathsBeforeMs)
    return Math.min(this.#nextTickMs, this.#cycle.nextMs, deathMs, this.#healing.nextMs)
  }

  /** If the member is a suspect, returns its row. Pings carry the row so that it can be refuted (Lifeguard). */
  suspicionToSend(name: string): MemberRow | undefined {
    const row = this.table.get(name)?.row
    return this.#lifeguard && row && row.status !== 'alive' ? row : undefined
  }

  /** Records when the next wake-up is scheduled, so that a process pause can be detected. */
  expectWake(wakeAtMs: number): void {
    this.#stall.expectWake(wakeAtMs)
  }

  /** Postpones all deadlines if the process was paused. Must be called at the start of every step. */
  resume(nowMs: number): MembershipCommand[] {
    const byMs = this.#stall.detectStall(nowMs)
    if (byMs === 0 || !this.#lifeguard) return []
    this.#cycle.shift(byMs)
    this.suspicions.shift(byMs)
    this.detector.shift(byMs)
    this.#isolation.shift(byMs)
    return [{ kind: 'stalled', byMs }]
  }

  wake(nowMs: number): MembershipCommand[] {
    const commands = this.#handleProbes(this.#cycle.wake(nowMs), nowMs)
    commands.push(...this.#declareDead(nowMs))
    if (nowMs >= this.#nextTickMs) commands.push(...this.#tick(nowMs))
    commands.push(...this.#heal(nowMs))
    return commands
  }

  /** Sends a ping outside the probe cycle. */
  ping(name: string, nowMs: number): MembershipCommand[] {
    return this.#handleProbes([this.#cycle.ping(name, nowMs)], nowMs)
  }

  /** Returns the ack timeout for the named member, or a mesh-wide estimate if no name is given. */
  ackTimeoutMs(name?: string): number {
    const boundMs = name === undefined ? this.roundTrips.mesh?.boundMs : this.#boundMs(name)
    return probeTimeoutMs(this.#timing, boundMs, this.health.score)
  }

  /** Any frame from a member counts as a heartbeat. */
  recordContact(name: string, nowMs: number): void {
    const lostMs = this.#isolation.recordContact(this.table.ring.length, this.roundTrips.mesh?.boundMs, nowMs)
    if (lostMs > 0) this.suspicions.shift(lostMs)
    this.detector.recordHeartbeat(name, nowMs)
  }

  receiveAck(from: string, seq: number, incarnation: number, nowMs: number): MembershipCommand[] {
    const { roundTripMs, commands } = this.#cycle.receiveAck(from, seq, incarnation, nowMs)
    if (roundTripMs !== undefined) this.roundTrips.record(from, roundTripMs)
    return [...this.#confirmAlive(from, incarnation, nowMs), ...this.#handleProbes(commands, nowMs)]
  }

  receiveRelayAck(
    relay: string,
    { seq, target, reached, incarnation }: Omit<RelayAck, 'type'>,
    nowMs: number,
  ): MembershipCommand[] {
    const commands = this.#handleProbes(this.#cycle.receiveRelayAck(relay, seq, target, reached), nowMs)
    if (reached) return [...this.#confirmAlive(target, incarnation, nowMs), ...commands]
    this.suspicions.confirm(target, relay)
    return commands
  }

  receivePingRequest(from: string, seq: number, target: string, nowMs: number): MembershipCommand[] {
    if (!this.table.get(target)) return []
    // Use a health score of 0. A higher score would extend the timeout past the requesting node's deadline.
    const waitMs = probeTimeoutMs(this.#timing, this.roundTrips.boundMs(target), 0)
    return this.#handleProbes(this.#cycle.receiveRequest({ to: from, seq, target }, waitMs, nowMs), nowMs)
  }

  /** Merges another node's claim about a member. */
  applyClaim(row: MemberRow, nowMs: number): MembershipCommand[] {
    const pingTimeoutMs = probeTimeoutMs(this.#timing, this.#boundMs(row.name), 0)
    if (this.suspicions.deferDeath(row, this.table.get(row.name)?.row, pingTimeoutMs, nowMs)) return []
    return this.#handleMerge(merge(this.table, row, nowMs), nowMs)
  }

  /** Called when the transport cannot reach a member. Marks the member as suspect and probes it indirectly. */
  reportUnreachable(name: string, nowMs: number): MembershipCommand[] {
    const row = this.table.get(name)?.row
    // If this node reuses a departed member's address, the unreachable address can map to this node itself.
    if (!row || !isLive(row.status) || row === this.table.self.row) return []
    const started = this.#cycle.startIndirect(name, this.#plan(name, true), nowMs)
    return [...this.#suspectMember(name, nowMs), ...this.#handleProbes(started, nowMs)]
  }

  leave(nowMs: number): MembershipCommand[] {
    const { row } = this.table.self
    return this.#putSelf({ ...row, status: 'left', incarnation: row.incarnation + 1 }, nowMs)
  }

  #putSelf(row: MemberRow, nowMs: number): MembershipCommand[] {
    const before = this.table.self.row
    const kind = row.status === 'left' ? 'left' : 'updated'
    this.table.put(row, nowMs)
    return [
      { kind: 'changed', outcome: { kind, row, before } },
      { kind: 'spread', row },
    ]
  }

  /** An ack with a higher incarnation refutes older claims about the member. */
  #confirmAlive(name: string, incarnation: number, nowMs: number): MembershipCommand[] {
    const row = this.table.get(name)?.row
    if (!row || incarnation <= row.incarnation) return []
    return this.applyClaim({ ...row, incarnation, status: 'alive' }, nowMs)
  }

  #handleMerge(outcome: MergeOutcome, nowMs: number): MembershipCommand[] {
    if (outcome.kind === 'ignored') return []
    if (outcome.kind === 'must-refute') {
      // Being suspected by another node suggests that this node is slow, so raise the local health multiplier.
      this.health.change(1)
      return this.#putSelf({ ...this.table.self.row, incarnation: outcome.incarnation }, nowMs)
    }
    const changed: MembershipCommand[] = [{ kind: 'changed', outcome }]
    if (outcome.kind === 'displaced' || outcome.kind === 'noted') return changed
    if (outcome.kind === 'joined' && outcome.evicted) changed.unshift(this.#forget(outcome.evicted))
    const { row } = outcome
    if (row.status === 'suspect') return [...changed, ...this.#investigate(outcome, nowMs)]
    if (outcome.kind === 'restarted' || !isLive(row.status)) this.#clearProbeState(row.name)
    this.suspicions.end(row.name)
    if (isLive(row.status)) this.#order.add(row.name)
    if (outcome.kind === 'refuted' && outcome.before.status === 'suspect') {
      this.detector.recordHeartbeat(row.name, nowMs)
      if (this.#flaps.recordRecovery(row.name, nowMs)) changed.push({ kind: 'flapping', name: row.name })
    }
    return changed
  }

  /** Probes a member that another node suspects, and confirms the suspicion if the probe fails. */
  #investigate(outcome: MergeOutcome & { readonly row: MemberRow }, nowMs: number): MembershipCommand[] {
    const { name } = outcome.row
    if (outcome.kind === 'restarted') this.#clearProbeState(name)
    this.#order.add(name)
    if (outcome.kind === 'suspected' && outcome.short) {
      const ms = refutationTimeoutMs(this.#timing, this.#boundMs(name))
      this.suspicions.start(name, { minMs: ms, maxMs: ms, confirmations: 0 }, false, nowMs, true)
    } else {
      this.#startSuspicion(name, false, nowMs)
      this.suspicions.confirm(name, REPORTED_SUSPICION)
    }
    const probe = this.#cycle.start(name, this.#plan(name, false), nowMs)
    // A probe that is already in flight was started before the suspicion, so send a new ping in that case.
    return probe.length > 0 ? this.#handleProbes(probe, nowMs) : this.ping(name, nowMs)
  }

  #startSuspicion(name: string, local: boolean, nowMs: number): void {
    const { minMs, maxMs, confirmations } = suspicionTimeouts(
      this.#timing,
      this.table.ring.length,
      this.#boundMs(name),
    )
    const factor = this.#flaps.factor(name, nowMs)
    // Only the node that raised the suspicion declares the member dead on time. Other nodes wait one extra interval for
    // that node's announcement.
    const graceMs = local ? 0 : this.#timing.probeIntervalMs
    const longest = this.#lifeguard ? maxMs : minMs
    const timeouts = { minMs: minMs * factor + graceMs, maxMs: longest * factor + graceMs, confirmations }
    this.suspicions.start(name, timeouts, local, nowMs)
  }

  #suspectMember(name: string, nowMs: number): MembershipCommand[] {
    const before = this.table.get(name)?.row
    if (before?.status !== 'alive') return []
    const row: MemberRow = { ...before, status: 'suspect' }
    this.table.put(row, nowMs)
    this.#startSuspicion(name, true, nowMs)
    return [
      { kind: 'changed', outcome: { kind: 'suspected', row, short: false } },
      { kind: 'spread', row },
    ]
  }

  #declareDead(nowMs: number): MembershipCommand[] {
    const commands: MembershipCommand[] = []
    const pingTimeoutMs = (name: string) => probeTimeoutMs(this.#timing, this.#boundMs(name), 0)
    const isolated = this.#isIsolated(nowMs)
    this.#noDeathsBeforeMs = isolated ? nowMs + this.#timing.probeIntervalMs : -Infinity
    for (;;) {
      const expired = isolated ? undefined : this.suspicions.takeExpired(nowMs, pingTimeoutMs)
      const before = expired && this.table.get(expired.name)?.row
      if (!expired || !before) return commands
      const row: MemberRow = { ...before, status: 'dead' }
      this.table.put(row, nowMs)
      this.#clearProbeState(row.name)
      commands.push({ kind: 'changed', outcome: { kind: 'died', row } })
      if (expired.local) commands.push({ kind: 'spread', row })
    }
  }

  #tick(nowMs: number): MembershipCommand[] {
    const { probeIntervalMs } = this.#timing
    this.#nextTickMs = Math.max(this.#nextTickMs + probeIntervalMs, nowMs + probeIntervalMs / 2)
    const target = this.#nextTarget()
    const commands = this.#cycle.pingAgain(nowMs)
    if (target !== undefined) commands.push(...this.#cycle.start(target, this.#plan(target, true), nowMs))
    commands.push(...this.#pingSuspects(nowMs), ...this.#probeSuspicious(nowMs))
    return this.#handleProbes(commands, nowMs)
  }

  /** Picks a probe target. Alternates between the monitored peer and the next member in round-robin order. */
  #nextTarget(): string | undefined {
    this.#isMonitorTurn = !this.#isMonitorTurn
    const monitored = this.#isMonitorTurn ? monitoredPeer(this.table) : undefined
    if (monitored !== undefined && !this.#cycle.isProbing(monitored)) return monitored
    for (let tries = 0; tries < this.#order.size; tries++) {
      const name = this.#order.next()
      if (name !== undefined && !this.#cycle.isProbing(name)) return name
    }
    return undefined
  }

  #pingSuspects(nowMs: number): ProbeCommand[] {
    const names = this.suspicions.names()
    const start = names.length > MAX_SUSPECT_PINGS ? this.#pingedSuspects % names.length : 0
    const batch = [...names.slice(start), ...names.slice(0, start)].slice(0, MAX_SUSPECT_PINGS)
    this.#pingedSuspects = start + batch.length
    return batch.map((name) => this.#cycle.ping(name, nowMs))
  }

  /** Probes the members that the failure detector suspects. Silence alone does not prove that a member has failed. */
  #probeSuspicious(nowMs: number): ProbeCommand[] {
    if (this.detector.hasNoSuspects) return []
    return this.table.ring
      .filter(({ name }) => !this.suspicions.has(name) && this.detector.isSuspicious(name, nowMs))
      .flatMap(({ name }) => this.#cycle.start(name, this.#plan(name, true), nowMs))
  }

  #plan(target: string, withRelays: boolean): ProbePlan {
    const score = this.health.score
    const directMs = probeTimeoutMs(this.#timing, this.#boundMs(target), score)
    if (!withRelays) return { directMs, indirectMs: 0 }
    return {
      directMs,
      indirectMs: indirectProbeTimeoutMs(this.#timing, this.#boundMs(target), score),
      chooseRelays: () => this.#chooseRelays(target),
    }
  }

  #chooseRelays(target: string): string[] {
    const candidates = this.table
      .others()
      .filter((name) => name !== target && this.table.get(name)?.row.status === 'alive')
    return sample(this.#random, candidates, this.#timing.indirectProbes)
  }

  /** Handles the probe results among `commands`, and returns the commands that the caller must execute. */
  #handleProbes(commands: readonly ProbeCommand[], nowMs: number): MembershipCommand[] {
    return commands.flatMap((command): MembershipCommand[] => {
      if (command.kind === 'missed') return this.#handleMiss(command, nowMs)
      if (command.kind === 'send-ping') this.suspicions.recordPing(command.target, nowMs)
      if (command.kind !== 'reached') return [command]
      this.health.change(-1)
      return []
    })
  }

  #handleMiss(
    { target, withRelays, nackedBy, missedNacks }: Extract<ProbeCommand, { kind: 'missed' }>,
    nowMs: number,
  ): MembershipCommand[] {
    const isReported = this.suspicions.has(target) && !this.suspicions.isLocal(target)
    // This probe checked a suspicion that has since been refuted. A single lost ping does not justify a new suspicion.
    if (!withRelays && !isReported) return []
    // Raise the local health multiplier for the failed probe, and again for each relay that did not respond.
    this.health.change(1 + missedNacks)
    if (withRelays) this.detector.recordMiss(target, nowMs)
    if (this.#isIsolated(nowMs)) return []
    const commands = this.detector.isSuspicious(target, nowMs) ? this.#suspectMember(target, nowMs) : []
    if (isReported) this.suspicions.confirm(target, this.table.self.row.name)
    for (const relay of nackedBy) this.suspicions.confirm(target, relay)
    return commands
  }

  #isIsolated(nowMs: number): boolean {
    return this.#isolation.isIsolated(this.table.ring.length, this.roundTrips.mesh?.boundMs, nowMs)
  }

  #boundMs(name: string): number | undefined {
    return this.roundTrips.boundMs(name)
  }

  #heal(nowMs: number): MembershipCommand[] {
    const { ping, forgotten } = this.#healing.wake(this.table, nowMs)
    const commands = forgotten.map((row) => this.#forget(row))
    if (ping !== undefined) commands.push(...this.#handleProbes([this.#cycle.ping(ping, nowMs)], nowMs))
    return commands
  }

  #forget(row: MemberRow): MembershipCommand {
    this.#flaps.forget(row.name)
    // A leaving member keeps sending frames for a while, and those frames can recreate its probe state.
    this.#clearProbeState(row.name)
    return { kind: 'forgotten', row }
  }

  #clearProbeState(name: string): void {
    this.suspicions.end(name)
    this.#cycle.stop(name)
    this.#order.remove(name)
    this.detector.forget(name)
    this.roundTrips.forget(name)
  }
}

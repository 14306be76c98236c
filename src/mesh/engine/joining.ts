import { type DecidedJoin, DuplicateNames, type JoinVerdict } from '../membership/duplicate-name.ts'
import { HEADER_BYTES } from '../wire/limits.ts'
import {
  commonVersion,
  type Join,
  type JoinAccepted,
  type JoinRejected,
  type MemberRow,
  NEWEST_VERSION,
  OLDEST_VERSION,
  SENT_VERSION,
  SUPPORTED_VERSIONS,
} from '../wire/messages.ts'
import { memberRowSize } from '../wire/records.ts'
import { isLive } from '../membership/member-table.ts'
import type { EngineDeps } from './deps.ts'
import type { MembershipExecutor } from './membership-executor.ts'
import { Routes } from './routes.ts'
import type { Rumors } from './rumors.ts'

/** The maximum number of seeds contacted concurrently. */
export const MAX_SEEDS = 64
/** An upper bound on the size of a `join-accepted` message, excluding its member list. */
const FIXED_BYTES = 600
/** If a peer has forgotten this node, this node rejoins through it. This is the minimum time between those attempts. */
const REJOIN_PAUSE_MS = 1000

interface Seed {
  readonly address: string
  attempts: number
  /**
   * The value of `attempts` when the first `generation_behind` rejection arrived. That rejection is not trusted yet,
   * because it may be a response to this node's previous process.
   */
  attemptsAtRejection: number | undefined
  pauseMs: number
  nextMs: number
}

interface JoiningDeps extends EngineDeps {
  readonly executor: MembershipExecutor
  readonly rumors: Rumors
}

/** Handles both sides of a join: contacts seeds until one accepts, and accepts or rejects joins from other nodes. */
export class Joining {
  readonly #deps: JoiningDeps
  readonly #seeds = new Map<string, Seed>()
  readonly #routes: Routes
  readonly #names = new DuplicateNames()
  readonly #rejoinMs = new Map<string, number>()
  /**
   * The joins that are waiting for a name conflict to be resolved. Maps the joining node's name to the seed address
   * that it dialed.
   */
  readonly #contested = new Map<string, string>()

  constructor(deps: JoiningDeps) {
    this.#deps = deps
    this.#routes = new Routes(deps)
  }

  // --- outgoing joins

  start(addresses: readonly string[], nowMs: number): void {
    const self = this.#deps.membership.table.self.row
    for (const address of addresses) {
      if (address === self.address || this.#seeds.has(address) || this.#seeds.size >= MAX_SEEDS) continue
      this.#seeds.set(address, {
        address,
        attempts: 0,
        attemptsAtRejection: undefined,
        pauseMs: this.#deps.config.joinPauseMs,
        nextMs: nowMs,
      })
    }
    this.#sendDueJoins(nowMs)
  }

  stop(addresses: readonly string[]): void {
    for (const address of addresses) this.#seeds.delete(address)
  }

  setRoutes(addresses: readonly string[], nowMs: number): void {
    this.#routes.set(addresses, nowMs)
  }

  /** Rejoins through a peer that no longer recognizes this node as a member. */
  rejoin(address: string, nowMs: number): void {
    const lastMs = this.#rejoinMs.get(address) ?? Number.NEGATIVE_INFINITY
    if (nowMs - lastMs < REJOIN_PAUSE_MS || this.#rejoinMs.size >= MAX_SEEDS)
      return this.#removeOldRejoins(nowMs)
    this.#rejoinMs.set(address, nowMs)
    // The peer may also be a route. Without a seed address, its response cannot be mistaken for one to a route retry.
    this.#send(address, '')
  }

  receiveAccepted(message: JoinAccepted, nowMs: number): void {
    const { membership, executor, outbox } = this.#deps
    const wasPending = this.#seeds.delete(message.seedAddress)
    this.#routes.recordAccepted(message.seedAddress, message.row.address)
    for (const row of [message.row, ...message.members]) executor.perform(membership.applyClaim(row, nowMs))
    if (!wasPending) return
    // Stop contacting the seeds that belong to the mesh that this node has just joined.
    for (const address of this.#seeds.keys())
      if (membership.table.byAddress(address)) this.#seeds.delete(address)
    outbox.event({ kind: 'join-accepted', address: message.seedAddress, by: message.row.name })
  }

  receiveRejected(
    from: string,
    { code, knownGeneration, detail, seedAddress }: JoinRejected,
    nowMs: number,
  ): void {
    if (code === 'unknown_member') return this.rejoin(from, nowMs)
    if (code === 'generation_behind' && this.#isOutdated(seedAddress, knownGeneration)) return
    const wasPending = this.#seeds.delete(seedAddress)
    if (!wasPending && this.#routes.has(seedAddress))
      return this.#routes.reportRejected(seedAddress, code, detail)
    const { executor, membership, outbox } = this.#deps
    // Another node has taken over this node's name, so this node is no longer a member.
    if (code === 'name_taken' && !wasPending && knownGeneration > membership.table.self.row.generation)
      return executor.reportDisplaced({ generation: knownGeneration, address: '' })
    outbox.event({ kind: 'join-rejected', address: seedAddress || from, code, knownGeneration, detail })
  }

  /**
   * Returns true if the rejection may be outdated, meaning that it responds to a join from before this node's restart.
   */
  #isOutdated(address: string, knownGeneration: number): boolean {
    const seed = this.#seeds.get(address)
    const self = this.#deps.membership.table.self.row.generation
    if (knownGeneration > self) return false
    // The seed knows only an older generation of this node, so the rejection does not apply to the current generation.
    if (knownGeneration < self) return true
    if (!seed) return true
    // Trust the rejection only if a new attempt is also rejected. A single rejection could be a delayed or duplicated
    // frame.
    const isRepeated = seed.attempts > (seed.attemptsAtRejection ?? seed.attempts)
    seed.attemptsAtRejection ??= seed.attempts
    return !isRepeated
  }

  // --- incoming joins

  receiveJoin(from: string, join: Join, nowMs: number): void {
    const { config, membership } = this.#deps
    if (join.cluster !== config.cluster) {
      return this.#reject(
        from,
        join.seedAddress,
        'other_cluster',
        `the seed belongs to cluster "${config.cluster}", not "${join.cluster}"`,
      )
    }
    const theirs = { oldest: join.oldestVersion, newest: join.newestVersion }
    if (commonVersion(theirs, SUPPORTED_VERSIONS) === undefined) {
      return this.#reject(
        from,
        join.seedAddress,
        'no_common_version',
        `the seed supports protocol versions ${OLDEST_VERSION} to ${NEWEST_VERSION}, but the joining node supports ${theirs.oldest} to ${theirs.newest}`,
      )
    }
    // Ignore a join from a node that has already left.
    if (!isLive(join.row.status)) return
    const waitMs = membership.ackTimeoutMs(join.row.name)
    const verdict = this.#names.evaluateJoin(membership.table, join.row, nowMs, waitMs)
    if (verdict.kind === 'probe-holder') this.#contested.set(join.row.name, join.seedAddress)
    this.#decide(join.row, from, join.seedAddress, verdict, nowMs)
  }

  /** Records that a member is alive, and rejects any pending join that claims its name. */
  confirmHolder(name: string, nowMs: number): void {
    const decided = this.#names.confirmHolder(this.#deps.membership.table, name)
    if (decided) this.#decideWaiting(decided, nowMs)
  }

  wake(nowMs: number): void {
    this.#sendDueJoins(nowMs)
    for (const address of this.#routes.takeDue(nowMs)) this.#send(address)
    for (const decided of this.#names.takeExpired(this.#deps.membership.table, nowMs))
      this.#decideWaiting(decided, nowMs)
  }

  nextWakeMs(): number {
    let next = Math.min(this.#names.nextMs, this.#routes.nextMs)
    for (const { nextMs } of this.#seeds.values()) next = Math.min(next, nextMs)
    return next
  }

  shift(byMs: number): void {
    this.#names.shift(byMs)
  }

  #sendDueJoins(nowMs: number): void {
    for (const seed of this.#seeds.values()) {
      if (seed.nextMs > nowMs) continue
      seed.attempts += 1
      seed.nextMs = nowMs + seed.pauseMs
      seed.pauseMs = Math.min(2 * seed.pauseMs, this.#deps.config.maxJoinPauseMs)
      this.#send(seed.address)
    }
  }

  #send(address: string, seedAddress = address): void {
    const { config, membership, outbox } = this.#deps
    if (membership.table.self.row.status === 'left') return
    outbox.send(address, {
      type: 'join',
      cluster: config.cluster,
      row: membership.table.self.row,
      oldestVersion: OLDEST_VERSION,
      newestVersion: NEWEST_VERSION,
      seedAddress,
    })
  }

  #removeOldRejoins(nowMs: number): void {
    for (const [address, atMs] of this.#rejoinMs)
      if (nowMs - atMs >= REJOIN_PAUSE_MS) this.#rejoinMs.delete(address)
  }

  #decideWaiting({ row, verdict }: DecidedJoin, nowMs: number): void {
    const seedAddress = this.#contested.get(row.name) ?? ''
    this.#contested.delete(row.name)
    this.#decide(row, row.address, seedAddress, verdict, nowMs)
  }

  #decide(row: MemberRow, to: string, seedAddress: string, verdict: JoinVerdict, nowMs: number): void {
    const { membership, executor } = this.#deps
    // Do not respond while this node is leaving. The joining node will retry until another seed accepts it.
    if (membership.table.self.row.status === 'left') return
    switch (verdict.kind) {
      case 'wait':
        return
      case 'probe-holder':
        return executor.perform(membership.ping(verdict.holder.name, nowMs))
      case 'reject':
        return this.#reject(
          to,
          seedAddress,
          verdict.code,
          describeRejection(verdict.code, row),
          verdict.knownGeneration,
        )
      case 'accept':
        return this.#accept(row, to, seedAddress, nowMs)
    }
  }

  #accept(row: MemberRow, to: string, seedAddress: string, nowMs: number): void {
    const { config, membership, executor, rumors, outbox } = this.#deps
    executor.perform(membership.applyClaim(row, nowMs))
    const known = membership.table.get(row.name)?.row
    if (!known) return this.#reject(to, seedAddress, 'bad_address', 'the mesh has reached its member limit')
    if (known.status === 'alive') rumors.addMember(known)
    let remainingBytes = config.frameBytes - HEADER_BYTES - FIXED_BYTES
    const members: MemberRow[] = []
    // Put the new member's own row first, because the member may need to refute the status in that row.
    for (const member of [known, ...[...membership.table.members()].map((other) => other.row)]) {
      if (member !== known && (!isLive(member.status) || member.name === row.name)) continue
      remainingBytes -= memberRowSize(member)
      if (remainingBytes < 0) break
      members.push(member)
    }
    outbox.send(to, {
      type: 'join-accepted',
      row: membership.table.self.row,
      version: SENT_VERSION,
      seedAddress,
      members,
    })
  }

  #reject(
    to: string,
    seedAddress: string,
    code: JoinRejected['code'],
    detail: string,
    knownGeneration = 0,
  ): void {
    this.#deps.outbox.send(to, { type: 'join-rejected', code, knownGeneration, detail, seedAddress })
  }
}

function describeRejection(code: JoinRejected['code'], row: MemberRow): string {
  return code === 'name_taken'
    ? `the name "${row.name}" is already used by a live member; choose a different name`
    : `the mesh already knows a higher generation of "${row.name}"`
}

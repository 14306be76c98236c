import { integerBelow, type RandomStream } from '#src/base/rng.ts'
import { deliverTo } from './replicas.ts'

/** Each site has one Cassandra data center with three replicas of every row. */
export const DATA_CENTERS = ['dc1', 'dc2', 'dc3'] as const
export type DataCenter = (typeof DATA_CENTERS)[number]

export const REPLICAS: Readonly<Record<DataCenter, readonly number[]>> = {
  dc1: [0, 1, 2],
  dc2: [3, 4, 5],
  dc3: [6, 7, 8],
}
export const ALL_REPLICAS: readonly number[] = DATA_CENTERS.flatMap((dc) => REPLICAS[dc])

export const REQUIRED_REPLICAS = { ONE: 1, LOCAL_QUORUM: 2, QUORUM: 5 } as const
export type Consistency = keyof typeof REQUIRED_REPLICAS

/** The maximum replication delay to a replica that did not acknowledge the write. */
export interface Lag {
  readonly localMs: number
  /** The additional replication delay for a replica in another site. */
  readonly remoteMs: number
}

/**
 * A write that has not reached all replicas yet. The coordinator sends it to the remaining replicas directly or as
 * hints.
 */
interface Replication {
  readonly coordinator: DataCenter
  /** The write's mutations share this array, so changing it affects the results of reads. */
  readonly visibleAtMs: number[]
  /** Cassandra discards a hint after the table's `gc_grace_seconds`. */
  readonly hintsExpireAtMs: number
}

/** Tracks which sites can reach each other, and delays replication between disconnected sites. */
export class Sites {
  readonly #cutOff = new Set<DataCenter>()
  #lost: DataCenter | undefined
  readonly #replications: Replication[] = []

  get survivingReplicas(): readonly number[] {
    return DATA_CENTERS.flatMap((dc) => (dc === this.#lost ? [] : REPLICAS[dc]))
  }

  isIsolated(dc: DataCenter): boolean {
    return dc === this.#lost || this.#cutOff.has(dc)
  }

  areConnected(one: DataCenter, other: DataCenter): boolean {
    return one === other || !(this.isIsolated(one) || this.isIsolated(other))
  }

  hasQuorum(dc: DataCenter): boolean {
    return this.#reachableReplicas(dc).length >= REQUIRED_REPLICAS.QUORUM
  }

  /** Picks the replicas that respond to a coordinator in `dc`. Returns undefined if too few are reachable. */
  pickReplicas(random: RandomStream, consistency: Consistency, dc: DataCenter): number[] | undefined {
    const replicas = [...(consistency === 'QUORUM' ? this.#reachableReplicas(dc) : REPLICAS[dc])]
    const count = REQUIRED_REPLICAS[consistency]
    if (replicas.length < count) return undefined
    while (replicas.length > count) replicas.splice(integerBelow(random, replicas.length), 1)
    return replicas
  }

  /**
   * Starts replicating a write. Returns `visibleAtMs`. That array is updated in place when a site is later disconnected
   * or reconnected.
   */
  replicate(coordinator: DataCenter, visibleAtMs: number[], hintsExpireAtMs = Infinity): number[] {
    const replication = { coordinator, visibleAtMs, hintsExpireAtMs }
    this.#replications.push(replication)
    this.#holdBack(replication, -Infinity)
    return visibleAtMs
  }

  cutOff(dc: DataCenter, nowMs: number): void {
    this.#cutOff.add(dc)
    for (const replication of this.#replications) this.#holdBack(replication, nowMs)
  }

  /** Reconnects a site. The coordinators replay their hints in any order, and each hint is delayed by `delayMs()`. */
  reconnect(dc: DataCenter, nowMs: number, delayMs: () => number): void {
    this.#cutOff.delete(dc)
    for (const { coordinator, visibleAtMs, hintsExpireAtMs } of this.#replications) {
      if (hintsExpireAtMs <= nowMs) continue
      for (const replica of this.#reachableReplicas(coordinator)) {
        if (visibleAtMs[replica] === Infinity) visibleAtMs[replica] = nowMs + delayMs()
      }
    }
  }

  /** Destroys a site, along with the writes that it has not yet replicated to other sites. */
  lose(dc: DataCenter, nowMs: number): void {
    this.#lost = dc
    this.cutOff(dc, nowMs)
  }

  /**
   * Simulates `nodetool repair` after a site is lost. The surviving replicas exchange the writes that the lost site
   * coordinated.
   */
  repair(nowMs: number): void {
    const survivors = this.survivingReplicas
    for (const { coordinator, visibleAtMs } of this.#replications) {
      if (coordinator !== this.#lost) continue
      const hasSurvived = survivors.some((replica) => visibleAtMs[replica] !== Infinity)
      if (hasSurvived) deliverTo(visibleAtMs, survivors, nowMs)
    }
  }

  #reachableReplicas(from: DataCenter): readonly number[] {
    if (this.#cutOff.size === 0 && this.#lost === undefined) return ALL_REPLICAS
    return DATA_CENTERS.flatMap((dc) => (this.areConnected(from, dc) ? REPLICAS[dc] : []))
  }

  /**
   * Suspends replication to the replicas that the coordinator cannot reach. Deliveries up to `afterMs` are unaffected.
   */
  #holdBack({ coordinator, visibleAtMs }: Replication, afterMs: number): void {
    for (const dc of DATA_CENTERS) {
      if (this.areConnected(coordinator, dc)) continue
      for (const replica of REPLICAS[dc]) {
        if ((visibleAtMs[replica] ?? Infinity) > afterMs) visibleAtMs[replica] = Infinity
      }
    }
  }
}

/**
 * Returns when each replica receives a write. The `acknowledging` replicas receive it at `atMs`. As in Cassandra,
 * the coordinator sends one message to each other site, so a whole site can lag.
 */
export function deliveryTimes(
  random: RandomStream,
  acknowledging: readonly number[],
  coordinator: DataCenter,
  atMs: number,
  lag: Lag,
): number[] {
  const times: number[] = []
  for (const dc of DATA_CENTERS) {
    const arrivalMs = dc === coordinator ? atMs : atMs + random.next() ** 2 * lag.remoteMs
    for (const replica of REPLICAS[dc]) {
      times.push(acknowledging.includes(replica) ? atMs : arrivalMs + random.next() ** 3 * lag.localMs)
    }
  }
  return times
}

/**
 * Like `deliveryTimes`, but for a failed write. At most one replica receives the write immediately. The other replicas
 * receive it later through hinted handoff.
 */
export function hintedDeliveryTimes(random: RandomStream, atMs: number, latestMs: number): number[] {
  const first = integerBelow(random, ALL_REPLICAS.length + 1)
  return ALL_REPLICAS.map((replica) => (replica === first ? atMs : atMs + random.next() * latestMs))
}

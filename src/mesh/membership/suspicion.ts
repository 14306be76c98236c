import { BoundedMap } from '../../base/bounded-map.ts'
import type { MemberRow } from '../wire/messages.ts'
import { earliestDeadlineMs, type MembershipTiming, type SuspicionTimeouts } from './timing.ts'

/** The maximum number of confirmations that are tracked per suspicion. */
const MAX_CONFIRMERS = 16

interface Suspicion {
  /** True if this node raised the suspicion itself. */
  readonly local: boolean
  /** True if another node already declared the member dead, which shortens the timeout. */
  readonly short: boolean
  readonly timeouts: SuspicionTimeouts
  readonly confirmers: Set<string>
  startMs: number
  deadlineMs: number
  /** The time of this node's first ping to the member since the member became suspect. */
  firstPingMs: number | undefined
}

/**
 * Tracks suspected members and their deadlines. A suspicion starts with the maximum timeout, and each confirmation from
 * another member shortens the timeout (Lifeguard, section IV-B). Confirmations alone are not enough to declare a member
 * dead. This node must also have pinged the member without getting an ack.
 */
export class Suspicions {
  readonly #suspicions = new Map<string, Suspicion>()
  /**
   * Every packet reads the earliest deadline, and a partition can leave thousands of suspects. Each change clears it.
   */
  #nextMs: number | undefined

  get nextMs(): number {
    return (this.#nextMs ??= earliestDeadlineMs(this.#suspicions.values()))
  }

  has(name: string): boolean {
    return this.#suspicions.has(name)
  }

  isLocal(name: string): boolean {
    return this.#suspicions.get(name)?.local === true
  }

  /**
   * Called when another node reports that a suspect is dead. Returns true if this node must not accept the report yet.
   * The report may be stale, because old suspicions and death reports arrive together when a partition heals.
   *
   * A deferred report normally moves the suspicion's deadline to the timeout of this node's first ping to the suspect.
   * If the suspicion already has the short timeout, the deadline is unchanged.
   */
  deferDeath(claim: MemberRow, known: MemberRow | undefined, pingTimeoutMs: number, nowMs: number): boolean {
    const suspicion = this.#suspicions.get(claim.name)
    if (claim.status !== 'dead' || !suspicion || known?.generation !== claim.generation) return false
    if (claim.incarnation < known.incarnation || suspicion.local) return false
    if (suspicion.short && claim.incarnation === known.incarnation) return true
    const pingDeadlineMs = (suspicion.firstPingMs ?? nowMs) + pingTimeoutMs
    if (pingDeadlineMs <= nowMs) return false
    suspicion.deadlineMs = pingDeadlineMs
    this.#nextMs = undefined
    return true
  }

  names(): string[] {
    return [...this.#suspicions.keys()]
  }

  start(name: string, timeouts: SuspicionTimeouts, local: boolean, nowMs: number, short = false): void {
    this.#nextMs = undefined
    this.#suspicions.set(name, {
      local,
      short,
      timeouts,
      confirmers: new Set(),
      startMs: nowMs,
      deadlineMs: nowMs + suspicionMs(timeouts, 0),
      firstPingMs: undefined,
    })
  }

  /** Records a confirmation from another member. Returns false if it was not counted. */
  confirm(name: string, by: string): boolean {
    const suspicion = this.#suspicions.get(name)
    if (!suspicion || suspicion.confirmers.has(by) || suspicion.confirmers.size >= MAX_CONFIRMERS)
      return false
    suspicion.confirmers.add(by)
    const deadline = suspicion.startMs + suspicionMs(suspicion.timeouts, suspicion.confirmers.size)
    suspicion.deadlineMs = Math.min(deadline, suspicion.deadlineMs)
    this.#nextMs = undefined
    return true
  }

  recordPing(name: string, nowMs: number): void {
    const suspicion = this.#suspicions.get(name)
    if (suspicion) suspicion.firstPingMs ??= nowMs
  }

  /**
   * Removes and returns the next expired suspicion. A suspicion is extended instead if this node's first ping to the
   * suspect has not yet timed out.
   */
  takeExpired(
    nowMs: number,
    pingTimeoutMs: (name: string) => number,
  ): { readonly name: string; readonly local: boolean } | undefined {
    for (const [name, suspicion] of this.#suspicions) {
      if (suspicion.deadlineMs > nowMs) continue
      this.#nextMs = undefined
      const pingDeadlineMs = (suspicion.firstPingMs ?? nowMs) + pingTimeoutMs(name)
      if (pingDeadlineMs <= nowMs) {
        this.#suspicions.delete(name)
        return { name, local: suspicion.local }
      }
      suspicion.deadlineMs = pingDeadlineMs
    }
    return undefined
  }

  end(name: string): void {
    if (this.#suspicions.delete(name)) this.#nextMs = undefined
  }

  shift(byMs: number): void {
    this.#nextMs = undefined
    for (const suspicion of this.#suspicions.values()) {
      suspicion.startMs += byMs
      suspicion.deadlineMs += byMs
      if (suspicion.firstPingMs !== undefined) suspicion.firstPingMs += byMs
    }
  }
}

export function suspicionMs({ minMs, maxMs, confirmations }: SuspicionTimeouts, confirmed: number): number {
  if (confirmed >= confirmations) return minMs
  const decay = Math.log(confirmed + 1) / Math.log(confirmations + 1)
  return maxMs - decay * (maxMs - minMs)
}

/** The suspicion timeout of a flapping member doubles at most this many times. */
const MAX_DOUBLINGS = 5
/** The maximum number of tracked members. At the limit, the oldest record is evicted. */
const MAX_RECORDS = 1024

interface FlapRecord {
  readonly recoveriesMs: number[]
  flapping: boolean
}

/** Lengthens the suspicion timeout for members that repeatedly become suspect and then recover. */
export class FlapDamping {
  readonly #timing: Pick<MembershipTiming, 'flapLimit' | 'flapWindowMs'>
  readonly #records = new BoundedMap<string, FlapRecord>(MAX_RECORDS)

  constructor(timing: Pick<MembershipTiming, 'flapLimit' | 'flapWindowMs'>) {
    this.#timing = timing
  }

  /** Records that a suspect recovered. Returns true if the member has just started flapping. */
  recordRecovery(name: string, nowMs: number): boolean {
    const record = this.#records.get(name) ?? this.#addRecord(name)
    record.recoveriesMs.push(nowMs)
    this.#dropOld(record, nowMs)
    if (record.recoveriesMs.length > this.#timing.flapLimit + MAX_DOUBLINGS) record.recoveriesMs.shift()
    const begins = !record.flapping && record.recoveriesMs.length > this.#timing.flapLimit
    if (begins) record.flapping = true
    return begins
  }

  /** Returns the multiplier for this member's suspicion timeout. */
  factor(name: string, nowMs: number): number {
    const record = this.#records.get(name)
    if (!record) return 1
    this.#dropOld(record, nowMs)
    return 2 ** Math.min(MAX_DOUBLINGS, Math.max(0, record.recoveriesMs.length - this.#timing.flapLimit))
  }

  forget(name: string): void {
    this.#records.delete(name)
  }

  #dropOld(record: FlapRecord, nowMs: number): void {
    while ((record.recoveriesMs[0] ?? Infinity) <= nowMs - this.#timing.flapWindowMs)
      record.recoveriesMs.shift()
    if (record.recoveriesMs.length <= this.#timing.flapLimit) record.flapping = false
  }

  #addRecord(name: string): FlapRecord {
    const record: FlapRecord = { recoveriesMs: [], flapping: false }
    this.#records.set(name, record)
    return record
  }
}

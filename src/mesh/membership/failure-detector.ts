/** Estimates which peers may have failed. `Membership` decides what follows from it, in the same way for every detector. */
export interface FailureDetector {
  /** Any frame of the peer counts. */
  recordHeartbeat(peer: string, nowMs: number): void
  /** The peer has answered neither a direct nor an indirect probe. */
  recordMiss(peer: string, nowMs: number): void
  /** The level of suspicion from 0 up. It never decreases without a heartbeat. */
  level(peer: string, nowMs: number): number
  isSuspicious(peer: string, nowMs: number): boolean
  /** true if certainly no peer is suspicious, so that the caller need not check each. */
  readonly hasNoSuspects: boolean
  /** This process was paused for so long. The time does not count against peers. */
  shift(byMs: number): void
  forget(peer: string): void
}

/** SWIM: a peer is suspicious after one missed probe, until the next heartbeat. */
export class SwimDetector implements FailureDetector {
  readonly #missed = new Map<string, number>()
  readonly #measured: FailureDetector | undefined

  /** @param measured receives the same reports. Programs read its levels, but it decides nothing. */
  constructor(measured?: FailureDetector) {
    this.#measured = measured
  }

  recordHeartbeat(peer: string, nowMs: number): void {
    this.#missed.delete(peer)
    this.#measured?.recordHeartbeat(peer, nowMs)
  }

  recordMiss(peer: string, nowMs: number): void {
    this.#missed.set(peer, this.level(peer) + 1)
    this.#measured?.recordMiss(peer, nowMs)
  }

  /** Probes missed since the last heartbeat. */
  level(peer: string): number {
    return this.#missed.get(peer) ?? 0
  }

  isSuspicious(peer: string): boolean {
    return this.#missed.has(peer)
  }

  get hasNoSuspects(): boolean {
    return this.#missed.size === 0
  }

  /** Misses are counted, not timed. */
  shift(byMs: number): void {
    this.#measured?.shift(byMs)
  }

  forget(peer: string): void {
    this.#missed.delete(peer)
    this.#measured?.forget(peer)
  }
}

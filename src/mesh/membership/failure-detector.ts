/** Estimates which peers may have failed. `Membership` decides how to act on the estimate. */
export interface FailureDetector {
  /** Any frame from the peer counts as a heartbeat. */
  recordHeartbeat(peer: string, nowMs: number): void
  /** Records that the peer missed both a direct and an indirect probe. */
  recordMiss(peer: string, nowMs: number): void
  isSuspicious(peer: string, nowMs: number): boolean
  /** True if the detector currently suspects no peer. The caller can then skip checking the peers one by one. */
  readonly hasNoSuspects: boolean
  /** Compensates for a pause of this process, so that the pause does not count against peers. */
  shift(byMs: number): void
  forget(peer: string): void
}

/** The SWIM failure detector. It suspects a peer from the first missed probe until the next heartbeat. */
export class SwimDetector implements FailureDetector {
  readonly #missed = new Set<string>()
  readonly #measured: FailureDetector | undefined

  /** @param measured A second detector that receives the same input. It is used only for monitoring. */
  constructor(measured?: FailureDetector) {
    this.#measured = measured
  }

  recordHeartbeat(peer: string, nowMs: number): void {
    this.#missed.delete(peer)
    this.#measured?.recordHeartbeat(peer, nowMs)
  }

  recordMiss(peer: string, nowMs: number): void {
    this.#missed.add(peer)
    this.#measured?.recordMiss(peer, nowMs)
  }

  isSuspicious(peer: string): boolean {
    return this.#missed.has(peer)
  }

  get hasNoSuspects(): boolean {
    return this.#missed.size === 0
  }

  /** Only the monitoring detector needs the adjustment, because the SWIM detector stores no timestamps. */
  shift(byMs: number): void {
    this.#measured?.shift(byMs)
  }

  forget(peer: string): void {
    this.#missed.delete(peer)
    this.#measured?.forget(peer)
  }
}

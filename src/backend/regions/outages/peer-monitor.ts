import { runGuarded, type Runtime } from '../../../base/runtime-port.ts'
import type { ServerDiscovery } from '../discovery/server-discovery.ts'
import type { Outage } from './outages.ts'

/** One missed renewal is normal, because the servers' timers drift. */
const GONE_AFTER_RENEWALS = 2
/** About an hour. A match that nobody follows can be read long after its servers have failed. */
const FORGET_AFTER_RENEWALS = 1_800
const PING_INTERVAL_MS = 1_000

export interface PeerMonitorDeps {
  readonly discovery: Pick<ServerDiscovery, 'runId' | 'peerName' | 'send'>
  readonly runtime: Runtime
}

interface Peer {
  /** The time in the peer's lease, on the peer's clock. */
  renewedAt: number
  /** The same time on this server's clock. */
  aliveAtMs: number
  /** How often this server has renewed its own lease since then. */
  missedRenewals: number
  /** When the peer stopped responding to pings. */
  silentSinceMs?: number | undefined
  nextPingAtMs: number
  endedFailure?: Outage
}

/**
 * Detects the failures of other servers. A failure counts from the peer's last lease renewal, whether the peer has crashed,
 * frozen, shut down or lost the store. Leases take up to 6 s to show that, so an unanswered ping also counts, until a
 * later renewal disproves it.
 */
export class PeerMonitor {
  readonly #deps: PeerMonitorDeps
  readonly #peers = new Map<string, Peer>()
  #readAtMs = -Infinity

  constructor(deps: PeerMonitorDeps) {
    this.#deps = deps
  }

  /** Returns the run's latest failure. Its end is Infinity while it lasts. */
  failure(runId: string): Outage | undefined {
    const peer = this.#peers.get(runId)
    if (!peer) return undefined

    const { aliveAtMs, silentSinceMs = -Infinity, endedFailure } = peer
    const isFailing = this.isGone(runId) || silentSinceMs >= aliveAtMs
    return isFailing ? { startMs: aliveAtMs, endMs: Infinity } : endedFailure
  }

  /** Returns true if the run can no longer record the presence of its players. */
  isGone(runId: string): boolean {
    const { discovery } = this.#deps
    const peer = this.#peers.get(runId)
    if (peer) return peer.missedRenewals >= GONE_AFTER_RENEWALS
    return runId !== discovery.runId && discovery.peerName(runId) === undefined
  }

  /** Pings the run. All callers share one ping per second. */
  check(runId: string): void {
    const { runtime } = this.#deps
    const peer = this.#peers.get(runId)
    if (!peer || this.isGone(runId) || runtime.monotonicNowMs() < peer.nextPingAtMs) return

    peer.nextPingAtMs = runtime.monotonicNowMs() + PING_INTERVAL_MS
    runGuarded(runtime, () => this.#ping(runId, peer))
  }

  /** Handles the times in all leases, by run ID. Call it once per renewal of this server's lease, so that a slow store fails no peer. */
  recordRenewals(renewals: ReadonlyMap<string, number>): void {
    const { discovery, runtime } = this.#deps
    const nowMs = runtime.wallNowMs()

    for (const peer of this.#peers.values()) peer.missedRenewals += 1
    for (const [runId, renewedAt] of renewals)
      if (runId !== discovery.runId) this.#recordRenewal(runId, renewedAt, nowMs)
    this.#readAtMs = nowMs

    for (const [runId, { missedRenewals, silentSinceMs }] of this.#peers) {
      if (missedRenewals >= FORGET_AFTER_RENEWALS) this.#peers.delete(runId)
      else if (missedRenewals > 0 || silentSinceMs !== undefined) this.check(runId)
    }
  }

  #recordRenewal(runId: string, renewedAt: number, nowMs: number): void {
    const peer = this.#peers.get(runId)
    if (peer?.renewedAt === renewedAt) return

    // Whatever the peer's clock says, the renewal arrived between the last two reads.
    const aliveAtMs = Math.min(Math.max(renewedAt, this.#readAtMs), nowMs)
    if (peer && peer.missedRenewals > GONE_AFTER_RENEWALS)
      peer.endedFailure = { startMs: peer.aliveAtMs, endMs: nowMs }

    const renewal = { renewedAt, aliveAtMs, missedRenewals: 0 }
    if (peer) Object.assign(peer, renewal)
    else this.#peers.set(runId, { ...renewal, nextPingAtMs: 0 })
  }

  async #ping(runId: string, peer: Peer): Promise<void> {
    const { discovery, runtime } = this.#deps
    const name = discovery.peerName(runId)
    const hasResponded = name !== undefined && (await discovery.send(name, 'ping', ''))

    if (hasResponded) peer.silentSinceMs = undefined
    else peer.silentSinceMs ??= runtime.wallNowMs()
  }
}

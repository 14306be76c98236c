import type { ServerLease } from '#src/backend/regions/discovery/server-registry.ts'
import { PeerLeases } from '#src/backend/regions/health/peer-leases.ts'
import { PeerMonitor, type PeerMonitorDeps } from '#src/backend/regions/outages/peer-monitor.ts'
import { regionServer } from './region-server.ts'

/** The part of a lease that a test of failure detection chooses. */
interface Renewal extends Pick<ServerLease, 'renewedAt' | 'isShedding'> {
  readonly runId: string
}

/** Returns a `PeerMonitor`, and a function that stands in for one read of the other servers' leases. */
export function monitorPeers(deps: Omit<PeerMonitorDeps, 'peerLeases'>) {
  const peerLeases = new PeerLeases(deps.runtime)
  const peerMonitor = new PeerMonitor({ ...deps, peerLeases })

  function readLeases(renewals: readonly Renewal[]): void {
    peerLeases.record(renewals.map(toLease))
    peerMonitor.update()
  }
  return { peerMonitor, readLeases }
}

export function toLease({ runId, ...fields }: Renewal): ServerLease {
  const descriptor = { ...regionServer('eu'), role: 'regional', runId } as const
  return { name: runId, meshAddress: runId, descriptor, ...fields }
}

import { Evacuation } from '../regions/failover/evacuation.ts'
import { ActiveCount } from '../sessions/active-count.ts'
import { ExpirySweep } from '../sessions/expiry-sweep.ts'
import { RetentionSweep } from '../sessions/retention-sweep.ts'
import { notifyOfChanges } from '../sessions/session-events.ts'
import { SessionService } from '../sessions/session-service.ts'
import type { ClusterFeature } from './cluster.ts'
import type { ServerEvents } from './events.ts'
import type { LimitedDeps } from './limited-stores.ts'

export type SessionsFeature = ReturnType<typeof composeSessions>

/** Builds the session service, and the background work that counts, expires, deletes and relocates sessions. */
export function composeSessions(
  deps: LimitedDeps,
  events: ServerEvents,
  { regionHealth, expiryPause }: ClusterFeature,
) {
  const { config, store, runtime, log } = deps
  const {
    region,
    sessionSettings: { ttlMs },
    retentionMs,
    failoverAfterMs,
    relocationsPerSecond,
  } = config
  const sessionEvents = notifyOfChanges(deps.metrics, (type, session) => {
    events.emit('localSessionChange', type, session)
    if (type === 'relocated' && session.lastRelocation)
      events.emit('sessionsRelocated', session.lastRelocation.from, session.lastRelocation.to, 1)
    deps.emitSessionEvent?.(type, session)
  })
  store.setPolicy({
    expiryNowMs: (nowMs) => (expiryPause.isActive ? 0 : nowMs),
    // A server repairs the rows at its own site, so every region's leader scans the store.
    shouldRepair: () => regionHealth.isLeaderOf(region),
  })
  const isSweeper = (swept: string) => !expiryPause.isActive && regionHealth.isLeaderOf(swept)
  const isRetentionSweeper = () => regionHealth.isRetentionSweeper()
  const published = () => regionHealth.publishedCount(region)
  const activeCount = new ActiveCount({ store, runtime, region, published })
  events.on('sessionsRelocated', (_from, to, count) => {
    if (to === region) activeCount.recordAdded(count)
  })
  return {
    service: new SessionService(store, runtime, region, sessionEvents, regionHealth, deps.guardStart),
    sessionEvents,
    activeCount,
    jobs: [
      activeCount,
      ...(ttlMs > 0 ? [new ExpirySweep({ store, ttlMs, isAssigned: isSweeper, runtime, log })] : []),
      ...(retentionMs > 0 ? [new RetentionSweep(store, retentionMs, isRetentionSweeper, runtime, log)] : []),
      new Evacuation({
        store,
        regions: regionHealth,
        failoverAfterMs,
        relocationsPerSecond,
        storeLimit: deps.storeLimit,
        events: sessionEvents,
        runtime,
        log,
      }),
    ],
  }
}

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

/** Builds the session service, and the background work that counts, expires, deletes and moves sessions. */
export function composeSessions(deps: LimitedDeps, events: ServerEvents, { regionHealth }: ClusterFeature) {
  const { config, store, runtime, log } = deps
  const { region, rules, retentionMs, failoverAfterMs, movesPerSecond } = config
  const sessionEvents = notifyOfChanges(deps.metrics, (type, session) => {
    events.emit('localSessionChange', type, session)
    if (type === 'moved' && session.lastMove)
      events.sessionsMoved(session.lastMove.from, session.lastMove.to, 1)
    deps.emitSessionEvent?.(type, session)
  })
  const activeCount = new ActiveCount(store, runtime, region)
  events.on('sessionsMoved', (_from, to, count) => {
    if (to === region) activeCount.recordAdded(count)
  })
  return {
    service: new SessionService(store, runtime, region, sessionEvents, regionHealth, deps.guardStart),
    sessionEvents,
    activeCount,
    jobs: [
      activeCount,
      ...(rules.ttlMs > 0 ? [new ExpirySweep(store, runtime, region, rules, log)] : []),
      ...(retentionMs > 0 ? [new RetentionSweep(store, retentionMs, runtime, log)] : []),
      new Evacuation({
        store,
        regions: regionHealth,
        failoverAfterMs,
        movesPerSecond,
        storeLimit: deps.storeLimit,
        events: sessionEvents,
        runtime,
        log,
      }),
    ],
  }
}

import { ClusterFailures } from '../console/cluster-failures.ts'
import { ClusterObserver } from '../console/cluster-observer.ts'
import { ClusterStats } from '../console/cluster-stats.ts'
import { ConsoleFeeds } from '../console/console-feeds.ts'
import { SessionAudit } from '../console/session-audit.ts'
import { SessionSample } from '../console/session-sample.ts'
import { StoreMonitor } from '../console/store-monitor.ts'
import { TrafficRecorder } from '../console/traffic-recorder.ts'
import type { LiveFeeds } from '../live/live-feeds.ts'
import type { AuthFeature } from './auth.ts'
import type { ClusterFeature } from './cluster.ts'
import type { ServerEvents } from './events.ts'
import type { LimitedDeps } from './limited-stores.ts'
import type { MatchmakingFeature } from './matchmaking.ts'
import type { SessionsFeature } from './sessions.ts'

export type ConsoleFeature = ReturnType<typeof composeConsole>

/** Builds the console's WebSockets, and the statistics and events that they stream. */
export function composeConsole(
  {
    config,
    version,
    store,
    storeInfo,
    load,
    auditStore,
    client,
    matchmaking,
    demo,
    isLocked,
    reportDiscard,
    runtime,
    log,
  }: LimitedDeps,
  events: ServerEvents,
  { identify }: AuthFeature,
  { servers, discovery, regionHealth }: ClusterFeature,
  { activeCount }: SessionsFeature,
  { matches: { localMatches, recentFailures } }: MatchmakingFeature,
  liveFeeds: LiveFeeds,
) {
  const traffic = new TrafficRecorder(runtime)
  const sample = new SessionSample(runtime)
  const audit = auditStore && new SessionAudit({ store: auditStore, runtime, log })
  const observer = new ClusterObserver({ servers, mesh: discovery, client, regionHealth, store, runtime })
  const stats =
    storeInfo &&
    new ClusterStats({
      region: config.region,
      mesh: discovery,
      servers: () => observer.servers(),
      traffic,
      sample,
      audit,
      store: new StoreMonitor(store, storeInfo, load, runtime),
      activeSessions: () => activeCount.current.activeSessions,
      connectedPlayers: () => liveFeeds.connectedPlayers,
      matchStats: (isWatched) => ({
        matchesInPlay: isWatched ? localMatches.countInPlay() : undefined,
        hasRulesFailures: recentFailures.list().length > 0,
      }),
      reportDiscard,
      runtime,
    })
  const queues = [...matchmaking.queues.keys()]
  const login = identify && (config.allowsGuests ? 'guests' : 'tokens')
  const feeds = new ConsoleFeeds({
    stats,
    identity: { role: config.role, region: config.region, version, queues, login },
    observer,
    isDiscovering: () => discovery.isDiscovering,
    queryViews: () => discovery.queryViews(),
    isLocked,
    ...(identify && { identify }),
    ...(demo && { demo }),
    runtime,
  })
  events.on('localSessionChange', (type, session) => {
    sample.record(session)
    if (type === 'started') traffic.sessionCreated()
  })
  events.on('requestFinished', (route, status, seconds) => traffic.requestFinished(route, status, seconds))
  events.on('sessionsRelocated', (from, to, count) => {
    feeds.log.relocated(from, to, count)
    stats?.sessionsRelocated(from, to, count)
    observer.sessionsRelocated(from, count)
  })
  return {
    feeds,
    failures: new ClusterFailures({ own: recentFailures, mesh: discovery, reportDiscard }),
    stats,
    start(): void {
      feeds.start()
      stats?.start(() => feeds.isWatched)
    },
    async stop(): Promise<void> {
      await Promise.all([stats?.stop(), audit?.stop(), feeds.stop()])
    },
  }
}

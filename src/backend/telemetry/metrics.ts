import { createRegistry, LATENCY_BUCKETS_SECONDS } from '../../platform/metrics-registry.ts'
import { version } from '../../platform/version.ts'
import { LIMIT_OWNERS } from '../admission/admission.ts'
import type { ServerLoad } from '../admission/server-load.ts'
import type { ChangeMetrics } from '../live/change-events.ts'
import type { ClientLabel } from '../live/client-labels.ts'
import type { MatchmakingMetrics } from '../matchmaking/ports.ts'
import { HEALTH_PROBLEMS } from '../regions/health/health-problems.ts'
import type { ServerDiscovery } from '../regions/discovery/server-discovery.ts'
import type { ServerHealth } from '../regions/health/server-health.ts'
import type { RegionEvents } from '../regions/ports.ts'
import type { SessionEvents, StoreEvents } from '../sessions/ports.ts'
import type { StoreLimit } from '../admission/store-limit.ts'
import { createMatchMetrics } from './match-metrics.ts'

const BUCKETS_SECONDS = [...LATENCY_BUCKETS_SECONDS, 10]

export type StoreOutcome = 'ok' | 'unavailable' | 'unknown' | 'rejected'

/**
 * The server's Prometheus metrics. Labels must have low cardinality. Use route templates, region names or constants as
 * labels, and never use IDs.
 */
export interface Metrics extends SessionEvents, StoreEvents, RegionEvents, ChangeMetrics {
  requestFinished(route: string, method: string, status: number, seconds: number): void
  storeOperationFinished(operation: string, outcome: StoreOutcome, seconds: number): void
  readonly limitReached: (limit: string) => void
  readonly dataDiscarded: (kind: string) => void
  /** Registers the gauges that are read on each scrape. Call it only once. */
  observe(sources: GaugeSources): void
  text(): Promise<{ contentType: string; text: string }>
}

export interface GaugeSources {
  /** Returns the number of active sessions in this region, or undefined if the last count query failed. */
  readonly activeSessions: () => number | undefined
  readonly liveFeeds: () => number
  readonly feedsByClient: () => ReadonlyMap<ClientLabel, number>
  readonly storeLimit: Pick<StoreLimit, 'current' | 'inFlight' | 'count'>
  readonly load: Pick<ServerLoad, 'ratio'>
  readonly discovery: Pick<ServerDiscovery, 'canRenewLease' | 'leases' | 'runId'>
  readonly health: Pick<ServerHealth, 'problem'> & { clock: Pick<ServerHealth['clock'], 'leaseFields'> }
  readonly regionAvailability: () => ReadonlyMap<string, boolean>
  /** The number of regions with an available server. Absent on a regional server. */
  readonly regionsAlive?: () => number
  /** The number of open circuit breakers by region. Absent on a regional server. */
  readonly breakersOpen?: () => ReadonlyMap<string, number>
}

export function createMetrics(
  region: string,
  registry = createRegistry('gamemesh_', { server_region: region }),
): Metrics & { readonly matches: MatchmakingMetrics } {
  const { counter, counters, histogram, gauge, gauges, multiLabelGauges } = registry
  const ownVersion = version()
  gauges('build_info', 'The version of Gamemesh on this server. Always 1.', 'version', () => [
    [ownVersion, 1],
  ])
  const requestDuration = histogram(
    'http_request_duration_seconds',
    'Time from receiving a complete request to sending the response, by route.',
    BUCKETS_SECONDS,
    'route',
    'method',
    'status',
  )
  const rejections = counter(
    'limit_rejections_total',
    'Requests and moves that a limit rejected, and WebSockets that it closed, by the name of the limit.',
    'limit',
  )
  // Prometheus cannot see the first increase of a series that did not exist before.
  for (const limit of Object.keys(LIMIT_OWNERS)) rejections.inc({ limit }, 0)
  const starts = counter(
    'session_starts_total',
    'Session starts handled by this server, by outcome. See also gamemesh_forwarded_starts_total.',
    'outcome',
  )
  const exits = counter(
    'session_exits_total',
    'Session exits handled by this server, by outcome. "repeated" means that the session had already ended.',
    'outcome',
  )
  const replacements = counter(
    'session_replacements_total',
    'Sessions ended because the same user started a new session, under the "replace" policy.',
  )
  const relocations = counter(
    'session_relocations_total',
    'Sessions that this server relocated to another region.',
  )
  const expiries = counter('session_expiries_total', 'Expired sessions that this server ended.')
  const forwards = counter(
    'forwarded_starts_total',
    'Attempts to forward a session start to a region, by result.',
    'to_region',
    'result',
  )
  const breakers = counter(
    'breaker_changes_total',
    'Circuit breaker transitions for regional servers, by new state.',
    'to_region',
    'state',
  )
  const droppedChanges = counter(
    'change_events_dropped_total',
    'Change events that this server could not deliver to another server, by kind. Polls deliver the changes later.',
    'kind',
  )
  const discards = counter(
    'discarded_total',
    'Stored records and messages from other servers that this version could not read, by kind.',
    'kind',
  )
  const storeDuration = histogram(
    'store_duration_seconds',
    'Duration of store operations, by operation and outcome.',
    BUCKETS_SECONDS,
    'operation',
    'outcome',
  )
  return {
    requestFinished: (route, method, status, seconds) =>
      requestDuration.observe({ route, method, status }, seconds),
    sessionStarted: (outcome) => starts.inc({ outcome }),
    sessionExited: (outcome) => exits.inc({ outcome }),
    sessionReplaced: () => replacements.inc(),
    sessionRelocated: () => relocations.inc(),
    sessionExpired: () => expiries.inc(),
    startForwarded: (toRegion, result) => forwards.inc({ to_region: toRegion, result }),
    breakerChanged: (toRegion, state) => breakers.inc({ to_region: toRegion, state }),
    changeEventDropped: (kind) => droppedChanges.inc({ kind }),
    limitReached: (limit) => rejections.inc({ limit }),
    dataDiscarded: (kind) => discards.inc({ kind }),
    storeOperationFinished: (operation, outcome, seconds) =>
      storeDuration.observe({ operation, outcome }, seconds),
    observe(sources) {
      const { storeLimit, discovery, health, regionAvailability, regionsAlive, breakersOpen } = sources
      gauge(
        'can_renew_lease',
        'Whether this server can renew its lease (1) or not (0). A renewal fails while the store rejects new rows.',
        () => Number(discovery.canRenewLease),
      )
      gauges('mesh_blocked', 'Whether a server with queues cannot reach a peer (1 or 0).', 'address', () => {
        const lease = discovery.leases?.find(({ descriptor }) => descriptor.runId === discovery.runId)
        return lease ? [[lease.meshAddress, lease.blockedPeers ? 1 : 0]] : []
      })
      gauges('unhealthy', 'Whether this server is unhealthy (1) or not (0), by reason.', 'reason', () =>
        Object.keys(HEALTH_PROBLEMS).map((reason) => [reason, Number(reason === health.problem)] as const),
      )
      const skewSeconds = () => (health.clock.leaseFields.clockSkewMs ?? 0) / 1_000
      gauge('clock_skew_seconds', "How far this machine's clock is ahead of the store's.", skewSeconds)
      gauge(
        'saturation_ratio',
        'The recent utilization of the event loop or of the store limit, whichever is higher. Near 1, moves wait.',
        () => sources.load.ratio,
      )
      gauge('store_limit', 'The adaptive limit on concurrent store calls.', () => storeLimit.current)
      gauge('store_calls_in_flight', 'Store calls that are in flight.', () => storeLimit.inFlight)
      gauges(
        'store_calls_queued',
        'Store calls that are waiting for the limit, by priority.',
        'priority',
        () => storeLimit.count('queued'),
      )
      counters(
        'store_calls_shed_total',
        'Store calls that were never sent because the store was overloaded, by priority.',
        'priority',
        () => storeLimit.count('shed'),
      )
      gauge('live_feeds', 'Open WebSockets that stream session updates from this server.', sources.liveFeeds)
      multiLabelGauges(
        'client_sockets',
        'Authenticated WebSockets, by the name and minor version that their client reported.',
        ['client', 'version'],
        sources.feedsByClient,
      )
      gauge(
        'active_sessions',
        "Active sessions in this server's region, or NaN if the count is unavailable.",
        () => sources.activeSessions() ?? Number.NaN,
      )
      gauges(
        'region_available',
        'Whether a region has an available server (1) or not (0), as seen by this server. Omits drained regions.',
        'to_region',
        () => [...regionAvailability()].map(([name, isAvailable]) => [name, Number(isAvailable)] as const),
      )
      if (breakersOpen)
        gauges(
          'breakers_open',
          'Regional servers whose circuit breaker is open, by region.',
          'to_region',
          breakersOpen,
        )
      if (regionsAlive)
        gauge('regions_alive', 'Regions that have at least one server with recent heartbeats.', regionsAlive)
    },
    matches: createMatchMetrics(registry),
    text: registry.text,
  }
}

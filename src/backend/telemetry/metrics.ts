import { DeadlineExceededError, OperatingError } from '../../base/errors.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import type { MatchStore } from '../matches/ports.ts'
import type { MatchMetrics } from '../matches/ports.ts'
import type { PlayerStore } from '../players/player-store.ts'
import type { RegionEvents } from '../regions/ports.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '../sessions/errors.ts'
import type { SessionEvents, SessionStore, StoreEvents } from '../sessions/ports.ts'
import { createRegistry, LATENCY_BUCKETS_SECONDS } from '../../platform/metrics-registry.ts'
import { createMatchMetrics } from './match-metrics.ts'

const BUCKETS_SECONDS = [...LATENCY_BUCKETS_SECONDS, 10]

type StoreOutcome = 'ok' | 'unavailable' | 'unknown' | 'rejected'

/**
 * The server's Prometheus metrics. Labels must have low cardinality. Use route templates, region names or constants as
 * labels, and never use IDs.
 */
export interface Metrics extends SessionEvents, StoreEvents, RegionEvents {
  requestFinished(route: string, method: string, status: number, seconds: number): void
  storeOperationFinished(operation: string, outcome: StoreOutcome, seconds: number): void
  /** Registers the gauges that are read on each scrape. Call it only once. */
  observe(sources: GaugeSources): void
  text(): Promise<{ contentType: string; text: string }>
}

export interface GaugeSources {
  /** Returns the number of active sessions in this region, or undefined if the last count query failed. */
  readonly activeSessions: () => number | undefined
  readonly liveFeeds: () => number
  readonly regionAvailability: () => ReadonlyMap<string, boolean>
  /** The number of regions with an available server. Absent on a regional server. */
  readonly regionsAlive?: () => number
  /** The number of open circuit breakers by region. Absent on a regional server. */
  readonly breakersOpen?: () => ReadonlyMap<string, number>
}

export function createMetrics(region: string): Metrics & { readonly matches: MatchMetrics } {
  const registry = createRegistry('gamemesh_', { server_region: region })
  const { counter, histogram, gauge, gauges } = registry
  const requestDuration = histogram(
    'http_request_duration_seconds',
    'Time from receiving a complete request to sending the response, by route.',
    BUCKETS_SECONDS,
    'route',
    'method',
    'status',
  )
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
  const moves = counter('session_moves_total', 'Sessions that this server moved to another region.')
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
    sessionMoved: () => moves.inc(),
    sessionExpired: () => expiries.inc(),
    startForwarded: (toRegion, result) => forwards.inc({ to_region: toRegion, result }),
    breakerChanged: (toRegion, state) => breakers.inc({ to_region: toRegion, state }),
    storeOperationFinished: (operation, outcome, seconds) =>
      storeDuration.observe({ operation, outcome }, seconds),
    observe({ activeSessions, liveFeeds, regionAvailability, regionsAlive, breakersOpen }) {
      gauge('live_feeds', 'Open WebSockets that stream session updates from this server.', liveFeeds)
      gauge(
        'active_sessions',
        "Active sessions in this server's region, or NaN if the count is unavailable.",
        () => activeSessions() ?? Number.NaN,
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

type Measure = <T>(operation: string, deadline: Deadline, work: () => Promise<T>) => Promise<T>

/** Records the duration and outcome of each store operation in the metrics and in the request trace. */
function createMeasure(runtime: Runtime, metrics: Metrics): Measure {
  return async (operation, deadline, work) => {
    const span = deadline.span?.startCall(`store ${operation}`)
    const startedAtMs = runtime.monotonicNowMs()
    let outcome: StoreOutcome = 'ok'
    try {
      return await work()
    } catch (error) {
      outcome = classify(error)
      throw error
    } finally {
      metrics.storeOperationFinished(operation, outcome, (runtime.monotonicNowMs() - startedAtMs) / 1000)
      span?.end({ 'gamemesh.outcome': outcome }, outcome === 'unavailable' || outcome === 'unknown')
    }
  }
}

export function instrumentPlayerStore(store: PlayerStore, runtime: Runtime, metrics: Metrics): PlayerStore {
  const measure = createMeasure(runtime, metrics)
  return {
    write: (id, write, nowNanos, deadline) =>
      measure('write_player', deadline, () => store.write(id, write, nowNanos, deadline)),
    removeScore: (id, endedSessions, nowNanos, deadline) =>
      measure('remove_score', deadline, () => store.removeScore(id, endedSessions, nowNanos, deadline)),
    erase: (id, endedSessions, nowNanos, deadline) =>
      measure('erase_player', deadline, () => store.erase(id, endedSessions, nowNanos, deadline)),
    read: (ids, deadline) => measure('read_players', deadline, () => store.read(ids, deadline)),
    best: (limit, deadline) => measure('best_players', deadline, () => store.best(limit, deadline)),
    readProtectedMetadata: (id, deadline) =>
      measure('read_protected_metadata', deadline, () => store.readProtectedMetadata(id, deadline)),
    writeProtectedMetadata: (id, json, nowNanos, deadline) =>
      measure('write_protected_metadata', deadline, () =>
        store.writeProtectedMetadata(id, json, nowNanos, deadline),
      ),
  }
}

export function instrumentMatchStore(store: MatchStore, runtime: Runtime, metrics: Metrics): MatchStore {
  const measure = createMeasure(runtime, metrics)
  return {
    read: (table, key, level, deadline) =>
      measure(`read_${table}`, deadline, () => store.read(table, key, level, deadline)),
    compareAndSet: (table, key, expected, row, deadline) =>
      measure(`write_${table}`, deadline, () => store.compareAndSet(table, key, expected, row, deadline)),
    deleteTicket: (userId, expected, deadline) =>
      measure('delete_ticket', deadline, () => store.deleteTicket(userId, expected, deadline)),
    addReport: (matchId, epoch, userId, deadline) =>
      measure('add_report', deadline, () => store.addReport(matchId, epoch, userId, deadline)),
    listReports: (matchId, epoch, deadline) =>
      measure('list_reports', deadline, () => store.listReports(matchId, epoch, deadline)),
  }
}

export function instrumentSessionStore(
  store: SessionStore,
  runtime: Runtime,
  metrics: Metrics,
): SessionStore {
  const measure = createMeasure(runtime, metrics)
  return {
    start: (command, deadline) => measure('start', deadline, () => store.start(command, deadline)),
    exit: (sessionId, nowMs, deadline, owner) =>
      measure('exit', deadline, () => store.exit(sessionId, nowMs, deadline, owner)),
    keepAlive: (sessionId, nowMs, deadline, owner, known) =>
      measure('keep_alive', deadline, () => store.keepAlive(sessionId, nowMs, deadline, owner, known)),
    move: (sessionId, command, deadline, known) =>
      measure('move', deadline, () => store.move(sessionId, command, deadline, known)),
    listMoves: (sessionId, deadline) =>
      measure('list_moves', deadline, () => store.listMoves(sessionId, deadline)),
    find: (sessionId, nowMs, deadline, owner) =>
      measure('find', deadline, () => store.find(sessionId, nowMs, deadline, owner)),
    listByUser: (query, deadline) =>
      measure('list_of_user', deadline, () => store.listByUser(query, deadline)),
    listActive: (query, deadline) =>
      measure('list_active', deadline, () => store.listActive(query, deadline)),
    countActive: (region, deadline) =>
      measure('count_active', deadline, () => store.countActive(region, deadline)),
    activeRegions: (deadline) => measure('active_regions', deadline, () => store.activeRegions(deadline)),
    expireDue: (query, deadline) => measure('expire_over', deadline, () => store.expireDue(query, deadline)),
    deleteEnded: (query, deadline) =>
      measure('delete_ended', deadline, () => store.deleteEnded(query, deadline)),
    eraseUser: (userId, deadline) => measure('erase_user', deadline, () => store.eraseUser(userId, deadline)),
    check: (deadline) => measure('check', deadline, () => store.check(deadline)),
    close: () => store.close(),
  }
}

function classify(error: unknown): StoreOutcome {
  if (error instanceof OutcomeUnknownError) return 'unknown'
  if (error instanceof StoreUnavailableError || error instanceof DeadlineExceededError) return 'unavailable'
  return error instanceof OperatingError ? 'rejected' : 'unavailable'
}

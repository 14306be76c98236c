import { DeadlineExceededError, OperatingError } from '../../base/errors.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import type { PlayerStore } from '../players/player-store.ts'
import type { RegionEvents } from '../regions/ports.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '../sessions/errors.ts'
import type { SessionEvents, SessionStore, StoreEvents } from '../sessions/ports.ts'
import { createRegistry, LATENCY_BUCKETS_SECONDS } from '../../platform/metrics-registry.ts'

const BUCKETS_SECONDS = [...LATENCY_BUCKETS_SECONDS, 10]

type StoreOutcome = 'ok' | 'unavailable' | 'unknown' | 'refused'

/** The Prometheus metrics of a game server. Labels have few values: route templates, region names, fixed words; never an id. */
export interface Metrics extends SessionEvents, StoreEvents, RegionEvents {
  requestFinished(route: string, method: string, status: number, seconds: number): void
  storeAnswered(operation: string, outcome: StoreOutcome, seconds: number): void
  /** Adds metrics that are read at each scrape. Call it once per process. */
  observe(observed: Observed): void
  text(): Promise<{ contentType: string; text: string }>
}

interface Observed {
  /** Undefined if the last count failed. */
  readonly activeSessions: () => number | undefined
  readonly liveFeeds: () => number
  /** The number of regions with an available server. Absent on a regional server. */
  readonly regionsAlive?: () => number
  /** The number of open circuit breakers by region. Absent on a regional server. */
  readonly breakersOpen?: () => ReadonlyMap<string, number>
}

export function createMetrics(region: string): Metrics {
  const registry = createRegistry('gamemesh_', { server_region: region })
  const { counter, histogram, gauge, gauges } = registry
  const requestTimes = histogram(
    'http_request_duration_seconds',
    'Time from the last byte of a request to its answer, by route; its _count is the number of requests.',
    BUCKETS_SECONDS,
    'route',
    'method',
    'status',
  )
  const starts = counter(
    'session_starts_total',
    'Starts that this server decided itself, by outcome; gamemesh_forwarded_starts_total has the others.',
    'outcome',
  )
  const exits = counter(
    'session_exits_total',
    'Exits answered by this server; "repeated" had ended before.',
    'outcome',
  )
  const replaced = counter(
    'session_replacements_total',
    'Sessions that a start of the same user ended, under the policy "replace".',
  )
  const moved = counter('session_moves_total', 'Sessions that this server moved to another region.')
  const expired = counter('session_expiries_total', 'Sessions that this server found to be over and ended.')
  const forwards = counter(
    'forwarded_starts_total',
    'Attempts to have a region run a start, by result.',
    'to_region',
    'result',
  )
  const breakers = counter(
    'breaker_changes_total',
    "Changes of the circuit breakers of regions' servers, by the state they changed to.",
    'to_region',
    'state',
  )
  const storeTimes = histogram(
    'store_duration_seconds',
    'Time the session store took, by operation and outcome.',
    BUCKETS_SECONDS,
    'operation',
    'outcome',
  )
  return {
    requestFinished: (route, method, status, seconds) =>
      requestTimes.observe({ route, method, status }, seconds),
    sessionStarted: (outcome) => starts.inc({ outcome }),
    sessionExited: (outcome) => exits.inc({ outcome }),
    sessionReplaced: () => replaced.inc(),
    sessionMoved: () => moved.inc(),
    sessionExpired: () => expired.inc(),
    startForwarded: (toRegion, result) => forwards.inc({ to_region: toRegion, result }),
    breakerChanged: (toRegion, state) => breakers.inc({ to_region: toRegion, state }),
    storeAnswered: (operation, outcome, seconds) => storeTimes.observe({ operation, outcome }, seconds),
    observe({ activeSessions, liveFeeds, regionsAlive, breakersOpen }) {
      gauge('live_feeds', 'WebSockets by which clients of this server follow their session.', liveFeeds)
      gauge(
        'active_sessions',
        "Active sessions of this server's region; NaN while the store has not said.",
        () => activeSessions() ?? Number.NaN,
      )
      if (breakersOpen)
        gauges(
          'breakers_open',
          'Servers that main leaves alone for now because they did not answer, by region.',
          'to_region',
          breakersOpen,
        )
      if (regionsAlive)
        gauge('regions_alive', 'Regions that have at least one server with recent heartbeats.', regionsAlive)
    },
    text: registry.text,
  }
}

type Measured = <T>(operation: string, deadline: Deadline, work: () => Promise<T>) => Promise<T>

/** Reports the duration and outcome of each operation of a store, also to the trace of the request. */
function measuring(runtime: Runtime, metrics: Metrics): Measured {
  return async (operation, deadline, work) => {
    const span = deadline.span?.startCall(`store ${operation}`)
    const beganMs = runtime.monotonicNowMs()
    let outcome: StoreOutcome = 'ok'
    try {
      return await work()
    } catch (error) {
      outcome = classify(error)
      throw error
    } finally {
      metrics.storeAnswered(operation, outcome, (runtime.monotonicNowMs() - beganMs) / 1000)
      span?.end({ 'gamemesh.outcome': outcome }, outcome === 'unavailable' || outcome === 'unknown')
    }
  }
}

export function measuredPlayerStore(store: PlayerStore, runtime: Runtime, metrics: Metrics): PlayerStore {
  const measured = measuring(runtime, metrics)
  return {
    write: (id, write, nowNanos, deadline) =>
      measured('write_player', deadline, () => store.write(id, write, nowNanos, deadline)),
    read: (ids, deadline) => measured('read_players', deadline, () => store.read(ids, deadline)),
    best: (limit, deadline) => measured('best_players', deadline, () => store.best(limit, deadline)),
  }
}

export function measuredSessionStore(store: SessionStore, runtime: Runtime, metrics: Metrics): SessionStore {
  const measured = measuring(runtime, metrics)
  return {
    start: (command, deadline) => measured('start', deadline, () => store.start(command, deadline)),
    exit: (sessionId, nowMs, deadline, owner) =>
      measured('exit', deadline, () => store.exit(sessionId, nowMs, deadline, owner)),
    keepAlive: (sessionId, nowMs, deadline, owner) =>
      measured('keep_alive', deadline, () => store.keepAlive(sessionId, nowMs, deadline, owner)),
    move: (sessionId, command, deadline) =>
      measured('move', deadline, () => store.move(sessionId, command, deadline)),
    listMoves: (sessionId, deadline) =>
      measured('list_moves', deadline, () => store.listMoves(sessionId, deadline)),
    find: (sessionId, nowMs, deadline, owner) =>
      measured('find', deadline, () => store.find(sessionId, nowMs, deadline, owner)),
    listOfUser: (query, deadline) =>
      measured('list_of_user', deadline, () => store.listOfUser(query, deadline)),
    listActive: (query, deadline) =>
      measured('list_active', deadline, () => store.listActive(query, deadline)),
    countActive: (region, deadline) =>
      measured('count_active', deadline, () => store.countActive(region, deadline)),
    activeRegions: (deadline) => measured('active_regions', deadline, () => store.activeRegions(deadline)),
    expireDue: (query, deadline) => measured('expire_over', deadline, () => store.expireDue(query, deadline)),
    check: (deadline) => measured('check', deadline, () => store.check(deadline)),
    close: () => store.close(),
  }
}

function classify(error: unknown): StoreOutcome {
  if (error instanceof OutcomeUnknownError) return 'unknown'
  if (error instanceof StoreUnavailableError || error instanceof DeadlineExceededError) return 'unavailable'
  return error instanceof OperatingError ? 'refused' : 'unavailable'
}

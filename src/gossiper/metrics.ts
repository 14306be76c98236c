import type { GossiperEvents } from './events.ts'
import { createRegistry, LATENCY_BUCKETS_SECONDS } from '../platform/metrics-registry.ts'

const AGE_BUCKETS_SECONDS = [0.1, 0.25, 0.5, 1, 2, 4, 6, 8, 12, 20, 60]
const NANOS_PER_SECOND = 1e9

/** What is read when Prometheus asks. */
export interface ObservedGossiper {
  readonly players: () => number
  /** Entries that wait until their time has come. */
  readonly waiting: () => number
  /** Of each other member of the mesh; absent where full states are exchanged. */
  readonly phi?: () => ReadonlyMap<string, number>
  readonly members?: () => ReadonlyMap<string, number>
}

export interface GossiperMetrics extends GossiperEvents {
  observe(observed: ObservedGossiper): void
  text(): Promise<{ readonly contentType: string; readonly text: string }>
}

/** Peers come from the command line or are members of the mesh: their number is bounded, so they may be labels. */
export function createGossiperMetrics(node: string): GossiperMetrics {
  const registry = createRegistry('gamemesh_gossiper_', { node })
  const { counter, histogram, gauge, gauges } = registry
  const requests = histogram(
    'http_request_duration_seconds',
    'Time to answer a request, by path; its _count is the number of requests.',
    LATENCY_BUCKETS_SECONDS,
    'route',
    'method',
    'status',
  )
  const rounds = counter('rounds_total', 'Rounds of gossip that this node began, one per interval.')
  const exchanges = histogram(
    'exchange_duration_seconds',
    'Time that exchanges begun by this node took; their number is in _count.',
    LATENCY_BUCKETS_SECONDS,
    'peer',
  )
  const failures = counter(
    'exchange_failures_total',
    'Exchanges begun by this node that failed.',
    'peer',
    'reason',
  )
  const mismatches = counter('mismatches_total', 'Exchanges begun by this node that found a difference.')
  const bytes = counter(
    'gossip_bytes_total',
    'Bytes of gossip in bodies of requests and answers.',
    'direction',
  )
  const merges = counter('merged_writes_total', 'Writes from other nodes that were news here.')
  const ages = histogram(
    'convergence_seconds',
    'Age of writes from other nodes when they arrived here, by the clocks of writer and reader.',
    AGE_BUCKETS_SECONDS,
  )
  const leftOut = counter(
    'left_out_total',
    'Players that peers sent and that were not taken because their timestamps lie too far ahead.',
  )
  const convergedPeers = new Map<string, number>()
  gauges('converged', '1: the last exchange with the peer found no difference.', 'peer', () => convergedPeers)
  return {
    requestFinished: (route, method, status, seconds) => requests.observe({ route, method, status }, seconds),
    roundStarted: () => rounds.inc(),
    exchanged(peer, same, seconds) {
      exchanges.observe({ peer }, seconds)
      if (!same) mismatches.inc()
      convergedPeers.set(peer, same ? 1 : 0)
    },
    exchangeFailed: (peer, reason) => failures.inc({ peer, reason }),
    gossipBytes: (direction, count) => bytes.inc({ direction }, count),
    merged(agesNanos) {
      merges.inc(agesNanos.length)
      for (const age of agesNanos) ages.observe(Math.max(0, Number(age) / NANOS_PER_SECOND))
    },
    leftOut: (players) => leftOut.inc(players),
    observe({ players, waiting, phi, members }) {
      gauge('players', 'Players that this node knows.', players)
      gauge(
        'waiting_entries',
        'Entries of the mesh that wait because their writers’ clocks are ahead.',
        waiting,
      )
      if (phi) gauges('phi', 'How improbable the silence of a member is.', 'peer', phi)
      if (members) gauges('members', 'Members of the mesh, by status.', 'status', members)
    },
    text: registry.text,
  }
}

import type { GossiperEvents } from './events.ts'
import { createRegistry, LATENCY_BUCKETS_SECONDS } from '../platform/metrics-registry.ts'

const AGE_BUCKETS_SECONDS = [0.1, 0.25, 0.5, 1, 2, 4, 6, 8, 12, 20, 60]
const NANOS_PER_SECOND = 1e9

/** Values that are read on each Prometheus scrape. */
export interface ObservedGossiper {
  readonly players: () => number
  /** Entries deferred because their timestamps are too far in the future. */
  readonly waiting: () => number
  /** The phi value of each peer. Available only in `--delta` mode. */
  readonly phi?: () => ReadonlyMap<string, number>
  readonly members?: () => ReadonlyMap<string, number>
}

export interface GossiperMetrics extends GossiperEvents {
  recordSkipped(): void
  observe(observed: ObservedGossiper): void
  text(): Promise<{ readonly contentType: string; readonly text: string }>
}

/** Peer addresses are safe to use as labels, because the number of peers is bounded. */
export function createGossiperMetrics(node: string): GossiperMetrics {
  const registry = createRegistry('gamemesh_gossiper_', { node })
  const { counter, histogram, gauge, gauges } = registry
  const requests = histogram(
    'http_request_duration_seconds',
    'HTTP request duration by route, method and status.',
    LATENCY_BUCKETS_SECONDS,
    'route',
    'method',
    'status',
  )
  const rounds = counter('rounds_total', 'Gossip rounds started by this node.')
  const exchanges = histogram(
    'exchange_duration_seconds',
    'Duration of successful exchanges initiated by this node.',
    LATENCY_BUCKETS_SECONDS,
    'peer',
  )
  const failures = counter(
    'exchange_failures_total',
    'Failed exchanges initiated by this node.',
    'peer',
    'reason',
  )
  const mismatches = counter(
    'mismatches_total',
    'Exchanges initiated by this node that found the two states out of sync.',
  )
  const bytes = counter('gossip_bytes_total', 'Bytes of gossip in request and response bodies.', 'direction')
  const merges = counter('merged_writes_total', 'New writes merged from other nodes.')
  const ages = histogram(
    'convergence_seconds',
    'Time from a write on another node to its arrival on this node, including clock skew.',
    AGE_BUCKETS_SECONDS,
  )
  const leftOut = counter(
    'left_out_total',
    'Players from peers that were skipped because their timestamps are too far in the future.',
  )
  const skipped = counter(
    'skipped_records_total',
    'Players from peers and lines of the journal that were skipped because they are invalid or exceed a limit.',
  )
  const convergedPeers = new Map<string, number>()
  gauges(
    'converged',
    '1 if the last exchange with the peer found both nodes in sync, otherwise 0.',
    'peer',
    () => convergedPeers,
  )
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
    recordSkipped: () => skipped.inc(),
    observe({ players, waiting, phi, members }) {
      gauge('players', 'Players stored on this node.', players)
      gauge(
        'waiting_entries',
        'Entries deferred because their timestamps are too far in the future.',
        waiting,
      )
      if (phi)
        gauges('phi', 'Suspicion level of each peer, from the phi accrual failure detector.', 'peer', phi)
      if (members) gauges('members', 'Mesh members by status.', 'status', members)
    },
    text: registry.text,
  }
}

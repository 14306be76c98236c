import { replication } from '#src/backend/config/cassandra-parsers.ts'
import type { ClusterDescription } from '#src/backend/storage/cassandra/checks/findings.ts'
import type { CassandraNode } from '#src/backend/storage/cassandra/checks/node-settings.ts'

export const RECOMMENDED_SETTINGS = {
  commitlog_sync: 'group',
  inter_dc_tcp_nodelay: 'true',
  paxos_state_purging: 'repaired',
  paxos_variant: 'v2',
}

/** Returns nodes named `eu1`, `eu2` and so on. */
export function nodesIn(
  counts: Readonly<Record<string, number>>,
  settings: CassandraNode['settings'] = {},
): CassandraNode[] {
  return Object.entries(counts).flatMap(([dataCenter, count]) =>
    Array.from({ length: count }, (_, index) => ({
      address: `${dataCenter}${index + 1}`,
      dataCenter,
      settings: { ...RECOMMENDED_SETTINGS, ...settings },
    })),
  )
}

/** `factors` is a replication factor for SimpleStrategy, or a list such as `eu=3,us=3`. The first node is local. */
export function clusterOf(
  factors: number | string,
  nodes: readonly CassandraNode[],
  options: Partial<ClusterDescription['options']> = {},
): ClusterDescription {
  const strategy = typeof factors === 'number' ? 'SimpleStrategy' : 'NetworkTopologyStrategy'
  return {
    replication: replication(`${strategy}:${factors}`),
    nodes,
    localDataCenter: nodes[0]?.dataCenter,
    options: { consistency: 'QUORUM', serialConsistency: 'SERIAL', ...options },
  }
}

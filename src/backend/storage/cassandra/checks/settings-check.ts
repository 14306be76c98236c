import { type ClusterDescription, type Finding, joinNames } from './findings.ts'
import { prefersLocalCommit } from '../connection/levels.ts'
import { allowsLocalCommit } from '../connection/local-commit.ts'
import type { CassandraNode, SettingName } from './node-settings.ts'
import { hasQuorumInOneSite, spansSites } from './replication-check.ts'

const MAX_LISTED_NODES = 5

interface SettingRule {
  readonly name: SettingName
  readonly accepted: readonly string[]
  readonly appliesTo: (cluster: ClusterDescription) => boolean
  readonly consequence: (value: string) => string
  readonly remedy: string
}

const commitLevelMatters = (cluster: ClusterDescription) =>
  prefersLocalCommit(cluster.options) && spansSites(cluster)

const RULES: readonly SettingRule[] = [
  {
    name: 'commitlog_sync',
    accepted: ['group', 'batch'],
    appliesTo: hasQuorumInOneSite,
    consequence: () => 'a power failure at one site can lose acknowledged sessions',
    remedy:
      'in cassandra.yaml, set commitlog_sync: group and commitlog_sync_group_window: 2ms, remove commitlog_sync_period, and restart the nodes one at a time',
  },
  {
    name: 'paxos_variant',
    accepted: ['v2'],
    appliesTo: ({ nodes }) => nodes.length > 1,
    consequence: (value) =>
      value.includes('without_linearizable_reads')
        ? 'SERIAL reads are not linearizable and can return an outdated session'
        : 'every start and exit takes extra round trips between nodes',
    remedy:
      'run nodetool repair --full -pr on each node, then set paxos_variant: v2 in cassandra.yaml and restart the nodes one at a time',
  },
  {
    name: 'paxos_state_purging',
    accepted: ['repaired'],
    appliesTo: commitLevelMatters,
    consequence: () => 'Cassandra may discard a write that was committed at only one site',
    remedy:
      'schedule Paxos repairs (see docs/operate/multi-site.md), then set paxos_state_purging: repaired in cassandra.yaml and restart the nodes one at a time',
  },
  {
    name: 'inter_dc_tcp_nodelay',
    accepted: ['true'],
    appliesTo: spansSites,
    consequence: () => 'a round trip between sites can take almost twice as long',
    remedy: 'set inter_dc_tcp_nodelay: true in cassandra.yaml and restart the nodes one at a time',
  },
]

/** Reports the node settings that are unsafe or slow in this topology. Nodes with the same problem share a finding. */
export function checkSettings(cluster: ClusterDescription): Finding[] {
  const rules = RULES.filter((rule) => rule.appliesTo(cluster))
  const problems = [...findUnreadNodes(cluster), ...rules.flatMap((rule) => applyRule(rule, cluster.nodes))]
  const passed: Finding = {
    severity: 'ok',
    message: `every Cassandra node has suitable settings (${rules.map(({ name }) => name).join(', ')})`,
  }
  return [
    ...(problems.length > 0 ? problems : [passed]),
    ...(commitLevelMatters(cluster) ? [describeCommitLevel(cluster.nodes)] : []),
  ]
}

function applyRule(rule: SettingRule, nodes: readonly CassandraNode[]): Finding[] {
  const { name, accepted, consequence, remedy } = rule
  const readNodes = nodes.filter(({ settings }) => settings)
  return [...Map.groupBy(readNodes, ({ settings }) => settings?.[name] ?? 'not set')]
    .filter(([value]) => !accepted.includes(value))
    .map(([value, group]) => ({
      severity: 'warn',
      message: `${name} is ${value} on ${nameNodes(group, nodes)}, so ${consequence(value)}`,
      remedy,
    }))
}

function findUnreadNodes({ nodes, options }: ClusterDescription): Finding[] {
  const rejecting = nodes.filter(({ rejection }) => rejection !== undefined)
  const nodesByRejection = Map.groupBy(rejecting, ({ rejection }) => rejection)
  const findings: Finding[] = [...nodesByRejection].map(([rejection, group]) => ({
    severity: 'warn',
    message: `the settings of ${nameNodes(group, nodes)} cannot be read: ${rejection}`,
    remedy: `allow Gamemesh to read them: GRANT SELECT ON system_views.settings TO '${options.username ?? 'anonymous'}'`,
  }))
  const unreachable = nodes.filter(({ settings, rejection }) => !settings && rejection === undefined)
  if (unreachable.length > 0)
    findings.push({
      severity: 'warn',
      message: `${nameNodes(unreachable, nodes)} did not respond`,
      remedy:
        'check nodetool status, and check that this machine can reach the CQL port of every node in every data center',
    })
  return findings
}

function describeCommitLevel(nodes: readonly CassandraNode[]): Finding {
  const unsafeNodes = nodes.filter((node) => !allowsLocalCommit(node))
  if (unsafeNodes.length === 0)
    return {
      severity: 'ok',
      message: 'starts and exits commit at LOCAL_QUORUM and take 2 round trips between sites',
    }
  return {
    severity: 'warn',
    message:
      'starts and exits commit at QUORUM and take at least 3 round trips between sites instead of 2, because ' +
      `paxos_variant: v2 and paxos_state_purging: repaired are not confirmed on ${nameNodes(unsafeNodes, nodes)}`,
    remedy: 'fix the warnings above; running servers then switch to LOCAL_QUORUM without a restart',
  }
}

function nameNodes(group: readonly CassandraNode[], all: readonly CassandraNode[]): string {
  if (group.length > 1 && group.length === all.length) return 'every Cassandra node'
  const names = group
    .slice(0, MAX_LISTED_NODES)
    .map(({ address, dataCenter }) => `${address} (${dataCenter})`)
  if (group.length > names.length) names.push(`${group.length - names.length} more`)
  return `Cassandra ${group.length === 1 ? 'node' : 'nodes'} ${joinNames(names)}`
}

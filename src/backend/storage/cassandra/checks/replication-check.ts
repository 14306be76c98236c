import { type ClusterDescription, type Finding, joinNames } from './findings.ts'
import { usesLocalQuorum } from '../connection/levels.ts'
import type { Consistency } from '../options.ts'

/** The nodes that share one replication factor: a data center, or the whole cluster with SimpleStrategy. */
interface ReplicaGroup {
  /** Undefined for the whole cluster. */
  readonly site: string | undefined
  readonly factor: number
  readonly nodes: number
}

interface Layout {
  readonly groups: readonly ReplicaGroup[]
  readonly nodesBySite: ReadonlyMap<string, number>
  /** The data centers that can hold replicas. */
  readonly sites: readonly string[]
  readonly options: ClusterDescription['options']
}

type ReplicaCount = (group: ReplicaGroup) => number

const GUIDE = 'see docs/operate/multi-site.md'
/** The levels that need a fixed number of replicas, which can be more than a quorum. */
const FIXED_REPLICAS: Partial<Record<Consistency, number>> = { TWO: 2, THREE: 3 }

const quorum = (replicas: number) => Math.floor(replicas / 2) + 1
const sum = (numbers: readonly number[]) => numbers.reduce((total, number) => total + number, 0)
const replicasOf = ({ factor, nodes }: ReplicaGroup) => Math.min(factor, nodes)
const nodeCountOf = ({ nodesBySite }: Layout) => sum([...nodesBySite.values()])
const countNodes = (count: number) => (count === 1 ? '1 node' : `${count} nodes`)

/**
 * Reports whether the keyspace survives the loss of one node or one site. Also reports any mismatch between the
 * replication settings and the cluster. The keyspace survives a loss if the remaining nodes can still read and write
 * every session.
 */
export function checkReplication(cluster: ClusterDescription): Finding[] {
  const layout = layoutOf(cluster)
  const summary = findUnmetLevel(cluster) ?? describeSurvival(layout)
  return [summary, ...findMismatches(layout), ...checkLocalQuorum(layout)]
}

/**
 * Reports a consistency level that this server's statements can never meet. With TWO on one replica, for example, a
 * player could start a session but never exit it. Nodes that are down count as replicas, because they can return.
 */
export function findUnmetLevel(cluster: ClusterDescription): Required<Finding> | undefined {
  const layout = layoutOf(cluster)
  const { groups, options } = layout
  const { localDataCenter } = cluster
  const setting = `CASSANDRA_CONSISTENCY=${options.consistency}`
  const failure = (problem: string, remedy: string): Required<Finding> => ({
    severity: 'error',
    message: `the keyspace (${describeReplication(layout)}) ${problem}`,
    remedy,
  })

  if (!hasGlobalQuorum(groups, replicasOf))
    return failure(
      'has too few replicas for a quorum, which Gamemesh needs with any CASSANDRA_CONSISTENCY',
      'add nodes, or make the replication match them with ALTER KEYSPACE, or in CASSANDRA_REPLICATION for a new keyspace',
    )
  if (options.consistency === 'EACH_QUORUM' && groups.some(({ site }) => site === undefined))
    return failure(
      `cannot use ${setting}, because Cassandra rejects conditional writes at that level with SimpleStrategy`,
      'set CASSANDRA_CONSISTENCY=QUORUM, or use NetworkTopologyStrategy',
    )
  if (!meetsStricterLevel(layout, replicasOf))
    return failure(
      `has too few replicas for ${setting}, even with every node up`,
      'set CASSANDRA_CONSISTENCY=QUORUM, or add replicas and nodes for them',
    )

  if (localDataCenter === undefined) return undefined
  const localReplicas = replicasIn(layout, localDataCenter)
  if (groups.some((group) => localReplicas(group) >= quorum(group.factor))) return undefined
  const problem = `has too few replicas in data center ${localDataCenter} for`
  const remedy = 'or set CASSANDRA_LOCAL_DC to a data center that has a quorum of its own'
  if (usesLocalQuorum(options))
    return failure(`${problem} ${setting}`, `set CASSANDRA_CONSISTENCY=QUORUM, ${remedy}`)
  if (options.serialConsistency === 'SERIAL') return undefined
  return failure(
    `${problem} CASSANDRA_SERIAL_CONSISTENCY=LOCAL_SERIAL`,
    `set CASSANDRA_SERIAL_CONSISTENCY=SERIAL, ${remedy}`,
  )
}

/** Returns whether a single site has enough replicas to acknowledge a write. */
export function hasQuorumInOneSite(cluster: ClusterDescription): boolean {
  const layout = layoutOf(cluster)
  if (layout.options.serialConsistency === 'LOCAL_SERIAL') return true
  const required = quorum(sum(layout.groups.map(({ factor }) => factor)))
  return layout.sites.some((site) => sum(layout.groups.map(replicasIn(layout, site))) >= required)
}

export function spansSites(cluster: ClusterDescription): boolean {
  return layoutOf(cluster).sites.length > 1
}

function layoutOf({ replication, nodes, options }: ClusterDescription): Layout {
  const nodesBySite = new Map<string, number>()
  for (const site of nodes.map(({ dataCenter }) => dataCenter).sort())
    nodesBySite.set(site, (nodesBySite.get(site) ?? 0) + 1)
  const { class: strategy, replication_factor: defaultFactor = 0, ...factors } = replication
  const toFactor = (value: string | number) => Number.parseInt(String(value), 10)
  if (!String(strategy).endsWith('NetworkTopologyStrategy')) {
    const groups = [{ site: undefined, factor: toFactor(defaultFactor), nodes: nodes.length }]
    return { groups, nodesBySite, sites: [...nodesBySite.keys()], options }
  }
  const groups = [...new Set([...nodesBySite.keys(), ...Object.keys(factors)])]
    .map((site) => ({
      site,
      factor: toFactor(factors[site] ?? defaultFactor),
      nodes: nodesBySite.get(site) ?? 0,
    }))
    .filter(({ factor }) => factor > 0)
  const sites = groups.filter((group) => group.nodes > 0).map(({ site }) => site)
  return { groups, nodesBySite, sites, options }
}

/** Returns a function that computes how many of a group's replicas can be in `site`. */
function replicasIn({ nodesBySite }: Layout, site: string): ReplicaCount {
  return (group) =>
    (group.site ?? site) === site ? Math.min(replicasOf(group), nodesBySite.get(site) ?? 0) : 0
}

/**
 * Some reads use QUORUM regardless of the configured level. Cassandra computes a quorum from the replication factors,
 * even if the cluster has fewer nodes than replicas.
 */
function hasGlobalQuorum(groups: readonly ReplicaGroup[], replicas: ReplicaCount): boolean {
  return sum(groups.map(replicas)) >= quorum(sum(groups.map(({ factor }) => factor)))
}

/** Checks the levels that can need more replicas than QUORUM does. Returns true for the other levels. */
function meetsStricterLevel({ groups, options }: Layout, replicas: ReplicaCount): boolean {
  if (options.consistency === 'ALL') return groups.every((group) => replicas(group) === group.factor)
  if (options.consistency === 'EACH_QUORUM')
    return groups.every((group) => replicas(group) >= quorum(group.factor))
  return sum(groups.map(replicas)) >= (FIXED_REPLICAS[options.consistency] ?? 0)
}

/** Returns whether every statement can still meet its level after each group loses `lost(group)` replicas. */
function isAvailable(layout: Layout, lost: ReplicaCount, lostSite?: string): boolean {
  const { groups, options } = layout
  const remaining = (group: ReplicaGroup) => replicasOf(group) - lost(group)
  const hasQuorum = (group: ReplicaGroup) => remaining(group) >= quorum(group.factor)
  if (!hasGlobalQuorum(groups, remaining) || !meetsStricterLevel(layout, remaining)) return false
  if (!usesLocalQuorum(options) && options.serialConsistency === 'SERIAL') return true
  // A data center that has lost all of its nodes needs no quorum, because its Gamemesh servers fail over to another
  // data center.
  const isGone = (group: ReplicaGroup) =>
    lost(group) === group.nodes || (lostSite !== undefined && group.site === lostSite)
  return groups.every((group) => hasQuorum(group) || isGone(group))
}

function describeReplication(layout: Layout): string {
  const factors = layout.groups.map(({ site, factor }) =>
    site ? `${site}=${factor}` : `SimpleStrategy:${factor}`,
  )
  return `${factors.join(',')} on ${countNodes(nodeCountOf(layout))}`
}

function describeSurvival(layout: Layout): Finding {
  const { groups, sites, options } = layout
  const subject = `the keyspace (${describeReplication(layout)}, ${options.consistency})`
  const isStricterLevel = ['ALL', 'EACH_QUORUM', 'THREE'].includes(options.consistency)
  const remedyOr = (remedy: string) =>
    isStricterLevel ? 'set CASSANDRA_CONSISTENCY to QUORUM or LOCAL_QUORUM' : `${remedy}; ${GUIDE}`

  if (!isAvailable(layout, () => 0))
    return {
      severity: 'error',
      message: `${subject} has too few replicas for its consistency level, even with every node up`,
      remedy: `make the replication match the nodes; ${GUIDE}`,
    }
  if (nodeCountOf(layout) === 1)
    return {
      severity: 'note',
      message: `${subject} does not survive the loss of its only node, which is expected on a single machine`,
    }

  const survivesNode = groups.every((failed) =>
    isAvailable(layout, (group) => (group === failed ? Math.min(1, group.nodes) : 0)),
  )
  // With LOCAL_SERIAL, a single site acknowledges a conditional write. If that site fails, its latest writes are lost.
  const isLocalSerial = options.serialConsistency === 'LOCAL_SERIAL'
  const fatalSites = sites.filter(
    (site) => isLocalSerial || !isAvailable(layout, replicasIn(layout, site), site),
  )
  const message = `${subject} ${describeLosses(survivesNode, sites, fatalSites)}`
  if (sites.length > 1 && fatalSites.length > 0 && !isLocalSerial) {
    const remedy =
      'replicate to three sites, or to two and a witness (eu=3,us=3,witness=1), so that every site holds fewer than half of the replicas'
    return { severity: 'error', message, remedy: remedyOr(remedy) }
  }
  if (survivesNode) return { severity: fatalSites.length > 1 ? 'note' : 'ok', message }
  const remedy = 'keep three replicas on at least three nodes in each data center that runs servers'
  return { severity: 'error', message, remedy: remedyOr(remedy) }
}

function describeLosses(survivesNode: boolean, sites: readonly string[], fatalSites: readonly string[]) {
  const fatal = sites.length === 1 ? 'its only site' : `site ${joinNames(fatalSites, 'or')}`
  if (fatalSites.length === 0)
    return survivesNode
      ? 'survives the loss of any one node or any one site'
      : 'survives the loss of any one site, but losing one node can stop the servers at its site'
  if (survivesNode) return `survives the loss of any one node, but not the loss of ${fatal}`
  return `survives neither the loss of one node nor the loss of ${fatal}`
}

/** One site with a single replica is not reported, because it can be a witness, which runs no servers. */
function checkLocalQuorum({ groups, options }: Layout): Finding[] {
  const sites = groups.flatMap(({ site, factor }) => (site && factor === 1 ? [site] : []))
  if (!usesLocalQuorum(options) || sites.length < 2) return []
  return [
    {
      severity: 'warn',
      message: `${joinNames(sites)} have one replica each, so LOCAL_QUORUM depends on a single node and acknowledges some writes that are on only one disk`,
      remedy: `set CASSANDRA_CONSISTENCY=QUORUM on every server, or keep three replicas at each site; ${GUIDE}`,
    },
  ]
}

function findMismatches({ groups, nodesBySite, sites }: Layout): Finding[] {
  const allSites = [...nodesBySite.keys()]
  const findings: Finding[] = []
  for (const { site, factor, nodes } of groups) {
    if (nodes === 0)
      findings.push({
        severity: 'error',
        message: `the replication names data center ${site}, which does not exist (found ${joinNames(allSites)})`,
        remedy: `correct the name with ALTER KEYSPACE, or in CASSANDRA_REPLICATION for a new keyspace; ${GUIDE}`,
      })
    else if (factor > nodes)
      findings.push({
        severity: 'error',
        message: `${site ? `data center ${site}` : 'the cluster'} has ${countNodes(nodes)} for a replication factor of ${factor}, so the missing replicas count as down`,
        remedy: `add nodes, or lower the factor with ALTER KEYSPACE; ${GUIDE}`,
      })
    if (site === undefined && allSites.length > 1)
      findings.push({
        severity: 'error',
        message: `SimpleStrategy ignores data centers, so a session may have no replica in ${joinNames(allSites, 'or')}`,
        remedy: `switch to NetworkTopologyStrategy with ALTER KEYSPACE; ${GUIDE}`,
      })
  }
  for (const site of allSites.filter((name) => !sites.includes(name)))
    findings.push({
      severity: 'warn',
      message: `data center ${site} has no replicas, so it adds no redundancy and cannot serve LOCAL_QUORUM`,
      remedy: `if Gamemesh should use it, add it to the replication with ALTER KEYSPACE; ${GUIDE}`,
    })
  return findings
}

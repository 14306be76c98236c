// A Cassandra with one node in each of three data centres. It is started and stopped for the test file that imports this.
import type cassandra from 'cassandra-driver'
import { afterAll, beforeAll } from '@jest/globals'
import { silentLogger } from '../../../src/base/logger-port.ts'
import type { SessionStore } from '../../../src/backend/sessions/ports.ts'
import { openCassandraSessionStore } from '../../../src/backend/storage/cassandra/open-session-store.ts'
import type { CassandraOptions } from '../../../src/backend/storage/cassandra/options.ts'
import type { CassandraCluster } from '../../support/cassandra/cluster.ts'
import { ownCassandra } from '../../support/cassandra/own.ts'
import { runtime } from '../keyspaces.ts'
import { operator } from '../operator.ts'
import { find, start } from './play.ts'
import { noStoreEvents } from '../../support/no-events.ts'

const DATA_CENTERS = ['main', 'eu', 'us'] as const
type DataCenter = (typeof DATA_CENTERS)[number]

let cluster: CassandraCluster
let admin: cassandra.Client
/** One for all: with three nodes a schema takes ten seconds to make, and users are each test's own. */
const KEYSPACE = 'game'
export const RULES = { policy: 'resume', ttlMs: 3_600_000 } as const

beforeAll(async () => {
  cluster = await ownCassandra({
    nodes: DATA_CENTERS.length,
    locateNode: (node) => ({ dataCenter: DATA_CENTERS[node] ?? '', rack: 'r1' }),
    settings: { paxos_state_purging: 'repaired' },
  })
  admin = await operator(cluster.hosts)
  await (await open({})).close()
})

afterAll(async () => {
  await admin?.shutdown()
  await cluster?.stop()
})

export function hostIn(dataCenter: DataCenter): string {
  return cluster.hosts[DATA_CENTERS.indexOf(dataCenter)] ?? ''
}

export function nodeIn(dataCenter: DataCenter) {
  const node = cluster.nodes[DATA_CENTERS.indexOf(dataCenter)]
  if (!node) throw new Error('the nodes of an own cluster can be killed')
  return node
}

export function open(changed: Partial<CassandraOptions>, log = silentLogger): Promise<SessionStore> {
  const options: CassandraOptions = {
    contactPoints: cluster.hosts,
    keyspace: KEYSPACE,
    consistency: 'QUORUM',
    serialConsistency: 'SERIAL',
    replication: { class: 'NetworkTopologyStrategy', main: 1, eu: 1, us: 1 },
    rules: RULES,
    ...changed,
  }
  return openCassandraSessionStore(options, runtime, noStoreEvents, log)
}

/** How many requests each node has had over the servers' connections that are open now, as it tells itself. */
async function requestsByDataCenter(): Promise<Record<string, number>> {
  const counts: Record<string, number> = {}
  for (const host of admin.hosts.values().filter((each) => each.isUp())) {
    const query = 'SELECT client_options, request_count FROM system_views.clients'
    const { rows } = await admin.execute(query, [], { host })
    counts[host.datacenter] = rows
      .filter((row) => row['client_options']?.['APPLICATION_NAME'] === 'gamemesh')
      .reduce((sum, row) => sum + Number(row['request_count']), 0)
  }
  return counts
}

export const READ_ATTEMPTS = 30

/** The data centre that gets what the store asks. */
export async function usedBy(store: SessionStore): Promise<string | undefined> {
  const { session } = await start(store)
  const before = await requestsByDataCenter()
  for (let attempt = 0; attempt < READ_ATTEMPTS; attempt++) await find(store, session.sessionId)
  const after = await requestsByDataCenter()
  return Object.keys(after).find((name) => (after[name] ?? 0) - (before[name] ?? 0) >= READ_ATTEMPTS)
}

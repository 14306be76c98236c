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

const DATA_CENTRES = ['main', 'eu', 'us'] as const
type DataCentre = (typeof DATA_CENTRES)[number]

let cluster: CassandraCluster
let admin: cassandra.Client
/** One for all: with three nodes a schema takes ten seconds to make, and users are each test's own. */
const KEYSPACE = 'game'
export const RULES = { policy: 'resume', ttlMs: 3_600_000 } as const

beforeAll(async () => {
  cluster = await ownCassandra({
    nodes: DATA_CENTRES.length,
    placeOf: (node) => ({ dataCenter: DATA_CENTRES[node] ?? '', rack: 'r1' }),
  })
  admin = await operator(cluster.hosts)
  await (await open({})).close()
})

afterAll(async () => {
  await admin?.shutdown()
  await cluster?.stop()
})

export function hostIn(dataCentre: DataCentre): string {
  return cluster.hosts[DATA_CENTRES.indexOf(dataCentre)] ?? ''
}

export function nodeIn(dataCentre: DataCentre) {
  const node = cluster.nodes[DATA_CENTRES.indexOf(dataCentre)]
  if (!node) throw new Error('the nodes of an own cluster can be killed')
  return node
}

export function open(changed: Partial<CassandraOptions>): Promise<SessionStore> {
  const options: CassandraOptions = {
    contactPoints: cluster.hosts,
    keyspace: KEYSPACE,
    consistency: 'QUORUM',
    serialConsistency: 'SERIAL',
    replication: { class: 'NetworkTopologyStrategy', main: 1, eu: 1, us: 1 },
    rules: RULES,
    ...changed,
  }
  return openCassandraSessionStore(options, runtime, noStoreEvents, silentLogger)
}

/** How many requests each node has had over the servers' connections that are open now, as it tells itself. */
async function requestsByDataCentre(): Promise<Record<string, number>> {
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

export const LOOKS = 30

/** The data centre that gets what the store asks. */
export async function usedBy(store: SessionStore): Promise<string | undefined> {
  const { session } = await start(store)
  const before = await requestsByDataCentre()
  for (let look = 0; look < LOOKS; look++) await find(store, session.sessionId)
  const after = await requestsByDataCentre()
  return Object.keys(after).find((name) => (after[name] ?? 0) - (before[name] ?? 0) >= LOOKS)
}

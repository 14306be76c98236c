import type cassandra from 'cassandra-driver'
import { afterAll, beforeAll } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import {
  openCassandraSessionStore,
  updateCassandraSettings,
} from '#src/backend/storage/cassandra/open-session-store.ts'
import type { CassandraOptions } from '#src/backend/storage/cassandra/options.ts'
import { noStoreEvents } from '../../no-events.ts'
import { SITES } from '../addresses.ts'
import { REALISTIC_ROUND_TRIPS, uniformRoundTrips } from '../network.ts'
import { Rig, type RigOptions } from '../rig.ts'
import { runtime, TIMEOUT_MS } from '../../cassandra/keyspaces.ts'
import { operator } from '../../cassandra/operator.ts'
import { find, start } from './play.ts'

/** The same settings as the rig's servers have. */
export const SETTINGS = { policy: 'resume', ttlMs: 3_600_000 } as const
/** Only one rig runs at a time, so a file may have to wait for all the tests of another file. */
const START_TIMEOUT_MS = 15 * 60_000

export let rig: Rig
export let admin: cassandra.Client

/**
 * Starts one rig and one keyspace for the calling file, because starting them takes half a minute. Each group of tests
 * must leave the rig healed, without delays and without servers.
 */
export function useRig(options?: RigOptions): void {
  beforeAll(async () => {
    rig = await Rig.start(options)
    admin = await operator(defaultOptions().contactPoints)
    await (await open({})).close()
  }, START_TIMEOUT_MS)

  afterAll(async () => {
    await admin?.shutdown()
    await rig?.stop()
  })
}

export function useRealisticDelays(): void {
  beforeAll(() => {
    rig.network.roundTrips = REALISTIC_ROUND_TRIPS
  })
  afterAll(() => {
    rig.network.roundTrips = uniformRoundTrips(0)
  })
}

export function open(
  overrides: Partial<CassandraOptions>,
  log = silentLogger,
  clock = runtime,
): Promise<SessionStore> {
  return openCassandraSessionStore({ ...defaultOptions(), ...overrides }, clock, noStoreEvents, log)
}

export async function setSessionTtl(ttlMs: number): Promise<void> {
  await updateCassandraSettings(defaultOptions(), { ttlMs }, runtime, silentLogger)
}

export function defaultOptions(): CassandraOptions {
  return {
    contactPoints: SITES.map((site) => rig.node(site).host),
    keyspace: 'game_backend',
    consistency: 'QUORUM',
    serialConsistency: 'SERIAL',
    replication: { class: 'NetworkTopologyStrategy', eu: 1, us: 1, asia: 1 },
    connectTimeoutMs: TIMEOUT_MS,
    sessionSettings: SETTINGS,
  }
}

/** Returns each node's own count of the requests on the stores' open connections. */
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

/** Returns the data center that receives the store's requests. */
export async function usedBy(store: SessionStore): Promise<string | undefined> {
  const { session } = await start(store)
  const before = await requestsByDataCenter()
  for (let attempt = 0; attempt < READ_ATTEMPTS; attempt++) await find(store, session.sessionId)
  const after = await requestsByDataCenter()
  return Object.keys(after).find((name) => (after[name] ?? 0) - (before[name] ?? 0) >= READ_ATTEMPTS)
}

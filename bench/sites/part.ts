import { setTimeout as sleep } from 'node:timers/promises'
import { SECRET_RULES, writeQueueFile } from '../../test/support/queues.ts'
import type { Env } from '../../test/support/server-process.ts'
import { SITES } from '../../test/support/sites/addresses.ts'
import { REALISTIC_ROUND_TRIPS, uniformRoundTrips } from '../../test/support/sites/network.ts'
import { Players } from '../../test/support/sites/players.ts'
import { Rig } from '../../test/support/sites/rig.ts'
import type { Part } from '../part.ts'
import { Client } from './client.ts'
import { createReport, ROUND_TRIP_MS, type Sample } from './report.ts'

const TTL_SECONDS = 30
const CLIENTS_PER_SITE = 2
const WARM_UP_ROUNDS = 25

const QUEUES = { solo: { teams: 1, team_size: 1, rules: SECRET_RULES } }

/** Starts the servers with the settings that the measurements need. */
export function startSiteServers(rig: Rig, env: Env = {}): Promise<void> {
  return rig.startServers({
    CASSANDRA_CONSISTENCY: 'LOCAL_QUORUM',
    MATCH_QUEUES: writeQueueFile(rig.folder, QUEUES),
    ...env,
  })
}

/** Counts the round trips between sites that each operation takes, and measures its latency with realistic delays. */
export const sites: Part = async ({ rounds }) => {
  console.log('\nStarting three sites, each with a Cassandra data center.')
  const rig = await Rig.start()
  try {
    await startSiteServers(rig, { SESSION_TTL_SECONDS: String(TTL_SECONDS) })
    await measure(rig, (client) => client.warmUp(WARM_UP_ROUNDS))

    console.log('Measuring with realistic delays.')
    rig.network.roundTrips = REALISTIC_ROUND_TRIPS
    // Cassandra needs some traffic to learn which replica is nearest.
    await measure(rig, (client) => client.playNewSessions(rounds))
    const realistic = await measure(rig, (client) => client.playNewSessions(rounds))
    realistic.push(...(await measureSdk(rig, rounds)))

    console.log(`Measuring with ${ROUND_TRIP_MS} ms between all sites.`)
    rig.network.roundTrips = uniformRoundTrips(ROUND_TRIP_MS)
    const fresh = await measure(rig, (client) => client.playNewSessions(rounds))
    const aged = await measure(rig, (client) => client.playOldSession(rounds, TTL_SECONDS * 1_000))

    console.log('Measuring at QUORUM.')
    const quorum = await measureAtQuorum(rig, rounds)
    return createReport({ fresh, aged, realistic, quorum })
  } finally {
    await rig.stop()
  }
}

/**
 * Returns the round trips of each operation on new sessions. It uses the fastest request at the slowest site, because a
 * busy machine can delay a request but cannot save it a round trip.
 */
export async function measureRoundTrips(rig: Rig): Promise<Readonly<Record<string, number>>> {
  await measure(rig, (client) => client.warmUp(5))
  rig.network.roundTrips = uniformRoundTrips(ROUND_TRIP_MS)
  const samples = await measure(rig, (client) => client.playNewSessions(3))
  const byOperation = Map.groupBy(samples, ({ operation }) => operation)
  return Object.fromEntries(
    byOperation.entries().map(([operation, ofOperation]) => {
      const bySite = Map.groupBy(ofOperation, ({ site }) => site).values()
      const fastestMs = bySite.map((ofSite) => Math.min(...ofSite.map(({ ms }) => ms)))
      return [operation, Math.max(...fastestMs) / ROUND_TRIP_MS]
    }),
  )
}

async function measureAtQuorum(rig: Rig, rounds: number): Promise<Sample[]> {
  rig.network.roundTrips = uniformRoundTrips(0)
  await startSiteServers(rig, { CASSANDRA_CONSISTENCY: 'QUORUM', SESSION_TTL_SECONDS: String(TTL_SECONDS) })
  await measure(rig, (client) => client.warmUp(rounds))
  rig.network.roundTrips = uniformRoundTrips(ROUND_TRIP_MS)
  return measure(rig, (client) => client.playNewSessions(rounds))
}

async function measure(rig: Rig, play: (client: Client) => Promise<void>): Promise<Sample[]> {
  const clients = SITES.flatMap((site) =>
    Array.from({ length: CLIENTS_PER_SITE }, () => new Client(site, rig.url(site))),
  )
  // Clients that ran in step would queue for the CPU, which all sites share here.
  const staggerMs = rig.network.roundTripMs('eu', 'us') / clients.length
  await Promise.all(clients.map((client, index) => sleep(index * staggerMs).then(() => play(client))))
  return clients.flatMap(({ samples }) => samples)
}

async function measureSdk(rig: Rig, rounds: number): Promise<Sample[]> {
  const samples: Sample[] = []
  for (const site of SITES) {
    await using players = await Players.start(rig, site)
    // The first visit warms up the process.
    for (let round = 0; round <= rounds; round++) {
      const { beganAtMs, liveAtMs, error } = await players.call('visit', true)
      if (liveAtMs === undefined) throw new Error(`a player in ${site} could not connect: ${error}`)
      if (round > 0) samples.push({ operation: 'connect_to_live', site, ms: liveAtMs - beganAtMs })
    }
  }
  return samples
}

import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { runCampaign } from '#support/crash/campaign.ts'
import { Servers, type Victim } from '#support/crash/servers.ts'
import { tableHead, tableRow } from '#support/crash/table.ts'
import type { CassandraCluster, ClusterNode } from '#support/cassandra/cluster.ts'
import { ownCassandra } from '#support/cassandra/own.ts'

const USERS_PER_ROUND = 30
const SEED = 4
const STATEMENT_TIMEOUT_SECONDS = 2
/** Long enough that Cassandra runs statements that have already timed out. */
const FREEZE_MS = 3_000
const BETWEEN_FAULTS_MS = 1_000

let cluster: CassandraCluster
let servers: Servers

beforeAll(async () => {
  cluster = await ownCassandra({})
  servers = await Servers.start({
    STORAGE: 'cassandra',
    CASSANDRA_HOSTS: cluster.hosts.join(','),
    CASSANDRA_TIMEOUT_SECONDS: String(STATEMENT_TIMEOUT_SECONDS),
  })
})

afterAll(async () => {
  await servers?.close()
  await cluster?.stop()
})

function freezeThenKill(node: ClusterNode): Victim {
  return {
    name: 'cassandra',
    async harm() {
      node.pause()
      await sleep(FREEZE_MS)
      node.resume()
      await sleep(BETWEEN_FAULTS_MS)
      await node.kill()
    },
    recover: () => node.start(),
  }
}

it('[CRS-1, CRS-2] every response stays valid when servers are killed, and Cassandra is frozen and killed, under load', async () => {
  const stores = cluster.nodes.map(freezeThenKill)
  const rounds = await runCampaign({
    seed: SEED,
    // The round disrupts both a server and Cassandra. `npm run test:crash` runs more rounds.
    rounds: 1,
    usersPerRound: USERS_PER_ROUND,
    servers,
    stores,
  })

  const table = [`seed ${SEED}`, tableHead(), ...rounds.map(tableRow)].join('\n')
  expect({ violations: rounds.flatMap(({ violations }) => violations), table }).toEqual({
    violations: [],
    table,
  })
  for (const { acknowledged } of rounds) expect(acknowledged).toBeGreaterThan(USERS_PER_ROUND)
  expect(rounds.flatMap(({ harmed }) => harmed)).toContain('cassandra')
  expect(rounds.at(-1)?.unanswered).not.toEqual([])
})

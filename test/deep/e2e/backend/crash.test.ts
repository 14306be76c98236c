import { afterEach, expect, it } from '@jest/globals'
import { type RoundReport, runCampaign } from '#support/crash/campaign.ts'
import { type Harm, HARMS, Servers } from '#support/crash/servers.ts'
import { tableHead, tableRow } from '#support/crash/table.ts'

/** These campaigns are short. `npm run test:crash` runs more rounds and also disrupts Cassandra. */
const USERS_PER_ROUND = 60
/** Within two rounds, this seed kills one server, freezes another and partitions main. */
const SEED_OF_ALL_HARMS = 7
/** On a busy machine, a kill can miss the window between response and commit, so the test tries several seeds. */
const SEEDS_OF_KILLS = [4, 5, 6, 7, 8, 9, 10, 11]
const UNSAFE = new URL('../../contract/support/unsafe-lmdb.ts', import.meta.url).href

let servers: Servers

afterEach(() => servers.close())

function campaign(seed: number, rounds: number, harms: readonly Harm[]): Promise<RoundReport[]> {
  return runCampaign({ seed, rounds, usersPerRound: USERS_PER_ROUND, servers, harms })
}

it('[CRS-1, CRS-2] every response stays valid when servers on one embedded store are killed, frozen and partitioned under load', async () => {
  servers = await Servers.start({}, true)
  const rounds = await campaign(SEED_OF_ALL_HARMS, 2, HARMS)
  const table = [`seed ${SEED_OF_ALL_HARMS}`, tableHead(), ...rounds.map(tableRow)].join('\n')
  expect({ violations: rounds.flatMap(({ violations }) => violations), table }).toEqual({
    violations: [],
    table,
  })
  for (const { acknowledged } of rounds) expect(acknowledged).toBeGreaterThan(USERS_PER_ROUND)
  expect(rounds.flatMap(({ harmed }) => harmed)).toEqual(['eu', 'main cut off', 'us frozen'])
})

it('[SIM-13] the checker catches servers that respond before they write', async () => {
  servers = await Servers.start({ NODE_OPTIONS: `--import ${UNSAFE}`, UNSAFE_LMDB: 'does-not-wait' })
  for (const seed of SEEDS_OF_KILLS) {
    const [round] = await campaign(seed, 1, ['kill'])
    if (round && round.violations.length > 0) return
  }
  throw new Error(`no fault was found with ${SEEDS_OF_KILLS.length} seeds`)
})

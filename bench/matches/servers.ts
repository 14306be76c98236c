import { setTimeout as sleep } from 'node:timers/promises'
import type { TestKeyspace } from '../../test/support/cassandra/keyspaces.ts'
import { DUEL_QUEUES } from '../../test/support/queues.ts'
import type { ServerProcess } from '../../test/support/server-process.ts'
import { allMatched, matchErrors, type WaitingPlayer } from '../../test/support/waiting-player.ts'
import { median, percentile } from '../statistics.ts'
import { type Cluster, inParallel, sumMetric } from '../../test/support/load/server-cluster.ts'
import type { Row } from './report.ts'

const THROUGHPUT_ROUNDS = 3
const THROUGHPUT_TICKETS = 2_000
/** Full rounds would saturate the CPU, and leave Java's compiler too little time to warm up Cassandra. */
const WARM_UP_TICKETS = 20
const CONTESTED_TICKETS = 1_200
const PAIRS = 200
const CONCURRENT_PAIRS = 8
/** Long enough for the server to poll every ticket at least once. */
const POLL_WAIT_MS = 2_500

/** Measures from the first `PUT` until every player's socket has received a match. */
export async function measureThroughput(
  cluster: Cluster,
  server: ServerProcess,
  store: string,
  warmUpMs: number,
): Promise<Row> {
  async function matchAll(count: number): Promise<number> {
    const players = await cluster.replacePlayers(count, server)
    const startedAtMs = performance.now()
    await inParallel(players, (player) => player.play())
    await allMatched(players)
    return count / secondsUntilMatched(players, startedAtMs, 1)
  }

  const warmAtMs = performance.now() + warmUpMs
  while (performance.now() < warmAtMs) await matchAll(WARM_UP_TICKETS)

  const rates: number[] = []
  while (rates.length < THROUGHPUT_ROUNDS) rates.push(await matchAll(THROUGHPUT_TICKETS))
  console.error(`  tickets per second in each round: ${rates.map(Math.round).join(', ')}`)

  const ticketsPerSecond = median(rates)
  return {
    scenario: `1v1 throughput on ${store}`,
    result: `${ticketsPerSecond.toFixed(0)} tickets per second`,
    values: { ticketsPerSecond },
  }
}

export async function measureLatency(cluster: Cluster, server: ServerProcess, store: string): Promise<Row> {
  const samples: number[] = []
  async function play({ player, pool }: Pair): Promise<void> {
    const startedAtMs = performance.now()
    await player.play({ pool })
    await allMatched([player])
    samples.push(secondsUntilMatched([player], startedAtMs, 1))
  }
  await inParallel(await queueOpponents(cluster, server), play, CONCURRENT_PAIRS)
  const p99Seconds = percentile(samples, 0.99)
  return {
    scenario: `Play to match with a waiting opponent, on ${store}`,
    result: `p99 ${p99Seconds.toFixed(2)} s`,
    values: { p99Seconds },
    target: { description: 'Under 2 s', isMet: p99Seconds < 2 },
  }
}

/**
 * Kills the main server while it is the matcher for the waiting opponents. No match is possible until another server
 * takes over.
 */
export async function measureMatcherLoss(
  cluster: Cluster,
  main: ServerProcess,
  eu: ServerProcess,
): Promise<Row> {
  const pairs = await queueOpponents(cluster, eu)
  await sleep(POLL_WAIT_MS)
  const killedAtMs = performance.now()
  await main.kill()
  await inParallel(pairs, ({ player, pool }) => player.play({ pool }))
  const players = pairs.flatMap(({ player, opponent }) => [player, opponent])
  // After a timeout, the unmatched tickets are reported as lost.
  await allMatched(players).catch(() => {})
  const values = {
    firstSeconds: secondsUntilMatched(players, killedAtMs, 1 / players.length),
    lastSeconds: secondsUntilMatched(players, killedAtMs, 1),
    lost: players.filter(({ matches }) => matches.size === 0).length,
  }
  return {
    scenario: 'The matcher is killed',
    result: `First match after ${values.firstSeconds.toFixed(1)} s, last after ${values.lastSeconds.toFixed(1)} s, ${values.lost} of ${players.length} tickets lost`,
    values,
    target: {
      description: 'Resumes within 10 s, none lost',
      isMet: values.firstSeconds < 10 && values.lost === 0,
    },
  }
}

export async function measureTwoMatchers(cluster: Cluster, keyspace: TestKeyspace): Promise<Row> {
  // A server offers tickets only to servers that define the queue alike, so a different setting gives us two matchers.
  const first = await cluster.addServer({ INSTANCE_ID: 'first' })
  const second = await cluster.addServer({
    INSTANCE_ID: 'second',
    MATCH_QUEUES: { duel: { ...DUEL_QUEUES.duel, max_minutes: 600 } },
  })
  const players = await cluster.replacePlayers(CONTESTED_TICKETS, first)
  using tabs = new DisposableStack()
  for (const player of players) tabs.use(player.openTab(second.url))
  await inParallel(players, (player) => player.play())
  await allMatched(players)
  const rows = await keyspace.cql('SELECT data FROM KS.matches')
  const values = {
    errors: matchErrors(players, rows).length,
    voided: rows.filter((row) => JSON.parse(row['data']).status === 'void').length,
  }
  return {
    scenario: 'Two concurrent matchers on Cassandra',
    result: `${values.errors} of ${players.length} tickets matched twice, ${values.voided} conflicting matches voided`,
    values,
    // Without a void match, the matchers never competed for a ticket, and the run proves nothing.
    target: { description: 'None matched twice', isMet: values.errors === 0 && values.voided > 0 },
  }
}

/** Counts store operations instead of measuring time, because the count does not depend on the machine. */
export async function measureStartsWithoutQueues(cluster: Cluster): Promise<Row> {
  const server = await cluster.addServer({ MATCH_QUEUES: '' })
  const { length: starts } = await cluster.replacePlayers(PAIRS, server)
  await sleep(POLL_WAIT_MS)
  const operations = await sumMetric(server, /store_duration_seconds_count.*(ticket|matches|report)/)
  return {
    scenario: 'Starts and live feeds without a queue file',
    result: `${operations} extra store operations for ${starts} players`,
    values: { operations },
    target: { description: 'None', isMet: operations === 0 },
  }
}

interface Pair {
  readonly player: WaitingPlayer
  readonly opponent: WaitingPlayer
  readonly pool: string
}

/** Connects pairs of players, and puts each pair's opponent in the queue with a private pool. */
async function queueOpponents(cluster: Cluster, server: ServerProcess): Promise<Pair[]> {
  const players = await cluster.replacePlayers(2 * PAIRS, server)
  const pairs = players.slice(0, PAIRS).flatMap((player, index) => {
    const opponent = players[PAIRS + index]
    return opponent ? { player, opponent, pool: opponent.userId } : []
  })
  await inParallel(pairs, ({ opponent, pool }) => opponent.play({ pool }))
  return pairs
}

/** Returns the time until the given fraction of the players had a match. */
function secondsUntilMatched(players: readonly WaitingPlayer[], sinceMs: number, fraction: number): number {
  const times = players.map(({ matchedAtMs = Infinity }) => matchedAtMs - sinceMs)
  return percentile(times, fraction) / 1000
}

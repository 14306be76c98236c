import { randomUUID } from 'node:crypto'
import { tmpdir } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { signPlayerToken } from '../../src/backend/auth/player-tokens.ts'
import { connect } from '../../src/client/index.ts'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import type { Row } from '../matches/report.ts'
import { Cluster, sumMetric } from '../../test/support/load/server-cluster.ts'
import { median, percentile } from '../statistics.ts'
import { invalidFlood, matchFlood, startFlood, ticketFlood } from './flood.ts'
import { PLAYER_KEY, QUEUES, QuizTable } from './quiz.ts'

const SETTINGS = { PLAYER_KEY, MATCH_QUEUES: QUEUES }
const BURST_PLAYERS = 50
const MATCH_WRITES = /store_duration_seconds_count.*write_matches/
const STORE_LIMIT = /store_limit/
const FLOOD_INTERVAL_MS = 2_000
const STARTS = 100
const START_INTERVAL_MS = 100

export async function* measureBurst(): AsyncGenerator<Row> {
  await using store = await startCassandraStore()
  await using cluster = new Cluster(tmpdir(), store.env)
  const server = await cluster.addServer(SETTINGS)
  const token = await cluster.operatorToken()
  using table = await QuizTable.start(Array.from({ length: BURST_PLAYERS }, () => ({ url: server.url })))

  const round = await table.waitForLastMoment()
  const writesBefore = await sumMetric(server, MATCH_WRITES, token)
  const answers = await table.answer(round)
  const writes = (await sumMetric(server, MATCH_WRITES, token)) - writesBefore

  const failed = answers.filter(({ isAccepted }) => !isAccepted).length
  const slowestMs = Math.max(...answers.map(({ ms }) => ms))
  yield {
    scenario: `${BURST_PLAYERS} moves at once through one server`,
    result: `${writes} writes, ${failed} moves failed, the slowest took ${slowestMs.toFixed(0)} ms`,
    values: { writes, failed, slowestMs },
    target: {
      description: 'At most 10 writes, none fails',
      isMet: writes > 0 && writes <= 10 && failed === 0,
    },
  }
}

export async function* measureFloods(): AsyncGenerator<Row> {
  await using store = await startCassandraStore()
  await using cluster = new Cluster(tmpdir(), store.env)
  const main = await cluster.addServer(SETTINGS)
  const peers = await Promise.all(
    ['second', 'third'].map((INSTANCE_ID) => cluster.addServer({ ...SETTINGS, INSTANCE_ID })),
  )
  const token = await cluster.operatorToken()
  const urls = [main, ...peers].map(({ url }) => url)
  using table = await QuizTable.start([{ url: main.url }, { url: main.url }])

  // The first starts warm up the server and Cassandra.
  await measureStarts(main.url)

  const floods = {
    'invalid requests': invalidFlood(randomUUID()),
    'requests for its ticket': ticketFlood(randomUUID()),
    'requests for its match': matchFlood(table),
  }
  for (const [name, flood] of Object.entries(floods)) {
    const quiet = await measureStarts(main.url)
    await using _ = startFlood(flood, urls, FLOOD_INTERVAL_MS)
    await sleep(3 * FLOOD_INTERVAL_MS)
    const { medianMs, p90Ms, failed } = await measureStarts(main.url)
    const limit = await sumMetric(main, STORE_LIMIT, token)

    yield {
      scenario: `One account floods three servers with ${name}`,
      result:
        `Others' starts take ${medianMs.toFixed(0)} ms instead of ${quiet.medianMs.toFixed(0)} ` +
        `(p90 ${p90Ms.toFixed(0)} instead of ${quiet.p90Ms.toFixed(0)}), ${failed} failed, store limit ${limit}`,
      values: { medianMs, p90Ms, failed, limit },
      target: {
        description: 'At most twice the median, none fails',
        isMet: medianMs <= 2 * quiet.medianMs && failed === 0,
      },
    }
  }
}

/** Starts sessions at a fixed rate, so that a slow start does not reduce the number of samples. */
async function measureStarts(url: string) {
  async function start(delayMs: number): Promise<number> {
    await sleep(delayMs)
    const userId = randomUUID()
    const client = await connect(url, { token: signPlayerToken(PLAYER_KEY, userId) })

    const startedAtMs = performance.now()
    const session = await client.start(userId)
    session.disconnect()
    return performance.now() - startedAtMs
  }

  const starts = await Promise.allSettled(
    Array.from({ length: STARTS }, (_, index) => start(index * START_INTERVAL_MS)),
  )
  const timesMs = starts.flatMap((result) => (result.status === 'fulfilled' ? result.value : []))
  return { medianMs: median(timesMs), p90Ms: percentile(timesMs, 0.9), failed: STARTS - timesMs.length }
}

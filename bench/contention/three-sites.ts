import { writeQueueFile } from '../../test/support/queues.ts'
import { type Site, SITES } from '../../test/support/sites/addresses.ts'
import { REALISTIC_ROUND_TRIPS, uniformRoundTrips } from '../../test/support/sites/network.ts'
import { Rig } from '../../test/support/sites/rig.ts'
import type { Row } from '../matches/report.ts'
import { median, percentile } from '../statistics.ts'
import { matchFlood, startFlood } from './flood.ts'
import { type Answer, PLAYER_KEY, QUEUES, QuizTable } from './quiz.ts'

const ROUNDS = 5
const FLOOD_INTERVAL_MS = 70

interface LatencyLimit {
  readonly description: string
  readonly p99Ms: number
}

const TARGET: LatencyLimit = { description: 'Target: p99 within 2 s', p99Ms: 2_000 }
const LARGE_MATCH_LIMIT: LatencyLimit = { description: 'Regression limit: p99 within 2.4 s', p99Ms: 2_400 }

export async function* measureSites(): AsyncGenerator<Row> {
  const rig = await Rig.start()
  try {
    await rig.startServers({ PLAYER_KEY, MATCH_QUEUES: writeQueueFile(rig.folder, QUEUES) })
    // Cassandra needs some traffic to warm up, and to learn which replica is nearest.
    await measureQuiz(rig, SITES.length)

    yield await measureQuiz(rig, 8)
    yield await measureQuiz(rig, 30, LARGE_MATCH_LIMIT)
    yield await measureHostileOpponent(rig)
  } finally {
    await rig.stop()
  }
}

async function measureQuiz(rig: Rig, length: number, limit = TARGET): Promise<Row> {
  const sites = Array.from({ length }, () => SITES)
    .flat()
    .slice(0, length)
  using table = await startTable(rig, sites)
  return await playRounds(
    `${length} players on three sites move 2 s before the deadline`,
    table,
    table.players,
    limit,
  )
}

/** The honest player is at the site whose writes take longest. */
async function measureHostileOpponent(rig: Rig): Promise<Row> {
  using table = await startTable(rig, ['asia', 'eu'])
  await using _ = startFlood(matchFlood(table), [rig.url('eu'), rig.url('us')], FLOOD_INTERVAL_MS)
  return await playRounds('A player moves while the opponent floods the two other sites', table, [table.host])
}

/** Seats the players without delays, to save time. */
async function startTable(rig: Rig, sites: readonly Site[]): Promise<QuizTable> {
  rig.network.roundTrips = uniformRoundTrips(0)
  const table = await QuizTable.start(sites.map((region) => ({ url: rig.url(region), region })))
  rig.network.roundTrips = REALISTIC_ROUND_TRIPS
  return table
}

async function playRounds(
  scenario: string,
  table: QuizTable,
  players: QuizTable['players'],
  limit = TARGET,
): Promise<Row> {
  const answers: Answer[] = []
  for (let count = 0; count < ROUNDS; count++)
    answers.push(...(await table.answer(await table.waitForLastMoment(), players)))

  const timesMs = answers.map(({ ms }) => Math.round(ms))
  const rejected = answers.filter(({ isAccepted }) => !isAccepted).length
  const p99Ms = percentile(timesMs, 0.99)
  const timerMs = Math.round(Math.max(...table.timerDelaysMs))
  return {
    scenario,
    result: `${rejected} of ${answers.length} rejected, median ${median(timesMs)} ms, p99 ${p99Ms} ms, timers seen within ${timerMs} ms`,
    values: { rejected, p99Ms, timerMs },
    target: {
      description: `None rejected. ${limit.description}`,
      isMet: rejected === 0 && p99Ms <= limit.p99Ms,
    },
  }
}

import { POLL_CYCLE_SECONDS } from '../../test/support/load/deployment.ts'
import { atMost, type Check, formatChecks, meetsTargets, regressionLimit, report } from '../load/scenario.ts'
import type { Part } from '../part.ts'
import { percentile } from '../statistics.ts'
import { startMeteredCluster } from './metered-cluster.ts'
import { LOG_ENTRY_BYTES } from './rules.ts'

const MATCHES_PER_GROUP = 50
/** The last of these moves stores a match's second chunk. */
const LOGGED_MOVES = 45
/** Until the servers and Cassandra have compiled their code, the moves saturate two cores. */
const WARM_UP = { rounds: 120, intervalMs: 500 }

/** Measures what the players of rules matches cost. */
export const play: Part = async ({ directory }) => {
  console.error('\nCounting statements, bytes and messages')
  const checks = await checkTraffic(directory)

  return {
    markdown: formatChecks(checks),
    json: { checks },
    meetsTargets: meetsTargets(checks),
  }
}

export async function checkTraffic(directory: string): Promise<Check[]> {
  await using cluster = await startMeteredCluster(directory, MATCHES_PER_GROUP)
  const idle = cluster.perIdlePlayerSecond
  await cluster.measureMoves(WARM_UP)
  const move = await cluster.measureMoves({ rounds: POLL_CYCLE_SECONDS, intervalMs: 1_000 })
  const statementsPerTimer = await cluster.measureTimers()
  const bytesPerFirstScore = await cluster.measureScores({ rounds: 1, intervalMs: 3_000 })
  const bytesPerScore = await cluster.measureScores({ rounds: 10, intervalMs: 1_500 })
  const loggedMove = await cluster.measureMoves(
    { rounds: LOGGED_MOVES, intervalMs: 1_000 },
    MATCHES_PER_GROUP,
    1,
  )
  const logReadMs = await cluster.measureLogRead(5_000)
  const withLog = `Statements per move with ${LOG_ENTRY_BYTES} bytes of log`

  return [
    atMost('Statements per move, on one server', move.oneServerStatements, 1.2),
    atMost('Statements per move, on two servers', move.twoServerStatements, 1.2),
    atMost(`${withLog}, on one server`, loggedMove.oneServerStatements, 1.2),
    atMost(`${withLog}, on two servers`, loggedMove.twoServerStatements, 1.2),
    atMost('Time to read a log of 5,000 entries', logReadMs, 2_000, ' ms'),
    atMost('Statements per timer, on two servers', statementsPerTimer, 1.2),
    atMost(
      'Statements per second for an idle player in a match, on one server',
      idle.oneServerStatements,
      0.3,
    ),
    atMost(
      'Statements per second for an idle player in a match, on two servers',
      idle.twoServerStatements,
      0.3,
    ),
    report("Bytes per move to each of the match's two servers", move.involvedBytes),
    report('The same with a log', loggedMove.involvedBytes),
    atMost('Bytes per move to an uninvolved server', move.uninvolvedBytes, 10),
    atMost('Bytes per unwatched score to an uninvolved server', bytesPerScore, 10),
    report("The same for a player's first score", bytesPerFirstScore),
    regressionLimit(
      'An opponent on another server sees a move after the mover (p90)',
      percentile(move.opponentDelaysMs, 0.9),
      35,
      ' ms',
    ),
    atMost('Messages per second from an idle player outside a match', idle.bystanderMessages, 0.25),
  ]
}

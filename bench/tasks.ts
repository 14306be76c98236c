// `npm run bench -- tasks` measures a computer's moves on Cassandra. See bench/README.md.
import { setTimeout as sleep } from 'node:timers/promises'
import { CapacityProxy, sumCounts } from '../test/support/capacity-proxy.ts'
import { startCassandraStore } from '../test/support/load/cassandra-store.ts'
import { startTaskDeployment } from '../test/support/tasks/deployment.ts'
import { atMost, type Check, formatChecks, meetsTargets } from './load/scenario.ts'
import { createMany } from './play/players.ts'
import { inRounds } from './play/table.ts'
import { percentile } from './statistics.ts'

const MATCHES = 20
/** Long enough for the sweep to handle each match's first reminder. */
const LIVE_PACE = { rounds: 30, intervalMs: 4_000 }
/** Omits what a server without matches also sends, such as the polls and cursor saves of its sweeps. */
const MATCH_STATEMENTS = / (matches|match_log)$|^INSERT match_reminders$/
/** A server reads a new socket's session and ticket a second time after 2 s. */
const SETTLE_MS = 3_000
/** By then, the sweep has handled the reminder of a task in an asynchronous match. */
const SWEPT_MS = 60_000

await using store = await startCassandraStore()
using proxy = await CapacityProxy.start(store.env.CASSANDRA_HOSTS)
const env = { ...store.env, CASSANDRA_HOSTS: proxy.address }
// Two of the servers are killed.
await using deployment = await startTaskDeployment([env, env, env])

type Player = Awaited<ReturnType<typeof deployment.startAlone>>

const checks = [
  ...(await measureAsync()),
  ...(await measureLive()),
  await measureTakeover(true),
  await measureTakeover(false),
]
console.log(formatChecks(checks))
if (!meetsTargets(checks)) process.exitCode = 1

async function measureLive(): Promise<Check[]> {
  const players = await startPlayers('live')
  const delaysMs = await inRounds(players, LIVE_PACE, moveAndWaitForComputer)
  const statements = statementsPerAnswer(delaysMs.length)
  await Promise.all(players.map(({ match }) => match.leave()))

  return [
    atMost("From sending a move to seeing the computer's (p90)", percentile(delaysMs, 0.9), 100, ' ms'),
    atMost("Statements per computer's move, live", statements, 1.2),
  ]
}

/** Measures the most expensive case, in which no two tasks share a reminder. */
async function measureAsync(): Promise<Check[]> {
  const players = await startPlayers('daily')
  await inRounds(players, { ...LIVE_PACE, rounds: 1 }, moveAndWaitForComputer)
  for (const { session } of players) session.disconnect()
  await sleep(SWEPT_MS)

  return [atMost("Statements per computer's move, asynchronous", statementsPerAnswer(MATCHES), 7)]
}

async function measureTakeover(isConnected: boolean): Promise<Check> {
  const { session, match } = await deployment.startAlone('live')
  const earlierCalls = deployment.calls.length
  await match.move({ task: 'think' })
  const { server } = await deployment.waitForCall(earlierCalls)

  await server.kill()
  // This is the slowest case, because the server has not seen the player leave.
  if (!isConnected) session.disconnect()
  const killedAtMs = performance.now()
  const retry = await deployment.waitForCall(earlierCalls + 1)
  const seconds = (performance.now() - killedAtMs) / 1_000
  retry.answer()

  const name = `A task resumes after its server is killed, with ${isConnected ? 'the player' : 'nobody'} connected`
  return atMost(name, seconds, isConnected ? 15 : 90, ' s')
}

async function startPlayers(queue: 'live' | 'daily'): Promise<Player[]> {
  const players = await createMany(MATCHES, () => deployment.startAlone(queue))
  await sleep(SETTLE_MS)
  proxy.takeCounts()
  return players
}

/** The hook answers at once, so the returned time includes both writes, and no thinking. */
async function moveAndWaitForComputer({ match }: Player): Promise<number> {
  const task = match.state?.length ?? 0
  const answered = Promise.withResolvers<void>()
  const stopListening = match.on('change', ({ state }) => state?.includes(task) && answered.resolve())

  const startMs = performance.now()
  await Promise.all([match.move({ task }), answered.promise])
  stopListening()
  return performance.now() - startMs
}

/** Counts everything except the write of the player's move. */
function statementsPerAnswer(answers: number): number {
  return sumCounts(proxy.takeCounts(), MATCH_STATEMENTS) / answers - 1
}

import { setTimeout as sleep } from 'node:timers/promises'
import { ASYNC_POLICY } from '../../src/backend/matches/policy.ts'
import { parseReminder, shardName, SHARDS, topicName } from '../../src/backend/matches/reminders/reminders.ts'
import { atMost, type Check, formatValue, regressionLimit, report } from '../load/scenario.ts'
import type { State } from '../play/rules.ts'
import { inRounds, type Table } from '../play/table.ts'
import { percentile } from '../statistics.ts'
import { ASYNC_QUEUE, type Deployment } from './deployment.ts'
import type { AsyncOptions } from './options.ts'
import { Pair } from './players.ts'
import { createTemplate, readMatches, seedMatches } from './stored-matches.ts'

const LIVE_MATCHES = 10
const ROUND = { rounds: 1, intervalMs: 1_000 }
const MAX_UPTIME_SECONDS = 300
/** The deadlines are due after this time, and one more millisecond for each match that must be seeded. */
const LEAD_MS = 8_000
/** A notification follows its turn within 30 s, unless there is a backlog. */
const NOTIFICATION_WAIT_MS = 60_000

/** Each timer passes the turn, so a match's turn number counts how often it has fired. */
export async function measureDeadlines(
  deployment: Deployment,
  { deadlines }: AsyncOptions,
): Promise<Check[]> {
  using stack = new DisposableStack()
  const latenciesMs: number[] = []
  const startLiveMatches = () =>
    Promise.all(
      Array.from({ length: LIVE_MATCHES }, async () => {
        const pair = await stack.use(new Pair(deployment)).connect()
        return pair.startLiveMatch()
      }),
    )

  /** Returns the time at which the condition was met, or Infinity if that has not happened by `limitMs`. */
  async function playUntil(tables: Table[], limitMs: number, isDone: () => boolean | Promise<boolean>) {
    while (Date.now() < limitMs) {
      const timings = await inRounds(tables, ROUND, (table) => table.move())
      latenciesMs.push(...timings.map(({ moverMs, opponentMs }) => Math.max(moverMs, opponentMs)))
      if (await isDone()) return Date.now()
    }
    return Infinity
  }

  const template = await createTemplate(deployment)
  let tables = await startLiveMatches()
  const dueAtMs = Date.now() + LEAD_MS + deadlines
  const matchIds = await seedMatches(deployment, template, Array<number>(deadlines).fill(dueAtMs))
  if (Date.now() > dueAtMs) throw new Error('the matches were not seeded before their deadline')
  await sleep(dueAtMs - Date.now())

  async function countFirings(): Promise<number[]> {
    const matches = await readMatches(deployment, matchIds)
    return matches.map(({ stateJson }) => (JSON.parse(stateJson) as State).turn)
  }

  // Apart from the live moves, each write of a match is a timer.
  let writes = 0
  deployment.proxy.takeCounts()
  await playUntil(tables, dueAtMs + MAX_UPTIME_SECONDS * 1_000, () => {
    writes += deployment.proxy.takeCounts().get('UPDATE matches') ?? 0
    return writes - latenciesMs.length >= deadlines / 2
  })
  await deployment.killServers()
  const uptimeBeforeMs = Date.now() - dueAtMs
  const firedBefore = (await countFirings()).filter((count) => count > 0).length
  console.error(`  killed every server after ${(uptimeBeforeMs / 1_000).toFixed(0)} s`)

  // The uptime includes the time that the servers need to start.
  const originMs = Date.now() - uptimeBeforeMs
  await deployment.restartServers()
  tables = await startLiveMatches()
  const limitMs = originMs + MAX_UPTIME_SECONDS * 1_000
  const doneAtMs = await playUntil(tables, limitMs, () => hasSweepPassed(deployment, dueAtMs))

  const countUnnotified = () => matchIds.filter((id) => !deployment.notifiedMatchIds.has(id)).length
  await playUntil(tables, Date.now() + NOTIFICATION_WAIT_MS, () => countUnnotified() === 0)
  const firedOnce = (await countFirings()).filter((count) => count === 1).length

  const uptimeName = `Uptime until ${formatValue(deadlines, ' deadlines')} have fired`
  return [
    atMost(uptimeName, (doneAtMs - originMs) / 1_000, MAX_UPTIME_SECONDS, ' s'),
    report('Deadlines that had fired when every server was killed', firedBefore),
    atMost('Deadlines that did not fire exactly once', deadlines - firedOnce, 0),
    atMost('Turns after those deadlines that were not notified', countUnnotified(), 0),
    regressionLimit('The slowest live move meanwhile', percentile(latenciesMs, 1), 1_500, ' ms'),
    report('The median live move meanwhile', percentile(latenciesMs, 0.5), ' ms'),
  ]
}

/** A cursor passes a reminder only after its check has succeeded. */
async function hasSweepPassed({ keyspace }: Deployment, atMs: number): Promise<boolean> {
  const shards = Array.from({ length: SHARDS }, (_, shard) =>
    shardName(topicName(ASYNC_QUEUE, ASYNC_POLICY, 'deadlines'), shard),
  )
  const cursors = await keyspace.cql('SELECT data FROM KS.match_cursors WHERE shard IN ?', [shards])
  return cursors.filter((row) => parseReminder(row['data']).dueAtMs > atMs).length === SHARDS
}

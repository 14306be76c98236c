import { setTimeout as sleep } from 'node:timers/promises'
import { sumCounts } from '../../test/support/capacity-proxy.ts'
import { eventually } from '../../test/support/eventually.ts'
import { atLeast, atMost, type Check, formatValue, regressionLimit, report } from '../load/scenario.ts'
import { createMany } from '../play/players.ts'
import { inRounds } from '../play/table.ts'
import { median, percentile } from '../statistics.ts'
import type { Deployment } from './deployment.ts'
import type { AsyncOptions } from './options.ts'
import { Pair } from './players.ts'
import { TURN_MS } from './rules.ts'
import { createTemplate, readMatches, seedMatches } from './stored-matches.ts'

/** Omits what a server without matches also sends, such as the polls and cursor saves of its sweeps. */
const MATCH_STATEMENTS = / (tickets|matches|match_log)$|^INSERT match_reminders$/
const CURSOR_SAVES = /^UPDATE match_cursors$/

const MATCHES = 20
/** One move in each match, within a player's limit of five moves per second. */
const ONE_PLAYER_PACE = { rounds: 1, intervalMs: MATCHES * 250 }
/** A server reads a new socket's session and ticket a second time after 2 s. */
const SETTLE_MS = 3_000
/** Covers the statements that follow a response, such as a cursor save. */
const AFTERMATH_MS = 300
/** Long enough to start all matches and make their moves. */
const FIRST_TURN_MS = 30_000
/** No sleeping match is due before the run ends. */
const MIN_SLEEP_MS = 30 * 60_000
/** Statements per second. It is slow enough to stall the store between two statements. */
const TRICKLE = 20
const STALL_MS = 500

export async function measureLive(deployment: Deployment, { seconds }: AsyncOptions): Promise<Check[]> {
  using stack = new DisposableStack()
  const pairs = await createMany(MATCHES, () => stack.use(new Pair(deployment)).connect())
  await sleep(SETTLE_MS)

  // The median omits the starts that coincide with another match's poll.
  const tables = []
  const perTicket = []
  for (const pair of pairs) {
    deployment.proxy.takeCounts()
    tables.push(await pair.startLiveMatch())
    await sleep(AFTERMATH_MS)
    perTicket.push(sumCounts(deployment.proxy.takeCounts(), MATCH_STATEMENTS) / 2)
  }

  const moves = await inRounds(tables, { rounds: seconds, intervalMs: 1_000 }, (table) => table.move())
  const perMove = sumCounts(takeCounts(deployment), MATCH_STATEMENTS) / moves.length
  await Promise.all(tables.map((table) => table.move({ endsMatch: true })))

  return [
    atMost('Statements per live ticket', median(perTicket), 7),
    atMost('Statements per live move', perMove, 1.2),
  ]
}

/**
 * Measures the most expensive move: no server has the match in memory, and its reminder is renewed before
 * the next move.
 */
export async function measureMoves(deployment: Deployment): Promise<Check[]> {
  using pair = await new Pair(deployment).connect()
  const matchIds = await pair.startAsyncMatches(MATCHES, { firstTurnMs: FIRST_TURN_MS })
  await pair.each((player) => player.watchList())
  await sleep(SETTLE_MS)

  deployment.proxy.takeCounts()
  await inRounds(matchIds, ONE_PLAYER_PACE, (id) => pair.table(id).move())
  pair[Symbol.dispose]()

  await eventually('every turn is notified', () =>
    matchIds.every((id) => deployment.notifiedMatchIds.has(id)),
  )
  await eventually('every reminder is renewed', async () => {
    const matches = await readMatches(deployment, matchIds)
    return matches.every(({ remindAtMs = 0 }) => remindAtMs > Date.now() + TURN_MS / 2)
  })
  await sleep(AFTERMATH_MS)

  const counts = takeCounts(deployment)
  const perMove = (pattern: RegExp) => sumCounts(counts, pattern) / MATCHES
  const statements = perMove(MATCH_STATEMENTS)
  return [
    // One more statement per move exceeds this limit.
    regressionLimit(
      'Statements per move, with its notification and reminders',
      statements + perMove(CURSOR_SAVES),
      11,
    ),
    report('The same without cursor saves', statements),
  ]
}

export async function measureSleeping(deployment: Deployment, options: AsyncOptions): Promise<Check[]> {
  const { sleeping, seconds } = options
  const countIdle = async () => {
    deployment.proxy.takeCounts()
    await sleep(seconds * 1_000)
    return takeCounts(deployment)
  }

  const before = await countIdle()
  const firstMs = Date.now() + MIN_SLEEP_MS
  const stepMs = Math.floor((TURN_MS - MIN_SLEEP_MS) / sleeping)
  const deadlinesMs = Array.from({ length: sleeping }, (_, index) => firstMs + index * stepMs)
  await seedMatches(deployment, await createTemplate(deployment), deadlinesMs)
  await sleep(SETTLE_MS)
  const after = await countIdle()

  // The totals differ by chance, because the intervals of the polls have jitter.
  const name = `Statements per second for ${formatValue(sleeping, ' sleeping matches')}`
  return [
    atMost(name, sumCounts(after, MATCH_STATEMENTS) / seconds, 0),
    report(
      'All statements per second of two idle servers, without those matches',
      sumCounts(before) / seconds,
    ),
    report('The same with those matches', sumCounts(after) / seconds),
  ]
}

export async function measureList(deployment: Deployment): Promise<Check[]> {
  const { proxy } = deployment
  const pair = new Pair(deployment)
  const [player] = pair.players
  const matchIds = await pair.startAsyncMatches(2 * MATCHES)
  const ending = { state_version: 1, move: { card: 0, endsMatch: true } }
  await inRounds(matchIds.slice(0, MATCHES), ONE_PLAYER_PACE, (id) =>
    player.call('POST', `/game/matches/${id}/moves`, ending),
  )
  await sleep(SETTLE_MS)

  async function list(): Promise<void> {
    const path = `/game/players/${player.userId}/matches`
    const { matches } = await player.call<{ matches: { status: string }[] }>('GET', path)
    const ended = matches.filter(({ status }) => status === 'ended')
    if (matches.length !== matchIds.length || ended.length !== MATCHES)
      throw new Error(`the list has ${matches.length} matches, of which ${ended.length} have ended`)
  }

  proxy.takeCounts()
  const startMs = performance.now()
  await list()
  const durationMs = performance.now() - startMs
  const statements = sumCounts(takeCounts(deployment), MATCH_STATEMENTS)

  // The store stalls when the first match is read, so only reads that wait for no other read can still arrive.
  let reads = 0
  const countReads = () => (reads += proxy.takeCounts().get('SELECT matches') ?? 0)
  const stall = async () => {
    while (countReads() === 0) await sleep(1)
    proxy.capacity = 0
    await sleep(STALL_MS)
    countReads()
    proxy.capacity = Infinity
  }
  proxy.capacity = TRICKLE
  await Promise.all([list(), stall()])

  return [
    atMost(`Statements to list ${MATCHES} open and ${MATCHES} ended matches`, statements, 45),
    atLeast('Matches that the list reads in parallel', reads, matchIds.length),
    report('Time to list them', durationMs, ' ms'),
  ]
}

export async function measureDelivery(deployment: Deployment, { seconds }: AsyncOptions): Promise<Check[]> {
  using stack = new DisposableStack()
  const games = await createMany(MATCHES, async () => {
    const pair = await stack.use(new Pair(deployment)).connect()
    const [matchId = ''] = await pair.startAsyncMatches(1)
    await pair.each((player) => player.watchMatch(matchId))
    return { pair, table: pair.table(matchId) }
  })

  const tables = games.map(({ table }) => table)
  const measure = async (place: string) => {
    const timings = await inRounds(tables, { rounds: seconds, intervalMs: 1_000 }, (table) => table.move())
    const delaysMs = timings.map(({ opponentMs }) => opponentMs)
    const name = `An opponent on another server sees a move ${place} (p90)`
    return atMost(name, percentile(delaysMs, 0.9), 250, ' ms')
  }

  const inMatch = await measure('in the open match')
  for (const { pair } of games) await pair.each((player) => player.watchList())
  return [inMatch, await measure('in the list')]
}

/** Also prints the counts, which help to explain a missed target. */
function takeCounts({ proxy }: Deployment): ReadonlyMap<string, number> {
  const counts = proxy.takeCounts()
  console.error(`  ${[...counts].map(([name, count]) => `${name}: ${count}`).join(', ')}`)
  return counts
}

// `bench load` plays turns of 15 s through these faults.
// These tests compare match time with wall time instead, so a slow machine cannot cost a turn.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { GRACE_MS } from '#src/backend/regions/outages/outages.ts'
import type { Match } from '#src/client/index.ts'
import { CapacityProxy } from '#support/capacity-proxy.ts'
import { emptyKeyspace, testHosts } from '#support/cassandra/keyspaces.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { QUEUES } from '#support/load/deployment.ts'
import { startSession } from '#support/load/population.ts'
import type { ServerProcess } from '#support/server-process.ts'
import { startStudioServer, WEBHOOK_ENV } from '#support/studio-server.ts'

/** Longer than a request's timeout, so that a pending move has an unknown outcome. */
const FAULT_MS = 6_000

/** Every move sets a timer, which is due during the fault that follows. */
const RULES = `export function reduce(state, event, { nowMs }) {
  if (!state) return { state: { moves: [], nowMs, hasTimer: false } }
  if (event.type === 'timer') return { state: { ...state, hasTimer: false } }
  if (event.type !== 'move') return { state }
  if (event.move === 'resign') return { state, result: 'resigned' }
  const moves = [...state.moves, event.move]
  return { state: { moves, nowMs, hasTimer: true }, timerAtMs: nowMs + 2000, log: [{ data: event.move }] }
}
export const view = (state) => state`

type TimedMatch = Match<{
  state: { moves: number[]; nowMs: number; hasTimer: boolean }
  move: number | 'resign'
}>

const cleanup = new AsyncDisposableStack()
const sentMoves: number[] = []
/** The results that the webhook has accepted, by match ID. */
const results = new Map<string, unknown>()
let acceptsResults = false
let proxy: CapacityProxy
let cluster: ProcessCluster
let servers: ServerProcess[]
let ann: TimedMatch
let bob: TimedMatch

/** Retries, as a supervisor would, because a server exits if it cannot reach Cassandra within 10 s. */
const startServer = (env = {}) => eventually('the server has started', () => cluster.addServer(env))

/** Starts a match with one player on each server. The region has no player URL, so each stays connected to theirs. */
async function startMatch(pool: string): Promise<[TimedMatch, TimedMatch]> {
  const play = async (seat: number): Promise<TimedMatch> => {
    const session = await startSession([servers[seat]?.url ?? ''], `${pool}-${seat}`, 'eu')
    cleanup.defer(() => session.disconnect())
    return session.play('duel', { pool })
  }
  return Promise.all([play(0), play(1)])
}

beforeAll(async () => {
  const keyspace = cleanup.use(await emptyKeyspace())
  proxy = cleanup.use(await CapacityProxy.start(testHosts()[0] ?? ''))
  const receiver = cleanup.use(
    await startStudioServer(({ data }: { data: { match_id: string; result: unknown } }, response) => {
      if (acceptsResults) results.set(data.match_id, data.result)
      response.writeHead(acceptsResults ? 200 : 503).end()
    }),
  )
  cluster = cleanup.use(
    new ProcessCluster({
      ...keyspace.env,
      ...WEBHOOK_ENV,
      CASSANDRA_HOSTS: proxy.address,
      CASSANDRA_TIMEOUT_SECONDS: '5',
      MATCH_QUEUES: { duel: { ...QUEUES.duel, rules: './rules.js', webhook: receiver.url } },
    }),
  )
  writeFileSync(join(cluster.folder, 'rules.js'), RULES)
  const main = await startServer()
  const eu = await startServer({ REGION: 'eu', MAIN_SERVER_URL: main.url })
  servers = [main, eu]
  ;[ann, bob] = await startMatch('faults')
})
afterAll(() => cleanup.disposeAsync())

/** Returns the match time of the latest move. */
async function move(match: TimedMatch): Promise<number> {
  const id = sentMoves.length
  sentMoves.push(id)
  await match.move(id)
  return eventually('the player sees the move', () => match.state?.moves.includes(id) && match.state.nowMs)
}

/** A timer fires only while the match clock runs. */
async function waitForTimer(): Promise<void> {
  await eventually('both players see that the timer has fired', () =>
    [ann, bob].every(({ state }) => state?.moves.length === sentMoves.length && !state.hasTimer),
  )
}

async function isListening({ port }: ServerProcess): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy())
}

/** Returns the last time at which no server was listening yet. A slow machine cannot make that later than it was. */
async function waitForFirstServer(): Promise<number> {
  let downAtMs = Date.now()
  await eventually('a server listens', async () => {
    const nowMs = Date.now()
    const isUp = (await Promise.all(servers.map(isListening))).includes(true)
    if (!isUp) downAtMs = nowMs
    return isUp
  })
  return downAtMs
}

/** Causes an outage, and returns the least time for which the match clock must stop. */
type Fault = (whileDown: () => Promise<void>) => Promise<number>

/** The grace period is not required, because a busy server can read a probe's response after the stall has begun. */
const stallStore: Fault = async (whileDown) => {
  proxy.capacity = 0
  const stalledAtMs = Date.now()
  await whileDown()
  const stallMs = Date.now() - stalledAtMs
  proxy.capacity = Infinity
  return stallMs
}

/** The grace period is required, because it would otherwise hide a startup that is charged to a player. */
const restartServers: Fault = async (whileDown) => {
  await Promise.all(servers.map((server) => server.kill()))
  const killedAtMs = Date.now()
  await whileDown()

  // Only a server that starts after the crash can deliver a result.
  acceptsResults = true
  const [downAtMs, restarted] = await Promise.all([
    waitForFirstServer(),
    Promise.all(servers.map(({ env }) => startServer(env))),
  ])
  servers = restarted
  return downAtMs - killedAtMs + GRACE_MS
}

async function expectNoLostTimeOrMove(fault: Fault): Promise<void> {
  // An earlier pause must have ended, or it would count for this fault.
  await move(ann)
  await waitForTimer()

  const wallBeforeMs = Date.now()
  const matchBeforeMs = await move(ann)
  let pendingMove: Promise<unknown> | undefined
  const minPauseMs = await fault(() => {
    pendingMove = move(bob)
    return sleep(FAULT_MS)
  })
  await pendingMove
  await waitForTimer()
  expect([ann.state?.moves, bob.state?.moves]).toEqual([sentMoves, sentMoves])

  const matchAfterMs = await move(ann)
  const pausedMs = Date.now() - wallBeforeMs - (matchAfterMs - matchBeforeMs)
  expect(pausedMs).toBeGreaterThanOrEqual(minPauseMs)
}

it('[MATCH-300] a stalled store costs no time or move, and timers fire afterward', async () => {
  await expectNoLostTimeOrMove(stallStore)
})

it('[MATCH-300, MATCH-95] a restart of every server costs no time, move or result, and timers fire afterward', async () => {
  const [ended] = await startMatch('result')
  await ended.move('resign')

  await expectNoLostTimeOrMove(restartServers)

  expect(await eventually('the webhook has the result', () => results.get(ended.id))).toBe('resigned')
})

it('[RULES-820] players who move at once on two servers get the log in the same order', async () => {
  const players = await startMatch('log')
  const logs = players.map((player) => {
    const log: unknown[] = []
    player.on('log', ({ data }) => log.push(data))
    return log
  })

  const rounds = 5
  for (let round = 0; round < rounds; round++)
    await Promise.all(players.map((player, seat) => player.move(2 * round + seat)))

  const [first] = players
  await eventually('both players have every entry', () =>
    [first.state?.moves ?? [], ...logs].every(({ length }) => length >= 2 * rounds),
  )
  const moves = first.state?.moves
  expect(logs).toEqual([moves, moves])
  for (const player of players)
    expect(await Array.fromAsync(player.readLog(), ({ data }) => data)).toEqual(moves)
})

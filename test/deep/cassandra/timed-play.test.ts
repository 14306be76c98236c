// `bench load` plays turns of 15 s through these faults. These tests compare match time with wall time instead, so a slow
// machine cannot cost a turn.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import type { Match } from '../../../src/client/index.ts'
import { CapacityProxy } from '../../support/capacity-proxy.ts'
import { emptyKeyspace, testHosts } from '../../support/cassandra/keyspaces.ts'
import { ProcessCluster } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { QUEUES } from '../../support/load/deployment.ts'
import { startSession } from '../../support/load/population.ts'
import type { ServerProcess } from '../../support/server-process.ts'

/** Longer than a request's timeout, so that a pending move has an unknown outcome. */
const FAULT_MS = 6_000

/** Every move sets a timer, which is due during the fault that follows. */
const RULES = `export function reduce(state, event, { nowMs }) {
  if (!state) return { state: { moves: [], nowMs, hasTimer: false } }
  if (event.type === 'timer') return { state: { ...state, hasTimer: false } }
  if (event.type !== 'move') return { state }
  return { state: { moves: [...state.moves, event.move], nowMs, hasTimer: true }, timerAtMs: nowMs + 2000 }
}
export const view = (state) => state`

type TimedMatch = Match<{ state: { moves: number[]; nowMs: number; hasTimer: boolean }; move: number }>

const cleanup = new AsyncDisposableStack()
const sentMoves: number[] = []
let proxy: CapacityProxy
let cluster: ProcessCluster
let servers: ServerProcess[]
let ann: TimedMatch
let bob: TimedMatch

/** Retries, as a supervisor would, because a server exits if it cannot reach Cassandra within 10 s. */
const startServer = (env = {}) => eventually('the server has started', () => cluster.addServer(env))

/** The region has no player URL, so the player stays connected to the given server. */
async function play({ url }: ServerProcess, userId: string): Promise<TimedMatch> {
  const session = await startSession([url], userId, 'eu')
  cleanup.defer(() => session.disconnect())
  return session.play('duel')
}

beforeAll(async () => {
  const keyspace = cleanup.use(await emptyKeyspace())
  proxy = cleanup.use(await CapacityProxy.start(testHosts()[0] ?? ''))
  cluster = cleanup.use(
    new ProcessCluster({
      ...keyspace.env,
      CASSANDRA_HOSTS: proxy.address,
      CASSANDRA_TIMEOUT_SECONDS: '5',
      MATCH_QUEUES: { duel: { ...QUEUES.duel, rules: './rules.js' } },
    }),
  )
  writeFileSync(join(cluster.folder, 'rules.js'), RULES)
  const main = await startServer()
  const eu = await startServer({ REGION: 'eu', MAIN_SERVER_URL: main.url })
  servers = [main, eu]
  ;[ann, bob] = await Promise.all([play(main, 'ann'), play(eu, 'bob')])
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

async function stallStore(whileDown: () => Promise<void>): Promise<void> {
  proxy.capacity = 0
  await whileDown()
  proxy.capacity = Infinity
}

async function restartServers(whileDown: () => Promise<void>): Promise<void> {
  await Promise.all(servers.map((server) => server.kill()))
  await whileDown()
  servers = await Promise.all(servers.map(({ env }) => startServer(env)))
}

it.each([
  ['a stalled store', stallStore],
  ['a restart of every server', restartServers],
])('[MATCH-300] %s stops the match clock, loses no move, and timers fire afterward', async (_name, fault) => {
  // An earlier pause must have ended, or it would count for this fault.
  await move(ann)
  await waitForTimer()

  const wallBeforeMs = Date.now()
  const matchBeforeMs = await move(ann)
  let pendingMove: Promise<unknown> | undefined
  await fault(() => {
    pendingMove = move(bob)
    return sleep(FAULT_MS)
  })
  await pendingMove
  const matchAfterMs = await move(ann)

  const pausedMs = Date.now() - wallBeforeMs - (matchAfterMs - matchBeforeMs)
  expect(pausedMs).toBeGreaterThanOrEqual(FAULT_MS)
  await waitForTimer()
  expect([ann.state?.moves, bob.state?.moves]).toEqual([sentMoves, sentMoves])
})

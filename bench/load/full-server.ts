// Scenarios that fill one server with players. They use raw sockets, because thousands of real clients would take more
// CPU than the server does.
import { once } from 'node:events'
import { cpus } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { WebSocket } from 'ws'
import type { Env, ServerProcess } from '../../test/support/server-process.ts'
import { createApi } from '../../test/support/sites/api.ts'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import { Cluster, inParallel } from '../../test/support/load/server-cluster.ts'
import { cpuMicros, peakMemoryMiB } from '../../test/support/load/server-usage.ts'
import { percentile } from '../statistics.ts'
import { Pacer } from '../../test/support/load/pacer.ts'
import { SCORE_INTERVAL_MS } from '../../test/support/load/population.ts'
import { promptShare } from './recovery.ts'
import { atLeast, report, type Scenario } from './scenario.ts'

/** Outside a match, the real client pings after ten ticks without a message, or two after an unacknowledged one. */
const TICK_MS = 500
const PING_AFTER_TICKS = 10
const UNACKNOWLEDGED_PING_AFTER_TICKS = 2
/** A server reads each connected session every 100 s, so a shorter measurement would miss some of the work. */
const MEASURE_MS = 100_000
const CONNECT_TIMEOUT_MS = 10_000

interface Score {
  readonly sentAtMs: number
  savedAtMs: number
}

interface Player {
  readonly socket: WebSocket
  readonly unsaved: Score[]
  idleTicks: number
}

export function fullEmbedded(size: number, env: Env = {}): Scenario {
  return (directory) => fillServer(directory, { STORAGE: 'embedded', ...env }, size, 'the embedded store')
}

export const fullCassandra: Scenario = async (directory) => {
  await using store = await startCassandraStore()
  return await fillServer(directory, store.env, 3_000, 'Cassandra')
}

async function fillServer(directory: string, env: Env, size: number, storeName: string) {
  await using cluster = new Cluster(directory, { ...env, SESSION_TTL_SECONDS: '300' })
  const server = await cluster.addServer()
  const players: Player[] = []
  const scores: Score[] = []
  const join = async (index: number) => {
    const player = await connectPlayer(server.url, index).catch(() => undefined)
    if (player) players.push(player)
  }
  await inParallel([...Array(size).keys()], join, 16)
  using pacers = new DisposableStack()
  pacers.use(
    new Pacer(players, TICK_MS, (player) => {
      if (++player.idleTicks === PING_AFTER_TICKS) player.socket.send('{"type":"ping"}')
    }),
  )
  pacers.use(
    new Pacer(players, SCORE_INTERVAL_MS, (player) => {
      const { socket, unsaved, idleTicks } = player
      player.idleTicks = Math.max(idleTicks, PING_AFTER_TICKS - UNACKNOWLEDGED_PING_AFTER_TICKS)
      const score = { sentAtMs: performance.now(), savedAtMs: Infinity }
      unsaved.push(score)
      socket.send(JSON.stringify({ type: 'score', score: scores.push(score), write: Date.now() }))
    }),
  )
  await sleep(SCORE_INTERVAL_MS)
  const before = await readCpuMs(server)
  const fromMs = performance.now()
  await sleep(MEASURE_MS)
  const after = await readCpuMs(server)
  await sleep(1_000)
  const toMs = fromMs + MEASURE_MS
  const latenciesMs = scores
    .filter(({ sentAtMs }) => sentAtMs >= fromMs && sentAtMs < toMs)
    .map(({ sentAtMs, savedAtMs }) => savedAtMs - sentAtMs)
  const connected = players.filter(({ socket }) => socket.readyState === WebSocket.OPEN).length
  const title = `${size.toLocaleString('en-US')} players on one server with ${storeName}`
  return {
    checks: [
      atLeast(`${title}: connected players`, connected, size),
      atLeast(`${title}: scores saved within 1 s`, 100 * promptShare(scores, fromMs, toMs), 99, '%'),
      report(`${title}: score p99`, percentile(latenciesMs, 0.99), ' ms'),
      report(`${title}: server CPU`, (after.server - before.server) / MEASURE_MS, ' cores'),
      report(`${title}: other CPU`, Math.max(0, after.other - before.other) / MEASURE_MS, ' cores'),
      report(`${title}: server memory`, await peakMemoryMiB(server), ' MiB'),
    ],
  }
}

/** Connects a player who watches one other player. */
async function connectPlayer(url: string, index: number): Promise<Player> {
  const { body } = await createApi(url).start(`player-${index}`)
  const socket = new WebSocket(`${url.replace('http', 'ws')}/game/sessions/${body.session_id}/live`)
  socket.on('error', () => {})
  await once(socket, 'message', { signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) })
  const player: Player = { socket, unsaved: [], idleTicks: index % PING_AFTER_TICKS }
  socket.on('message', (data: Buffer) => {
    player.idleTicks = 0
    if (!data.includes('"saved"')) return
    for (const score of player.unsaved.splice(0)) score.savedAtMs = performance.now()
  })
  socket.send(JSON.stringify({ type: 'watch', players: [`player-${index ^ 1}`] }))
  return player
}

/** `other` excludes the server and this process. On an idle machine, it is Cassandra and the kernel. */
async function readCpuMs(serverProcess: ServerProcess): Promise<{ server: number; other: number }> {
  const server = (await cpuMicros(serverProcess)) / 1_000
  const { user, system } = process.cpuUsage()
  const machine = cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0)
  return { server, other: machine - server - (user + system) / 1_000 }
}

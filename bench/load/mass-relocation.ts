// A whole region's players reconnect at the same instant. They use raw sockets, because this many real clients in one
// process would saturate that process, and the result would measure the load generator.
import { on, setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { WebSocket } from 'ws'
import { createApi } from '../../test/support/sites/api.ts'
import { Cluster, inParallel } from '../../test/support/load/server-cluster.ts'
import { percentile } from '../statistics.ts'
import { startServers } from '../../test/support/load/deployment.ts'
import { atMost, report, type Scenario } from './scenario.ts'

const PLAYERS = 2_500
const TIMEOUT_MS = 55_000
const RETRY_DELAY_MS = 1_000

export const massRelocation: Scenario = async (directory) => {
  await using cluster = new Cluster(directory, { STORAGE: 'embedded', SESSION_TTL_SECONDS: '300' })
  const { eu, us } = await startServers(cluster)
  const sessionIds: string[] = []
  const start = async (index: number) =>
    sessionIds.push((await createApi(eu.url).start(`player-${index}`)).body.session_id ?? '')
  await inParallel([...Array(PLAYERS).keys()], start, 16)

  const startMs = performance.now()
  await eu.kill()
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  setMaxListeners(0, signal)
  const players = await Promise.all(sessionIds.map((sessionId) => reconnect(us.url, sessionId, signal)))
  const seconds = (key: 'openedAtMs' | 'relocatedAtMs') =>
    (percentile(
      players.map((player) => player[key]),
      0.99,
    ) -
      startMs) /
    1_000
  const title = '2,500 players lose their region on the embedded store'
  return {
    checks: [
      report(`${title}: 99% have a socket`, seconds('openedAtMs'), ' s'),
      atMost(`${title}: 99% have relocated`, seconds('relocatedAtMs'), 45, ' s'),
      report(
        `${title}: rejected upgrades`,
        players.reduce((sum, { rejections }) => sum + rejections, 0),
      ),
    ],
  }
}

/** Connects to us and reports eu as unreachable, as the client does. Resolves once the session has relocated. */
async function reconnect(url: string, sessionId: string, signal: AbortSignal) {
  const player = { openedAtMs: Infinity, relocatedAtMs: Infinity, rejections: 0 }
  while (!signal.aborted) {
    const socket = new WebSocket(
      `${url.replace('http', 'ws')}/game/sessions/${sessionId}/live?unreachable=eu`,
    )
    socket.on('error', () => {}).once('open', () => (player.openedAtMs = performance.now()))
    try {
      for await (const [data] of on(socket, 'message', { signal, close: ['close'] }))
        if (JSON.parse(String(data)).region === 'us') return { ...player, relocatedAtMs: performance.now() }
    } catch {
      player.rejections++
    }
    await sleep(RETRY_DELAY_MS * (1 + Math.random()))
  }
  return player
}

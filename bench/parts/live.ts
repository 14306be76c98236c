import { once } from 'node:events'
import { join } from 'node:path'
import { WebSocket } from 'ws'
import { connect } from '../../src/client/index.ts'
import { silentLogger } from '../../src/base/logger-port.ts'
import { withDeadline } from '../../src/base/runtime-port.ts'
import { systemRuntime } from '../../src/platform/system-runtime.ts'
import { DEFAULT_RULES } from '../../src/backend/sessions/session.ts'
import { openEmbeddedSessionStore } from '../../src/backend/storage/embedded/embedded-session-store.ts'
import type { Part } from '../part.ts'
import { short } from '../report/markdown.ts'
import { startMain, startRegional } from '../servers/gamemesh-servers.ts'
import { residentMemoryOf } from '../servers/process-usage.ts'
import type { ServerProcess } from '../servers/server-process.ts'
import { median, percentile } from '../statistics.ts'

const PLAYERS = 1_000_000
const SOCKETS = 10_000
const CHANGES = 300
const MESSAGES_TO_ALL = 10
const READINGS = 200
const PLAYERS_OF_REGION = 200
/** In quick runs everything is smaller by this factor. */
const QUICK = 20
const OPEN_AT_ONCE = 100
const WRITES_AT_ONCE = 5_000
const CALL_MS = 60_000
const SETTLE_MS = 3_000
const PAUSE_MS = 20

/** What holds for games with one connection: news between servers, many sockets, the ranking, and a region that dies. */
export const live: Part = async ({ folder, script, quick, say }) => {
  const size = (full: number) => (quick ? Math.ceil(full / QUICK) : full)
  const dataDir = join(folder, 'live')
  const storage = { STORAGE: 'embedded', DATA_DIR: dataDir }
  say(`writing ${size(PLAYERS)} players`)
  await fillPlayers(dataDir, size(PLAYERS))
  const main = await startMain({ name: 'main', folder, script }, { ...storage, PLACEMENT_POLICY: 'balanced' })
  const region = (name: string) =>
    startRegional({ name, folder, script }, { ...storage, REGION: name, MAIN_SERVER_URL: main.url })
  const [eu, us] = await Promise.all([region('eu'), region('us')])
  try {
    await delay(SETTLE_MS)
    const best = await timesOf(size(READINGS), () =>
      fetch(`${us.url}/game/players`).then((one) => one.text()),
    )
    say('news between servers')
    const news = await newsLatencies(eu, us, size(CHANGES))
    say(`${size(SOCKETS)} sockets`)
    const sockets = await manySockets(us, eu, size(SOCKETS))
    say('a region dies')
    const death = await killRegion(eu, size(PLAYERS_OF_REGION))
    const p = (values: readonly number[], share: number) =>
      percentile(
        values.toSorted((a, b) => a - b),
        share,
      )
    return {
      title: 'Live sessions',
      notes: [
        `Main, eu and us on one embedded store with ${size(PLAYERS).toLocaleString('en')} players. A change is a \`PUT\` of a score at eu, timed from the request to the message at a socket of us. ` +
          `${size(SOCKETS).toLocaleString('en')} sockets follow as many sessions and watch all players. ` +
          `The region is killed with \`kill -9\` while ${size(PLAYERS_OF_REGION)} clients of \`@gamemesh/client\` play there.`,
      ],
      table: {
        columns: ['', 'p50, ms', 'p95, ms', 'p99, ms'],
        rows: Object.entries({ 'change at another server': news, 'best 100 players': best, ...death }).map(
          ([name, values]) => [name, short(p(values, 0.5)), short(p(values, 0.95)), short(p(values, 0.99))],
        ),
      },
      figures: [
        {
          what: 'a change at a socket of another server, median',
          measured: median(news),
          asked: { most: 100 },
          unit: 'ms',
        },
        { what: 'the same, p99', measured: p(news, 0.99), asked: { most: 500 }, unit: 'ms' },
        {
          what: `memory with ${size(SOCKETS)} sockets`,
          measured: sockets.memoryMb,
          asked: { most: 300 },
          unit: 'MB',
        },
        {
          what: 'one message to all sockets, median',
          measured: median(sockets.toAllMs),
          asked: { most: 1_000 },
          unit: 'ms',
        },
        { what: 'best 100 players, median', measured: median(best), asked: { most: 5 }, unit: 'ms' },
        {
          what: 'socket open again after the death of a region, p95',
          measured: p(death['open again'], 0.95),
          asked: { most: 2_000 },
          unit: 'ms',
        },
        {
          what: 'session moved after the death of a region, p95',
          measured: p(death['moved'], 0.95),
          asked: { most: 6_000 },
          unit: 'ms',
        },
      ],
      raw: { news, best, sockets, death },
    }
  } finally {
    await Promise.all([main, eu, us].map((server) => server.stop()))
  }
}

async function fillPlayers(dataDir: string, count: number): Promise<void> {
  const runtime = systemRuntime()
  const store = await openEmbeddedSessionStore(
    { dataDir, rules: DEFAULT_RULES },
    runtime,
    { sessionExpired() {} },
    silentLogger,
  )
  const now = BigInt(Date.now()) * 1_000_000n
  for (let at = 0; at < count; at += WRITES_AT_ONCE) {
    const ids = Array.from({ length: Math.min(WRITES_AT_ONCE, count - at) }, (_, index) => at + index)
    await withDeadline(runtime, CALL_MS, (deadline) =>
      Promise.all(
        ids.map((id) =>
          store.players.write(
            `player-${id}`,
            { score: BigInt((id * 7_919) % count), metadata: 'keep' },
            now,
            deadline,
          ),
        ),
      ),
    )
  }
  await store.close()
}

async function timesOf(count: number, work: () => Promise<unknown>): Promise<number[]> {
  const times: number[] = []
  for (let round = 0; round < count; round++) {
    const beganMs = performance.now()
    await work()
    times.push(performance.now() - beganMs)
  }
  return times
}

async function startSession({ url }: ServerProcess, userId: string): Promise<string> {
  const response = await fetch(`${url}/game/start`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user_id: userId }),
  })
  return ((await response.json()) as { session_id: string }).session_id
}

async function openSocket(server: ServerProcess, userId: string): Promise<WebSocket> {
  const id = await startSession(server, userId)
  const socket = new WebSocket(`${server.url.replace('http', 'ws')}/game/sessions/${id}/live`)
  await once(socket, 'open')
  return socket
}

function putScore({ url }: ServerProcess, id: string, score: number): Promise<Response> {
  return fetch(`${url}/game/players/${id}`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ score }),
  })
}

/** Resolves when the message with this score has come. */
function scoreAt(socket: WebSocket, score: number): Promise<void> {
  return new Promise((resolve) => {
    const listener = (data: Buffer) => {
      if (!data.includes(`"score":${score},`)) return
      socket.off('message', listener)
      resolve()
    }
    socket.on('message', listener)
  })
}

async function newsLatencies(from: ServerProcess, to: ServerProcess, count: number): Promise<number[]> {
  const socket = await openSocket(to, 'watcher')
  socket.send(JSON.stringify({ type: 'watch', players: ['bob'] }))
  await delay(SETTLE_MS)
  let score = 0
  const times = await timesOf(count, async () => {
    const seen = scoreAt(socket, ++score)
    await putScore(from, 'bob', score)
    await seen
    await delay(PAUSE_MS * Math.random())
  })
  socket.close()
  return times
}

async function manySockets(at: ServerProcess, from: ServerProcess, count: number) {
  const sockets: WebSocket[] = []
  while (sockets.length < count) {
    const some = Array.from({ length: Math.min(OPEN_AT_ONCE, count - sockets.length) }, (_, index) =>
      openSocket(at, `many-${sockets.length + index}`),
    )
    sockets.push(...(await Promise.all(some)))
  }
  for (const socket of sockets) {
    socket.send('{"type":"watch","players":"all"}')
  }
  await delay(SETTLE_MS)
  const { totalMb, ownMb } = residentMemoryOf(at.pid)
  const toAllMs: number[] = []
  for (let message = 1; message <= MESSAGES_TO_ALL; message++) {
    const score = 2_000_000 + message
    const beganMs = performance.now()
    const all = Promise.all(sockets.map((socket) => scoreAt(socket, score)))
    await putScore(from, 'all', score)
    await all
    toAllMs.push(performance.now() - beganMs)
    await delay(PAUSE_MS * 10)
  }
  for (const socket of sockets) socket.terminate()
  return { memoryMb: ownMb, totalMb, toAllMs }
}

async function killRegion(region: ServerProcess, count: number) {
  const clients = await Promise.all(
    Array.from({ length: count }, async (_, index) => {
      const mesh = await connect(region.url)
      const session = await mesh.start(`victim-${index}`, { region: region.name })
      await new Promise<void>((resolve) => {
        const stop = session.on('state', ({ now }) => {
          if (now !== 'live') return
          stop()
          resolve()
        })
      })
      return session
    }),
  )
  const killedMs = performance.now()
  const after = () => performance.now() - killedMs
  const opened = clients.map(
    (session) =>
      new Promise<number>((resolve) => session.on('state', ({ now }) => now === 'live' && resolve(after()))),
  )
  const moved = clients.map(
    (session) => new Promise<number>((resolve) => session.on('moved', () => resolve(after()))),
  )
  region.child.kill('SIGKILL')
  const result = { 'open again': await Promise.all(opened), moved: await Promise.all(moved) }
  for (const session of clients) session.disconnect()
  return result
}

function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}

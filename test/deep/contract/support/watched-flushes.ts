import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from '../../../../src/client/index.ts'
import { type Running, runGamemesh } from '../../../support/e2e/gamemesh-process.ts'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { SECRET_RULES, writeQueueFile } from '../../../support/queues.ts'
import type { View } from '../../../support/secret-rules.ts'
import { FLUSH_CALLS, WATCHED_CALLS } from './flush-order.ts'
import { Trace, type SystemCall } from './strace.ts'

const UNSAFE = new URL('./unsafe-lmdb.ts', import.meta.url).href
const QUEUES = { secrets: { teams: 2, team_size: 1, latency_ms: [10_000, 10_000], rules: SECRET_RULES } }
/** How many sessions are started and ended sequentially. A concurrent group follows them. */
export const SEQUENTIAL_STARTS = 5
export const CONCURRENT_STARTS = 20
/** How long the flush of a start takes. No other server may return the session before the flush completes. */
export const VERY_SLOW_FLUSH_MS = 700
const POLL_INTERVAL_MS = 10
const WATCHED_STARTS = 2
const SLOW_FLUSH_MS = 50
/** Much longer than a response takes on a busy machine, so that an unsafe server always responds before the flush. */
export const UNSAFE_FLUSH_MS = 5_000

async function withTrace<T>(use: (folder: string, trace: Trace) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'gamemesh-flush-'))
  const trace = await Trace.open()
  try {
    return await use(folder, trace)
  } finally {
    await trace.close()
    await rm(folder, { recursive: true, force: true })
  }
}

interface Server {
  readonly folder: string
  readonly port: number
  /** How the server avoids waiting for the disk. See `unsafe-lmdb.ts`. */
  readonly unsafe: string | undefined
  readonly under?: readonly string[]
  readonly queues?: string
}

function serve({ folder, port, unsafe, under = [], queues }: Server): Running {
  return runGamemesh(['serve'], {
    folder,
    environment: {
      STORAGE: 'embedded',
      DATA_DIR: join(folder, 'data'),
      HOST: '127.0.0.1',
      PORT: String(port),
      REQUEST_TIMEOUT_SECONDS: '30',
      ...(queues !== undefined && { MATCH_QUEUES: queues }),
      ...(unsafe !== undefined && { UNSAFE_LMDB: unsafe }),
    },
    under,
    nodeFlags: unsafe === undefined ? [] : ['--import', UNSAFE],
  })
}

/** The slowest disk takes too long for a lease renewal, so its server handles requests without ever being ready. */
async function ready(url: string): Promise<void> {
  await eventually('the server can use its store', async () => {
    const { checks } = (await (await fetch(`${url}/ready`)).json()) as { checks: Record<string, string> }
    return checks['store'] === 'ok' && checks['server'] !== 'discovering other servers'
  })
}

async function stop(servers: readonly Running[]): Promise<void> {
  for (const server of servers) server.signal('SIGTERM')
  await Promise.all(servers.map(({ finished }) => finished))
}

/** Records a server's system calls while it starts and ends sessions. */
export function watchFlushes(unsafe?: string): Promise<SystemCall[]> {
  return withTrace(async (folder, trace) => {
    const port = await freePorts(1)
    const url = `http://127.0.0.1:${port}`
    const ms = unsafe === undefined ? SLOW_FLUSH_MS : UNSAFE_FLUSH_MS / 10
    const under = trace.command(WATCHED_CALLS, { calls: FLUSH_CALLS, ms })
    const server = serve({ folder, port, unsafe, under })
    try {
      await ready(url)
      const sequential: string[] = []
      for (let index = 0; index < SEQUENTIAL_STARTS; index++)
        sequential.push(await start(url, `alone-${index}`))
      for (const session of sequential) await post(`${url}/game/exit`, { session_id: session })
      const users = Array.from({ length: CONCURRENT_STARTS }, (_, index) => `together-${index}`)
      const concurrent = await Promise.all(users.map((user) => start(url, user)))
      await Promise.all(concurrent.map((session) => post(`${url}/game/exit`, { session_id: session })))
    } finally {
      await stop([server])
    }
    return trace.calls()
  })
}

/**
 * Sends starts to a server with a slow disk, and polls another server on the same folder. Returns the shortest time
 * until a session became visible there.
 */
export function visibilityDelayMs(unsafe?: string): Promise<number> {
  return withTrace(async (folder, trace) => {
    const port = await freePorts(2)
    const [slowUrl, fastUrl] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${port + 1}`]
    const servers = [serve({ folder, port: port + 1, unsafe })]
    try {
      await ready(fastUrl)
      const ms = unsafe === undefined ? VERY_SLOW_FLUSH_MS : UNSAFE_FLUSH_MS
      const under = trace.command(FLUSH_CALLS, { calls: FLUSH_CALLS, ms })
      servers.push(serve({ folder, port, unsafe, under }))
      await ready(slowUrl)
      const durationMs: number[] = []
      for (let index = 0; index < WATCHED_STARTS; index++) {
        const sentAtMs = performance.now()
        const started = start(slowUrl, `slow-${index}`)
        await seen(`${fastUrl}/game/sessions?user_id=slow-${index}`, '"session_id"')
        durationMs.push(performance.now() - sentAtMs)
        await started
      }
      return Math.min(...durationMs)
    } finally {
      await stop(servers)
    }
  })
}

/** Makes a move on a server with a slow disk. Returns the time until the mover, the opponent or a poll first learned of it. */
export function moveVisibilityDelayMs(): Promise<number> {
  return withTrace(async (folder, trace) => {
    const port = await freePorts(1)
    const url = `http://127.0.0.1:${port}`
    const under = trace.command(FLUSH_CALLS, { calls: FLUSH_CALLS, ms: VERY_SLOW_FLUSH_MS })
    const server = serve({ folder, port, unsafe: undefined, under, queues: writeQueueFile(folder, QUEUES) })
    try {
      await ready(url)
      return await timeFirstSighting(url)
    } finally {
      await stop([server])
    }
  })
}

async function timeFirstSighting(url: string): Promise<number> {
  using sessions = new DisposableStack()
  const play = async (userId: string) => {
    const session = await (await connect(url)).start<{ state: View }>(userId)
    sessions.defer(() => session.disconnect())
    return session.play('secrets')
  }
  const [mover, opponent] = await Promise.all([play('ann'), play('bob')])

  const sentAtMs = performance.now()
  const sightings = [
    mover.move(1),
    eventually('the opponent sees the move', () => opponent.state?.events.includes('move ann')),
    seen(`${url}/game/matches/${mover.id}/public`, 'move ann'),
  ]
  await Promise.race(sightings)
  const delayMs = performance.now() - sentAtMs
  await Promise.all(sightings)
  return delayMs
}

async function seen(url: string, text: string): Promise<void> {
  for (;;) {
    if ((await (await fetch(url)).text()).includes(text)) return
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS))
  }
}

async function start(url: string, userId: string): Promise<string> {
  const session = await post(`${url}/game/start`, { user_id: userId })
  return String(session['session_id'])
}

async function post(url: string, body: object): Promise<Record<string, unknown>> {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })
  return (await response.json()) as Record<string, unknown>
}

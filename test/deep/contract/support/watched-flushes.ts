import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Running, runGamemesh } from '../../../integration/e2e/gamemesh-process.ts'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { FLUSH_CALLS, WATCHED_CALLS } from './flush-order.ts'
import { Trace, type SystemCall } from './strace.ts'

const UNSAFE = new URL('./unsafe-lmdb.ts', import.meta.url).href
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
}

function serve({ folder, port, unsafe, under = [] }: Server): Running {
  return runGamemesh(['serve'], {
    folder,
    environment: {
      STORAGE: 'embedded',
      DATA_DIR: join(folder, 'data'),
      HOST: '127.0.0.1',
      PORT: String(port),
      REQUEST_TIMEOUT_SECONDS: '30',
      ...(unsafe !== undefined && { UNSAFE_LMDB: unsafe }),
    },
    under,
    nodeFlags: unsafe === undefined ? [] : ['--import', UNSAFE],
  })
}

async function ready(url: string): Promise<void> {
  await eventually('the server is ready', async () => (await fetch(`${url}/ready`)).ok || undefined)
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
        await seen(`${fastUrl}/game/sessions?user_id=slow-${index}`)
        durationMs.push(performance.now() - sentAtMs)
        await started
      }
      return Math.min(...durationMs)
    } finally {
      await stop(servers)
    }
  })
}

async function seen(listUrl: string): Promise<void> {
  for (;;) {
    const { sessions } = (await (await fetch(listUrl)).json()) as { sessions: unknown[] }
    if (sessions.length > 0) return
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

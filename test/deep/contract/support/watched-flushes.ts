import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '#src/client/index.ts'
import { runGamemesh } from '#support/e2e/gamemesh-process.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { SECRET_RULES, writeQueueFile } from '#support/queues.ts'
import type { View } from '#support/secret-rules.ts'
import { FLUSH_CALLS, WATCHED_CALLS } from './flush-order.ts'
import { injectFault, Trace, type SystemCall } from './strace.ts'

const UNSAFE = new URL('./unsafe-lmdb.ts', import.meta.url).href
const QUEUES = { secrets: { teams: 2, team_size: 1, latency_ms: [10_000, 10_000], rules: SECRET_RULES } }
/** How many sessions are started and ended sequentially. A concurrent group follows them. */
export const SEQUENTIAL_STARTS = 5
export const CONCURRENT_STARTS = 20
const SLOW_FLUSH_MS = 50
/** Holds every flush for ten minutes, unless the fault ends first. */
const HELD_FLUSHES = { calls: FLUSH_CALLS, effect: 'delay_enter=600s' }
/** The held flush can be that of a background write, which would hide an unsafe start. */
const WATCHED_STARTS = 5
/** How long a move has to leak while its flush is held. */
const LEAK_WINDOW_MS = 700

/** Gives `use` a folder, and a stack that is disposed of before the folder is removed. */
async function withFolder<T>(use: (folder: string, cleanup: AsyncDisposableStack) => Promise<T>): Promise<T> {
  await using cleanup = new AsyncDisposableStack()
  const { path } = cleanup.use(await mkdtempDisposable(join(tmpdir(), 'gamemesh-flush-')))
  return await use(path, cleanup)
}

interface ServerOptions {
  /** How the server avoids waiting for the disk. See `unsafe-lmdb.ts`. */
  readonly unsafe?: string | undefined
  readonly under?: readonly string[]
}

async function serve(
  folder: string,
  cleanup: AsyncDisposableStack,
  { unsafe, under = [] }: ServerOptions = {},
) {
  const port = await freePorts(1)
  const url = `http://127.0.0.1:${port}`
  const { pid, signal, finished } = runGamemesh(['serve'], {
    folder,
    environment: {
      STORAGE: 'embedded',
      DATA_DIR: join(folder, 'data'),
      HOST: '127.0.0.1',
      PORT: String(port),
      REQUEST_TIMEOUT_SECONDS: '60',
      MATCH_QUEUES: writeQueueFile(folder, QUEUES),
      ...(unsafe !== undefined && { UNSAFE_LMDB: unsafe }),
    },
    under,
    nodeFlags: unsafe === undefined ? [] : ['--import', UNSAFE],
  })
  const stop = async () => {
    signal('SIGTERM')
    await finished
  }
  cleanup.defer(stop)
  await eventually('the server is ready', async () => (await fetch(`${url}/ready`)).ok)
  return { url, pid, stop }
}

/** Records a server's system calls while it starts and ends sessions. */
export function watchFlushes(unsafe?: string): Promise<SystemCall[]> {
  return withFolder(async (folder, cleanup) => {
    const trace = new Trace(folder)
    const under = trace.command(WATCHED_CALLS, { calls: FLUSH_CALLS, ms: SLOW_FLUSH_MS })
    const { url, stop } = await serve(folder, cleanup, { unsafe, under })

    const sequential: string[] = []
    for (let index = 0; index < SEQUENTIAL_STARTS; index++)
      sequential.push(await start(url, `alone-${index}`))
    for (const session of sequential) await post(`${url}/game/exit`, { session_id: session })
    const users = Array.from({ length: CONCURRENT_STARTS }, (_, index) => `together-${index}`)
    const concurrent = await Promise.all(users.map((user) => start(url, user)))
    await Promise.all(concurrent.map((session) => post(`${url}/game/exit`, { session_id: session })))

    await stop()
    return trace.calls()
  })
}

/**
 * Holds the flushes of one server's starts, and returns whether another server on the same folder shows any of them.
 */
export function showsUnflushedSession(unsafe?: string): Promise<boolean> {
  return withFolder(async (folder, cleanup) => {
    const reader = await serve(folder, cleanup, { unsafe })
    const writer = await serve(folder, cleanup, { unsafe })

    for (let index = 0; index < WATCHED_STARTS; index++) {
      const isVisible = () => responds(`${reader.url}/game/sessions?user_id=held-${index}`, '"session_id"')
      await using flushes = await injectFault(writer.pid, HELD_FLUSHES)
      const started = start(writer.url, `held-${index}`)
      await flushes.entered()
      const wasVisible = await isVisible()

      await flushes[Symbol.asyncDispose]()
      await started
      if (wasVisible) return true
      await eventually('the flushed session is visible', isVisible)
    }
    return false
  })
}

/** Holds the flush of a move, and returns whether the mover, the opponent or a poll learns of the move meanwhile. */
export function showsUnflushedMove(): Promise<boolean> {
  return withFolder(async (folder, cleanup) => {
    const { url, pid } = await serve(folder, cleanup)
    const play = async (userId: string) => {
      const session = await (await connect(url)).start<{ state: View }>(userId)
      cleanup.defer(() => session.disconnect())
      return session.play('secrets')
    }
    const [mover, opponent] = await Promise.all([play('ann'), play('bob')])

    await using flushes = await injectFault(pid, HELD_FLUSHES)
    const sightings = [
      mover.move(1),
      eventually('the opponent sees the move', () => opponent.state?.events.includes('move ann')),
      eventually('a poll shows the move', () =>
        responds(`${url}/game/matches/${mover.id}/public`, 'move ann'),
      ),
    ]
    await flushes.entered()
    const wasVisible = await Promise.race([
      Promise.race(sightings).then(() => true),
      sleep(LEAK_WINDOW_MS, false),
    ])

    await flushes[Symbol.asyncDispose]()
    await Promise.all(sightings)
    return wasVisible
  })
}

async function responds(url: string, text: string): Promise<boolean> {
  return (await (await fetch(url)).text()).includes(text)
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

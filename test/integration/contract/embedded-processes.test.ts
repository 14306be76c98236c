import { spawn, type ChildProcessByStdio } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import type { StartResult } from '#src/backend/sessions/decide.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { backUpDataFolder } from '#src/backend/storage/embedded/backup.ts'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { readAllPages } from '#support/contract/contract-servers.ts'

const SERVER = join(import.meta.dirname, 'support', 'embedded-process.ts')
/** A child process and its output lines. */
class ServerProcess {
  readonly child: ChildProcessByStdio<Writable, Readable, null>
  readonly lines: string[] = []
  readonly #reader: ReturnType<typeof createInterface>

  constructor(...args: string[]) {
    this.child = spawn(process.execPath, [SERVER, ...args], { stdio: ['pipe', 'pipe', 'inherit'] })
    this.#reader = createInterface(this.child.stdout)
    this.#reader.on('line', (line) => this.lines.push(line))
  }

  async printed(count: number): Promise<void> {
    while (this.lines.length < count) await once(this.#reader, 'line')
  }

  /** Kills the process without letting it clean up. Resolves once all of its output has been read. */
  async kill(): Promise<void> {
    const read = once(this.#reader, 'close')
    if (this.child.exitCode === null && this.child.kill('SIGKILL')) await read
  }
}

describe('the embedded store with several processes', () => {
  const runtime = systemRuntime()
  let dataDir = ''
  let processes: ServerProcess[] = []

  beforeEach(async () => {
    dataDir = await mkdtemp(join(tmpdir(), 'gamemesh-processes-'))
    processes = []
  })

  afterEach(async () => {
    for (const { child } of processes) child.kill('SIGKILL')
    await rm(dataDir, { recursive: true })
  })

  function launch(...args: string[]): ServerProcess {
    const server = new ServerProcess(...args)
    processes.push(server)
    return server
  }

  async function withStore(use: (store: SessionStore) => Promise<void>, folder = dataDir): Promise<void> {
    const store = await openEmbeddedSessionStore(
      { dataDir: folder, sessionSettings: DEFAULT_SESSION_SETTINGS },
      runtime,
      noStoreEvents,
      silentLogger,
    )
    try {
      await use(store)
    } finally {
      await store.close()
    }
  }

  it('[EMB-1] creates one session per user when processes race for the same users', async () => {
    const users = Array.from({ length: 300 }, () => `user-${randomUUID()}`)
    const servers = [launch('race', dataDir, ...users), launch('race', dataDir, ...users.toReversed())]
    await Promise.all(servers.map((server) => server.printed(1)))
    for (const { child } of servers) child.stdin.write('go\n')
    await Promise.all(servers.map((server) => server.printed(2)))

    const results: StartResult[] = servers.flatMap((server) => JSON.parse(server.lines[1] ?? '[]'))
    expect(results).toHaveLength(users.length * 2)
    const created = results.filter((result) => result.outcome === 'created')
    expect(new Set(created.map((result) => result.session.userId))).toEqual(new Set(users))
    expect(created).toHaveLength(users.length)
    const sessionsByUser = new Map(created.map(({ session }) => [session.userId, session]))
    for (const { session } of results) expect(session).toEqual(sessionsByUser.get(session.userId))

    await withStore(async (store) => {
      const deadline = runtime.deadline(20_000)
      expect(await store.countActive('race', deadline)).toBe(users.length)
      deadline.dispose()
    })
  })

  it('[SES-1] keeps every acknowledged session after kill -9 under load, and the other process keeps serving', async () => {
    const killed = launch('load', dataDir, 'load')
    const survivor = launch('load', dataDir, 'load')
    await Promise.all([killed.printed(500), survivor.printed(500)])
    await killed.kill()
    await survivor.printed(survivor.lines.length + 500)
    await survivor.kill()

    await withStore(async (store) => {
      const deadline = runtime.deadline(20_000)
      const acknowledged = [...killed.lines, ...survivor.lines]
      for (const sessionId of acknowledged) {
        expect(await store.find(sessionId, runtime.wallNowMs(), deadline)).toMatchObject({
          sessionId,
          status: 'active',
        })
      }
      // An unacknowledged start may or may not exist, but it must be atomic, so the lists and the count must agree.
      const listed = await readAllPages((after) =>
        store.listActive({ region: 'load', nowMs: runtime.wallNowMs(), limit: 1000, ...after }, deadline),
      )
      expect(await store.countActive('load', deadline)).toBe(listed.length)
      expect(new Set(listed.map((session) => session.sessionId)).isSupersetOf(new Set(acknowledged))).toBe(
        true,
      )
      deadline.dispose()
    })
  })

  it.each(['never restarts', 'restarts'])(
    '[EMB-1] reuses free pages after a process is killed during a read and %s',
    async (outcome) => {
      await withStore(async (store) => {
        const deadline = runtime.deadline(60_000)
        const bytesAfterSessions = async (count: number) => {
          for (let index = 0; index < count; index++) {
            const ids = { sessionId: randomUUID(), userId: `user-${randomUUID()}`, region: 'eu' }
            await store.start({ ...ids, nowMs: Date.now(), idFrom: 'here', mayRepeat: false }, deadline)
            await store.exit(ids.sessionId, Date.now(), deadline)
          }
          return (await stat(join(dataDir, DATA_FILE))).size
        }
        const before = await bytesAfterSessions(10)
        const reader = launch('read', dataDir)
        await reader.printed(1)
        await reader.kill()
        if (outcome === 'restarts') await launch('race', dataDir).printed(1)
        // A stale reader makes these sessions take more than 2 MB.
        expect((await bytesAfterSessions(50)) - before).toBeLessThan(500_000)
        deadline.dispose()
      })
    },
  )

  it('[OPS-4] produces a consistent backup under load that includes every acknowledged session', async () => {
    const servers = [launch('load', dataDir, 'load'), launch('load', dataDir, 'load')]
    await Promise.all(servers.map((server) => server.printed(500)))
    const acknowledged = servers.flatMap(({ lines }) => lines)
    const copy = join(dataDir, 'copy')
    await backUpDataFolder(dataDir, copy, silentLogger)
    await Promise.all(servers.map((server) => server.printed(server.lines.length + 100)))
    await Promise.all(servers.map((server) => server.kill()))

    await withStore(async (store) => {
      const deadline = runtime.deadline(20_000)
      const listed = await readAllPages((after) =>
        store.listActive({ region: 'load', nowMs: runtime.wallNowMs(), limit: 1000, ...after }, deadline),
      )
      expect(await store.countActive('load', deadline)).toBe(listed.length)
      expect(new Set(listed.map(({ sessionId }) => sessionId)).isSupersetOf(new Set(acknowledged))).toBe(true)
      deadline.dispose()
    }, copy)
  })
})

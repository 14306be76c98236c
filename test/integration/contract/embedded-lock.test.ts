import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable, Writable } from 'node:stream'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import type { Deadline } from '#src/base/runtime-port.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { noStoreEvents } from '#support/no-events.ts'

const HOLDER = join(import.meta.dirname, '../../support/lock-holder.ts')
const LONG_MS = 20_000

const runtime = systemRuntime()

async function within<T>(ms: number, call: (deadline: Deadline) => Promise<T>): Promise<T> {
  const deadline = runtime.deadline(ms)
  try {
    return await call(deadline)
  } finally {
    deadline.dispose()
  }
}

/** Uses a deadline that expires while the call waits for the lock. */
function withShortDeadline<T>(call: (deadline: Deadline) => Promise<T>): Promise<T> {
  return within(LONG_MS, (deadline) => {
    const outcome = call(deadline)
    deadline.cancel('the caller gives up')
    return outcome
  })
}

describe('while another process holds the write lock', () => {
  let dataDir: string
  let store: Awaited<ReturnType<typeof openEmbeddedSessionStore>>
  let holder: ChildProcessByStdio<Writable, Readable, null> | undefined

  beforeEach(async () => {
    dataDir = await mkdtemp(join(tmpdir(), 'gamemesh-lock-'))
    store = await openEmbeddedSessionStore(
      { dataDir, sessionSettings: DEFAULT_SESSION_SETTINGS },
      runtime,
      noStoreEvents,
      silentLogger,
    )
  })

  afterEach(async () => {
    holder?.kill('SIGKILL')
    await store.close()
    await rm(dataDir, { recursive: true })
  })

  async function hold(): Promise<void> {
    holder = spawn(process.execPath, [HOLDER, dataDir], { stdio: ['pipe', 'pipe', 'inherit'] })
    await once(holder.stdout, 'data')
  }

  async function releaseLock(): Promise<void> {
    holder?.stdin.write('\n')
    if (holder) await once(holder, 'exit')
  }

  function start(userId: string, deadline: Deadline) {
    const command = {
      sessionId: runtime.newId(),
      userId,
      region: 'eu',
      nowMs: runtime.wallNowMs(),
      idFrom: 'here',
      mayRepeat: false,
    } as const
    return store.start(command, deadline)
  }

  it('[EMB-8] the health check fails even without other writes, and succeeds once the lock is released', async () => {
    await within(LONG_MS, (deadline) => store.check(deadline))
    await hold()
    const timedOut = withShortDeadline((deadline) => store.check(deadline))
    await expect(timedOut).rejects.toMatchObject({ code: 'store_unavailable' })
    await expect(withShortDeadline((deadline) => store.check(deadline))).rejects.toThrow(
      /not accepted a write/,
    )
    await releaseLock()
    await within(LONG_MS, (deadline) => store.check(deadline))
  })

  it('[MATCH-201] the probe of the match clock fails until the lock is released', async () => {
    await hold()
    await expect(withShortDeadline((deadline) => store.matches.check(deadline))).rejects.toThrow(
      /store check/,
    )
    await releaseLock()
    await within(LONG_MS, (deadline) => store.matches.check(deadline))
  })

  it('[EMB-8] a start request fails by its deadline and is never applied, but reads still work', async () => {
    const { session } = await within(LONG_MS, (deadline) => start('before', deadline))
    await hold()
    await expect(withShortDeadline((deadline) => start('meanwhile', deadline))).rejects.toMatchObject({
      stateChanged: 'no',
    })
    const find = within(LONG_MS, (deadline) => store.find(session.sessionId, runtime.wallNowMs(), deadline))
    expect(await find).toEqual(session)
    await releaseLock()
    const later = await within(LONG_MS, (deadline) => start('afterwards', deadline))
    expect(later.outcome).toBe('created')
    const query = { userId: 'meanwhile', nowMs: runtime.wallNowMs(), limit: 1 }
    expect(await within(LONG_MS, (deadline) => store.listByUser(query, deadline))).toEqual({ sessions: [] })
  })
})

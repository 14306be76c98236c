/**
 * A server process on an embedded data folder, for multi-process tests.
 *
 * race <dataDir> <user>...   waits for a line on stdin, starts all users concurrently, and prints the results as JSON
 * load <dataDir> <region>    starts new users until it is killed, and prints each acknowledged session ID
 * read <dataDir>             reads once, prints a line, and blocks with its read transaction still open
 */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { writeSync } from 'node:fs'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import type { StartResult } from '#src/backend/sessions/decide.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { noStoreEvents } from '#support/no-events.ts'

const STDOUT = 1
const LOADING_CLIENTS = 32
const CALL_TIMEOUT_MS = 20_000

const [mode, dataDir = '', ...rest] = process.argv.slice(2)
const runtime = systemRuntime()
const store = await openEmbeddedSessionStore(
  { dataDir, sessionSettings: DEFAULT_SESSION_SETTINGS },
  runtime,
  noStoreEvents,
  silentLogger,
)

async function start(userId: string, region: string): Promise<StartResult> {
  const deadline = runtime.deadline(CALL_TIMEOUT_MS)
  try {
    const sessionId = randomUUID()
    const command = {
      sessionId,
      userId,
      region,
      nowMs: Date.now(),
      idFrom: 'here',
      mayRepeat: false,
    } as const
    return await store.start(command, deadline)
  } finally {
    deadline.dispose()
  }
}

async function load(region: string): Promise<void> {
  for (;;) {
    const { session } = await start(`user-${randomUUID()}`, region)
    // Write synchronously, so that every acknowledged ID is printed even if the process is killed.
    writeSync(STDOUT, `${session.sessionId}\n`)
  }
}

if (mode === 'race') {
  writeSync(STDOUT, 'ready\n')
  await once(process.stdin, 'data')
  const results = await Promise.all(rest.map((userId) => start(userId, 'race')))
  await store.close()
  writeSync(STDOUT, `${JSON.stringify(results)}\n`)
  process.stdin.destroy()
} else if (mode === 'read') {
  await store.countActive('read', runtime.deadline(CALL_TIMEOUT_MS))
  writeSync(STDOUT, 'reading\n')
  // lmdb-js ends a read transaction in a timer, which cannot fire while the thread is blocked.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, CALL_TIMEOUT_MS)
} else {
  await Promise.all(Array.from({ length: LOADING_CLIENTS }, () => load(rest[0] ?? 'load')))
}

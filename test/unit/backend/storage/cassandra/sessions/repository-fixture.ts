import type { Deadline } from '#src/base/runtime-port.ts'
import type { StartCommand } from '#src/backend/sessions/decide.ts'
import { DEFAULT_SESSION_SETTINGS, type SessionSettings } from '#src/backend/sessions/session.ts'
import type { RepositoryDeps } from '#src/backend/storage/cassandra/sessions/session-repository.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memorySessionStore, MemoryTables } from '#support/memory-session-store.ts'
import { FaultyTables } from './faulty-tables.ts'

export const DEADLINE_MS = 5_000
/** The default start time. */
export const START_MS = 1_000

/** Creates one server with separate in-memory tables, in virtual time. */
export function createRepository(
  overrides: Partial<Omit<RepositoryDeps, 'tables'>> = {},
  tables = new FaultyTables(),
) {
  const { runtime, advance } = manualRuntime()
  const events = { expired: 0 }
  const repository = memorySessionStore(runtime, {
    tables,
    events: { sessionExpired: () => (events.expired += 1) },
    ...overrides,
  })
  /** Advances virtual time until the call settles or reaches its deadline. */
  const runToCompletion = async <T>(work: (deadline: Deadline) => Promise<T>) => {
    const call = work(runtime.deadline(DEADLINE_MS))
    const settled = call.then(
      (value) => ({ value, error: undefined }),
      (error: unknown) => ({ value: undefined, error }),
    )
    await advance(DEADLINE_MS + 1)
    return settled
  }
  const command = (sessionId: string, changed: Partial<StartCommand> = {}): StartCommand => ({
    sessionId,
    userId: 'ann',
    region: 'eu',
    nowMs: START_MS,
    idFrom: 'here',
    mayRepeat: false,
    ...changed,
  })
  const other = memorySessionStore(runtime, { tables: new MemoryTables(tables.database) })
  return {
    /** Another server on the same data. Its statements are not recorded and have no faults. */
    elsewhere: {
      start: (sessionId: string, changed?: Partial<StartCommand>) =>
        other.start(command(sessionId, changed), runtime.deadline(DEADLINE_MS)),
      exit: (sessionId: string) => other.exit(sessionId, START_MS + 1, runtime.deadline(DEADLINE_MS)),
    },
    tables,
    repository,
    runtime,
    advance,
    events,
    command,
    runToCompletion,
    start: (sessionId: string, changed?: Partial<StartCommand>) =>
      runToCompletion((deadline) => repository.start(command(sessionId, changed), deadline)),
    exit: (sessionId: string, nowMs: number) =>
      runToCompletion((deadline) => repository.exit(sessionId, nowMs, deadline)),
    find: (sessionId: string, nowMs: number) =>
      runToCompletion((deadline) => repository.find(sessionId, nowMs, deadline)),
    keepAlive: (sessionId: string, nowMs: number) =>
      runToCompletion((deadline) => repository.keepAlive(sessionId, nowMs, deadline)),
    listByUser: (nowMs: number) =>
      runToCompletion((deadline) => repository.listByUser({ userId: 'ann', nowMs, limit: 10 }, deadline)),
  }
}

export const settingsOf = (changed: Partial<SessionSettings>): SessionSettings => ({
  ...DEFAULT_SESSION_SETTINGS,
  ...changed,
})

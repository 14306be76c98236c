import { afterAll, beforeAll } from '@jest/globals'
import type { Deadline, Runtime } from '#src/base/runtime-port.ts'
import type { RelocationCommand, StartCommand } from '#src/backend/sessions/decide.ts'
import type {
  ActiveSessionsQuery,
  ListPosition,
  SessionPage,
  SessionStore,
  UserSessionsQuery,
} from '#src/backend/sessions/ports.ts'
import {
  DEFAULT_SESSION_SETTINGS,
  type Session,
  type SessionSettings,
} from '#src/backend/sessions/session.ts'

/** What a store implementation provides to the contract tests. Any number of servers can open the same data. */
export interface StoresUnderTest {
  readonly runtime: Runtime
  /** Opens the same data as another server would. The contract tests close every store that they open. */
  openStore(): Promise<SessionStore>
  /** Called after all stores are closed. */
  dispose(): Promise<void>
}

/**
 * Creates separate data for each combination of settings, because all servers that share a store must use the
 * same settings.
 */
export type OpenStores = (sessionSettings: SessionSettings) => Promise<StoresUnderTest>

const CALL_TIMEOUT_MS = 120_000
const MAX_PAGES = 200

type WithoutTime<Q extends { nowMs: number }> = Omit<Q, 'nowMs'> & Partial<Pick<Q, 'nowMs'>>

/** Wraps one server's store so that each call gets a separate deadline. */
export class Server {
  readonly store: SessionStore
  readonly #runtime: Runtime

  constructor(store: SessionStore, runtime: Runtime) {
    this.store = store
    this.#runtime = runtime
  }

  async #call<T>(work: (deadline: Deadline) => Promise<T>): Promise<T> {
    const deadline = this.#runtime.deadline(CALL_TIMEOUT_MS)
    try {
      return await work(deadline)
    } finally {
      deadline.dispose()
    }
  }

  start = (command: StartCommand) => this.#call((deadline) => this.store.start(command, deadline))
  exit = (id: string, nowMs: number, owner?: string) =>
    this.#call((deadline) => this.store.exit(id, nowMs, deadline, owner))
  keepAlive = (id: string, nowMs: number, owner?: string) =>
    this.#call((deadline) => this.store.keepAlive(id, nowMs, deadline, owner))
  keepAliveAhead = (id: string, nowMs: number, leadMs: number) =>
    this.#call((deadline) => this.store.keepAlive(id, nowMs, deadline, undefined, undefined, leadMs))
  relocate = (id: string, to: string, overrides: Partial<RelocationCommand> = {}) =>
    this.#call((deadline) => this.store.relocate(id, { to, nowMs: this.#nowMs(), ...overrides }, deadline))
  listRelocations = (id: string) => this.#call((deadline) => this.store.listRelocations(id, deadline))
  find = (id: string, nowMs = this.#nowMs(), owner?: string) =>
    this.#call((deadline) => this.store.find(id, nowMs, deadline, owner))
  listByUser = (query: WithoutTime<UserSessionsQuery>) =>
    this.#call((deadline) => this.store.listByUser({ nowMs: this.#nowMs(), ...query }, deadline))
  listActive = (query: WithoutTime<ActiveSessionsQuery>) =>
    this.#call((deadline) => this.store.listActive({ nowMs: this.#nowMs(), ...query }, deadline))
  activeRegions = () => this.#call((deadline) => this.store.activeRegions(deadline))
  countActive = (region: string) => this.#call((deadline) => this.store.countActive(region, deadline))
  eraseUser = (userId: string) => this.#call((deadline) => this.store.eraseUser(userId, deadline))
  check = () => this.#call((deadline) => this.store.check(deadline))

  userSessions(userId: string, nowMs?: number): Promise<Session[]> {
    const at = nowMs === undefined ? {} : { nowMs }
    return readAllPages((after) => this.listByUser({ userId, limit: 50, ...at, ...after }))
  }

  activeSessions(region: string, nowMs?: number): Promise<Session[]> {
    const at = nowMs === undefined ? {} : { nowMs }
    return readAllPages((after) => this.listActive({ region, limit: 50, ...at, ...after }))
  }

  /** Sweeps the whole region in batches of `limit` sessions, and returns how many sessions it ended. */
  async sweep(region: string, nowMs: number, { graceMs = 0, limit = 50 } = {}): Promise<number> {
    let ended = 0
    let after: ListPosition | undefined
    for (let steps = 0; steps < MAX_PAGES; steps++) {
      const query = { region, nowMs, graceMs, limit, ...(after && { after }) }
      const step = await this.#call((deadline) => this.store.expireDue(query, deadline))
      ended += step.expired
      if (!step.next) return ended
      after = step.next
    }
    throw new Error(`the sweep does not end within ${MAX_PAGES} steps`)
  }

  /** Runs a full retention pass, and returns the number of deleted sessions. */
  async deleteEnded(endedBeforeMs: number, limit = 200): Promise<number> {
    let deleted = 0
    let after: string | undefined
    for (let steps = 0; steps < MAX_PAGES; steps++) {
      const query = { endedBeforeMs, limit, ...(after !== undefined && { after }) }
      const step = await this.#call((deadline) => this.store.deleteEnded(query, deadline))
      deleted += step.deleted
      if (step.next === undefined) return deleted
      after = step.next
    }
    throw new Error(`the retention pass did not finish within ${MAX_PAGES} steps`)
  }

  #nowMs(): number {
    return this.#runtime.wallNowMs()
  }
}

/** Reads every page, and calls `between` before each page except the first. */
export async function readAllPages(
  page: (after: { after?: ListPosition }) => Promise<SessionPage>,
  between: () => Promise<void> = async () => {},
): Promise<Session[]> {
  const seen: Session[] = []
  let { sessions, next } = await page({})
  seen.push(...sessions)
  for (let pages = 1; next; pages++) {
    if (pages > MAX_PAGES) throw new Error(`the list does not end within ${MAX_PAGES} pages`)
    await between()
    ;({ sessions, next } = await page({ after: next }))
    seen.push(...sessions)
  }
  return seen
}

/** Two servers that share the same data, with test helpers. */
export interface Servers {
  readonly runtime: Runtime
  readonly first: Server
  readonly second: Server
  /** Opens another server, which is closed together with the first two. */
  readonly open: () => Promise<Server>
  /** Builds a start command with a unique user, region and time, unless `overrides` sets them. */
  readonly command: (overrides?: Partial<StartCommand>) => StartCommand
  readonly newRegion: () => string
  readonly newUser: () => string
  /**
   * Polls `read` until `expected` passes, because region lists and counts can lag behind an acknowledged write. On
   * timeout, returns the last value so that the assertion can show it.
   */
  readonly eventually: <T>(read: () => Promise<T>, expected: (value: T) => boolean) => Promise<T>
}

const LAG_LIMIT_MS = 120_000
const LAG_POLL_MS = 20

/** Registers hooks that open and close the servers. Call the returned getter only inside a test. */
export function useServers(
  openStores: OpenStores,
  sessionSettings: SessionSettings = DEFAULT_SESSION_SETTINGS,
): () => Servers {
  let servers: Servers | undefined
  let stores: StoresUnderTest | undefined
  const opened: Server[] = []

  beforeAll(async () => {
    const under = await openStores(sessionSettings)
    stores = under
    const { runtime } = under
    const open = async () => {
      const server = new Server(await under.openStore(), runtime)
      opened.push(server)
      return server
    }
    const newUser = () => `user-${runtime.newId()}`
    const newRegion = () => `r-${runtime.newId().slice(0, 23)}`
    servers = {
      runtime,
      open,
      newUser,
      newRegion,
      first: await open(),
      second: await open(),
      command: (overrides = {}) => ({
        sessionId: runtime.newId(),
        userId: newUser(),
        region: newRegion(),
        nowMs: Math.floor(runtime.wallNowMs()),
        idFrom: 'here',
        mayRepeat: false,
        ...overrides,
      }),
      eventually: async (read, expected) => {
        const endMs = runtime.monotonicNowMs() + LAG_LIMIT_MS
        let value = await read()
        while (!expected(value) && runtime.monotonicNowMs() < endMs) {
          await runtime.sleep(LAG_POLL_MS)
          value = await read()
        }
        return value
      },
    }
  })

  afterAll(async () => {
    for (const server of opened) await server.store.close()
    await stores?.dispose()
  })

  return () => {
    if (!servers) throw new Error('the stores did not open')
    return servers
  }
}

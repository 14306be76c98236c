import { setImmediate } from 'node:timers/promises'
import type { AppDeps } from '#src/backend/app.ts'
import { parseRegistryRows, type RegistryRow } from '#src/backend/regions/discovery/server-registry.ts'
import type { AllocationRequest, MatchTable } from '#src/backend/matches/ports.ts'
import { withDeadline } from '#src/base/runtime-port.ts'
import { bearer, httpRuntime, JSON_HEADERS, type LogLine, upgrade } from '#support/backend/api-fixture.ts'
import { Client } from '#support/backend/feeds-fixture.ts'
import { ALICE, BOB, matchServer } from '#support/backend/match-fixture.ts'
import { directRules } from '#support/direct-rules.ts'
import { memoryMatchStore, testQueues } from '#support/memory-matches.ts'
import { memoryPlayers } from '#support/memory-players.ts'
import { memorySessionStore } from '#support/memory-session-store.ts'
import * as rules from '#support/secret-rules.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'

export interface Outcome {
  readonly status: number
  readonly body: Record<string, unknown>
}

interface Lobby {
  readonly match_id: string
  readonly code: string
}

/** This allocator never responds, so its matches keep waiting for their game server. */
const SILENT_ALLOCATOR = 'https://silent.example'
const QUEUES = testQueues(
  {},
  { name: 'rules', rules: directRules(rules), webhook: 'https://webhook.example', backfill: true },
  { name: 'daily', rules: directRules(rules), webhook: 'https://webhook.example', isAsync: true },
  { name: 'hosted', allocator: 'https://allocator.example' },
  { name: 'placing', allocator: SILENT_ALLOCATOR },
)
/** These methods send nothing to the store, or belong to no request. */
const UNAFFECTED_METHODS = ['setPolicy', 'knownKeepAliveMs', 'check', 'close', 'renewLease']
const STEP_MS = 50
const MAX_STEPS = 2_000
const SOCKET_WAIT_MS = 10_000

/** A main server in virtual time, whose stores and registry can fail from any call on. */
export class FailingStoreServer {
  readonly allocations: AllocationRequest[] = []
  readonly matches = memoryMatchStore()
  readonly #time = httpRuntime()
  readonly #sessions = memorySessionStore(this.#time.runtime)
  readonly #players = memoryPlayers()
  readonly #registryRows: RegistryRow[] = []
  readonly #rowKeys = new Map<string, [MatchTable, string]>()
  readonly #server: ReturnType<typeof matchServer>
  #checkCall: (method: string) => void = () => {}

  private constructor() {
    const allocate = (url: string, request: AllocationRequest) => {
      this.allocations.push(request)
      if (url === SILENT_ALLOCATOR) return new Promise<never>(() => {})
      return Promise.resolve({ kind: 'ready', server: {} } as const)
    }
    const registry = {
      read: async () => parseRegistryRows(this.#registryRows),
      put: async (row: RegistryRow) => void this.#registryRows.push(row),
      renewLease: async () => {},
    }

    this.#server = matchServer(
      'protected',
      { queues: QUEUES, store: this.#wrap(this.matches), allocator: { allocate } },
      {
        runtime: this.#time.runtime,
        store: this.#wrap(this.#sessions),
        players: this.#wrap(this.#players),
        registry: this.#wrap(registry),
      },
    )
  }

  static async start(): Promise<FailingStoreServer> {
    const server = new FailingStoreServer()
    await server.#time.advance(0)
    return server
  }

  get lines(): readonly LogLine[] {
    return this.#server.lines
  }

  get appDeps(): AppDeps {
    return this.#server.appDeps
  }

  nowMs(): number {
    return this.#time.runtime.wallNowMs()
  }

  /** Lets this many calls succeed, and fails all later ones. */
  failAfter(workingCalls: number, error: Error): void {
    let calls = 0
    this.#checkCall = () => {
      if (++calls > workingCalls) throw error
    }
  }

  /** Fails every call of one method. */
  failAt(failingMethod: string, error: Error): void {
    this.#checkCall = (method) => {
      if (method === failingMethod) throw error
    }
  }

  /** Returns alice's sessions and score, and all tickets, matches and registry rows. */
  readStore(): Promise<object> {
    return withDeadline(this.#time.runtime, 1_000, async (deadline) => {
      const rows = this.#rowKeys
        .values()
        .map(([table, key]) => this.matches.read(table, key, 'serial', deadline))
      return structuredClone({
        rows: (await Promise.all(rows)).filter((row) => row !== undefined),
        sessions: await this.#sessions.listByUser({ userId: 'alice', limit: 10, nowMs: 0 }, deadline),
        scores: await this.#players.read(['alice'], deadline),
        protectedMetadata: await this.#players.readProtectedMetadata('alice', deadline),
        registry: this.#registryRows,
      })
    })
  }

  /** Sends a request such as `GET /health`, and advances the time until it has a response. */
  async send(token: string | undefined, line: string, body?: object): Promise<Outcome> {
    const [method = '', target = ''] = line.split(' ')
    const headers = { host: 'localhost', ...(body && JSON_HEADERS), ...bearer(token) }
    let hasResponded = false
    const pending = serveInMemory(this.#server.app)
      .handle({ method, target, headers, ...(body && { body: JSON.stringify(body) }) })
      .finally(() => (hasResponded = true))

    await this.#advanceUntil(() => hasResponded)
    const response = await pending
    return { status: response.status, body: JSON.parse(response.body || '{}') }
  }

  /** Starts a session for alice, and opens its socket. */
  async connect(): Promise<Client> {
    const path = `/game/sessions/${await this.storeSession('main')}/live`
    const { accept } = await upgrade(this.#server.app, path, { host: 'localhost', ...bearer(ALICE) })
    const client = new Client()
    client.listener = accept?.(client)
    await this.#advanceUntil(() => client.messages.length > 0)
    return client
  }

  /** Sends a move or a score, and returns the response in the form of an HTTP response. */
  async sendOnSocket(client: Client, message: object): Promise<Outcome> {
    const types = ['move_applied', 'move_failed', 'saved', 'error']
    const findResponse = () => client.messages.find(({ type }) => types.includes(String(type)))
    const untilMs = this.nowMs() + SOCKET_WAIT_MS
    client.say(message)
    await this.#advanceUntil(() => findResponse() !== undefined || this.nowMs() >= untilMs)

    const response = findResponse()
    // The server keeps retrying a score. Its silence promises nothing.
    if (!response) return { status: 503, body: { code: 'outcome_unknown' } }
    if (response['type'] === 'error') return { status: 503, body: response }
    const problem = response['problem'] as Outcome['body'] | undefined
    return problem ? { status: Number(problem['status']), body: problem } : { status: 200, body: response }
  }

  /** Stores a session for alice, and returns its ID. */
  async storeSession(region: string): Promise<string> {
    const { runtime } = this.#time
    const sessionId = runtime.newId()
    const command = {
      sessionId,
      userId: 'alice',
      region,
      nowMs: this.nowMs(),
      idFrom: 'here',
      mayRepeat: false,
    } as const
    await withDeadline(runtime, 1_000, (deadline) => this.#sessions.start(command, deadline))
    return sessionId
  }

  /** Matches alice with bob, and returns the path of their match. */
  async startMatch(queue: string): Promise<string> {
    await this.send(ALICE, 'PUT /game/players/alice/ticket', { queue })
    await this.send(BOB, 'PUT /game/players/bob/ticket', { queue })
    await this.#time.advance(queue === 'daily' ? 5_000 : 1_000)

    const { body } = await this.send(ALICE, 'GET /game/players/alice/ticket')
    const match = (body['match'] as Lobby | undefined) ?? this.allocations[0]
    return `/game/matches/${match?.match_id}`
  }

  /** Makes bob the host of a new lobby. */
  async createLobby(queue: string): Promise<Lobby> {
    const { body } = await this.send(BOB, 'PUT /game/players/bob/ticket', { queue, lobby: 'new' })
    return body['match'] as Lobby
  }

  async #advanceUntil(isDone: () => boolean): Promise<void> {
    for (let steps = 0; !isDone(); steps++) {
      if (steps > MAX_STEPS) throw new Error('The server has not responded.')
      // Express and the token verifier wait for the real event loop.
      await setImmediate()
      if (!isDone()) await this.#time.advance(steps < 5 ? 0 : STEP_MS)
    }
  }

  #wrap<Store extends object>(store: Store): Store {
    const get = (_target: Store, name: string) => {
      const member: unknown = Reflect.get(store, name)
      if (typeof member !== 'function') return member
      if (UNAFFECTED_METHODS.includes(name)) return member.bind(store)

      return async (...args: [MatchTable, string]) => {
        this.#checkCall(name)
        const [table, key] = args
        if (name === 'compareAndSet' && (table === 'tickets' || table === 'matches'))
          this.#rowKeys.set(`${table} ${key}`, [table, key])
        return Reflect.apply(Reflect.get(store, name) as typeof member, store, args)
      }
    }
    return new Proxy(store, { get })
  }
}

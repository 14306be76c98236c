import assert from 'node:assert/strict'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { createApp } from '#src/backend/app.ts'
import { loadConfig } from '#src/backend/index.ts'
import type { AllocationRequest, MatchStore } from '#src/backend/matches/ports.ts'
import type { Rules } from '#src/backend/matches/rules/rules.ts'
import type { TaskRequest } from '#src/backend/matches/tasks/on-task.ts'
import { openServices } from '#src/backend/startup/open-services.ts'
import { composeServer } from '#src/backend/wiring/compose-server.ts'
import { Lifecycle } from '#src/base/lifecycle.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import { serveInMemory } from '../../simulation/world/sim-http.ts'
import { callCli } from '../../cli.ts'
import { directRules } from '../../direct-rules.ts'
import { manualRuntime } from '../../manual-runtime.ts'
import { testQueues } from '../../memory-matches.ts'
import { recordingLogger } from '../../recording-logger.ts'
import * as secretRules from '../../secret-rules.ts'
import type { Env } from '../../server-process.ts'
import { MESH_OF_ONE } from '../../shared-store-servers.ts'
import { ENGINE_ERROR, type Exact } from '../properties.ts'

const STEP_MS = 250
/** In virtual time. Only a failing test reaches it. */
const TIMEOUT_MS = 10 * 60_000

/** Both sweeps of sessions are off by default. */
const SETTINGS = { SESSION_TTL_SECONDS: '3600', SESSION_RETENTION_DAYS: '30' }

/** The log shows the answers that the rules have received. */
const rules = directRules({
  ...secretRules,
  reduce: (state, event, context) => ({
    ...secretRules.reduce(state, event, context),
    ...(event.type === 'answer' && { log: [{ data: event }] }),
  }),
} satisfies Rules<secretRules.State>)
const webhook = 'http://studio.test/events'
const QUEUES = testQueues(
  { name: 'shared', webhook },
  { name: 'live', webhook, rules },
  { name: 'daily', webhook, rules, isAsync: true },
  { name: 'hosted', allocator: 'http://studio.test/allocate' },
)

const EXPECTED_WARNING = /authentication is off|too many rejected|the (receiver|hook) is busy/
/** The sweeps log their failures at the debug level, because they take them for an outage of the store. */
const LOGGED_BUG = new RegExp(`^\\{"level":"(warn|error)"|"message":"[^"]*failed|${ENGINE_ERROR.source}`)

export type StoredServer = Awaited<ReturnType<typeof startStoredServer>>

/**
 * Starts a server with a real store and virtual time. Time stands still while the store is busy, so nothing times out
 * on a slow machine. `store` has the variables that select the store.
 */
export async function startStoredServer(store: Env, startMs: number, seed: number) {
  const { log, lines } = recordingLogger()
  const { runtime: virtual, advance } = manualRuntime(seed)
  const wallNowMs = () => startMs + Math.floor(virtual.monotonicNowMs())
  const runtime: Runtime = {
    ...virtual,
    wallNowMs,
    reportError: (error) => log.error('unexpected error', { error: String(Object(error).stack) }),
  }

  const lifecycle = new Lifecycle(log)
  const environment = { ...SETTINGS, ...store }
  const config = loadConfig(environment)
  const token = (await callCli(['token', `fuzz-${seed}`], { environment })).stdout.trim()
  const state = { log, lifecycle, port: () => config.port, isStopping: () => false }
  const { idleMs: _idleMs, longTurnMs: _blockedMs, ...services } = await openServices(config, {}, state)
  // The store keeps its real timers, which its calls need in order to finish.
  Object.assign(services.runtime, { wallNowMs, clockUncertaintyMs: () => 0 })
  // Cassandra's clock does not follow virtual time.
  Object.assign(services.registry, { readClocks: undefined })

  const calls = new Set<Promise<unknown>>()
  const rows = new Map<string, string>()
  const studio = createStudio()
  const server = composeServer({
    ...services,
    runtime,
    store: trackCalls(services.store, calls),
    ...(services.auditStore && { auditStore: trackCalls(services.auditStore, calls) }),
    players: trackCalls(services.players, calls),
    registry: trackCalls(services.registry, calls),
    matchmaking: {
      ...services.matchmaking,
      ...studio.ports,
      queues: QUEUES,
      store: trackCalls(recordWrites(services.matchmaking.store, rows), calls),
    },
    openMesh: async () => MESH_OF_ONE,
  })
  const http = serveInMemory(createApp(server.appDeps))

  /** Advances time until `work` has finished. */
  async function run<T>(work: Promise<T>): Promise<T> {
    const status = { isDone: false }
    const finish = () => (status.isDone = true)
    void work.then(finish, finish)

    for (let elapsedMs = 0; elapsedMs < TIMEOUT_MS; elapsedMs += STEP_MS) {
      do {
        await Promise.allSettled(calls)
        await nextTurn()
        await advance(0)
      } while (calls.size > 0)

      if (status.isDone) return work
      await advance(STEP_MS)
    }
    return assert.fail('the work never finished')
  }

  await run(server.prepare())
  server.start()

  return {
    runtime,
    run,
    studio,
    /** The headers for the routes that need a token even when authentication is off. */
    operator: { authorization: `Bearer ${token}` },
    /** The data of every match row and entry whose write the store has acknowledged, by `rowName`. */
    rows,
    /** Sends a request such as `GET /ready`. Call it inside `run`. */
    request(line: string, body?: object, headers = {}) {
      const [method = '', target = ''] = line.split(' ')
      const allHeaders = { host: 'localhost', 'content-type': 'application/json', ...headers }
      return http.handle({ method, target, headers: allHeaders, body: body && JSON.stringify(body) })
    },
    /** Throws if the server has logged a bug. */
    check() {
      const bugs = lines.filter((line) => LOGGED_BUG.test(line) && !EXPECTED_WARNING.test(line))
      assert(bugs.length === 0, `the server logged ${bugs.length} bugs:\n${bugs.slice(0, 5).join('\n')}`)
    },
    async [Symbol.asyncDispose]() {
      await run(server.stop()).finally(() => lifecycle.close())
    },
  }
}

/** A studio's allocator, webhook receiver and task hook. */
function createStudio() {
  const allocations = new Map<string, AllocationRequest>()
  /** The receiver rejects the next webhook for each of these matches, so that a sweep must retry it. */
  const rejectNext = new Set<string>()
  const events: Exact[] = []
  /** The hook fails for these matches, so that their tasks stay pending. */
  const failTasksOf = new Set<string>()
  const taskCalls: TaskRequest[] = []

  const allocator = {
    async allocate(_url: string, request: AllocationRequest) {
      allocations.set(request.match_id, request)
      return { kind: 'starting' } as const
    },
  }
  const webhooks = {
    async send(_url: string, _id: string, body: string) {
      const event = JSON.parse(body)
      if (rejectNext.delete(event.data.match_id)) throw new Error('the receiver is busy')
      events.push(event)
    },
  }
  function onTask(request: TaskRequest) {
    taskCalls.push(request)
    if (failTasksOf.has(request.matchId)) throw new Error('the hook is busy')
    return [request.task]
  }
  return { ports: { allocator, webhooks, onTask }, allocations, events, rejectNext, failTasksOf, taskCalls }
}

/** Keeps the promises of the port's methods in `calls` until they settle. */
function trackCalls<Port extends object>(port: Port, calls: Set<Promise<unknown>>): Port {
  return new Proxy(port, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name)
      if (typeof member !== 'function') return member

      return (...args: unknown[]) => {
        const result: unknown = member.apply(target, args)
        if (!(result instanceof Promise)) return result

        const call = result.finally(() => calls.delete(call))
        calls.add(call)
        return call
      }
    },
  })
}

export function rowName(table: string, ...key: string[]): string {
  return JSON.stringify([table, ...key])
}

function recordWrites(store: MatchStore, rows: Map<string, string>): MatchStore {
  return {
    read: (...args) => store.read(...args),
    listEntries: (...args) => store.listEntries(...args),
    check: (deadline) => store.check(deadline),
    async compareAndSet(table, key, expected, row, deadline) {
      const isApplied = await store.compareAndSet(table, key, expected, row, deadline)
      if (isApplied) rows.set(rowName(table, key), row.data)
      return isApplied
    },
    async deleteTicket(userId, expected, deadline) {
      const isApplied = await store.deleteTicket(userId, expected, deadline)
      if (isApplied) rows.delete(rowName('tickets', userId))
      return isApplied
    },
    async putEntry(table, partition, entry, deadline) {
      await store.putEntry(table, partition, entry, deadline)
      rows.set(rowName(table, partition, entry.key), entry.value)
    },
  }
}

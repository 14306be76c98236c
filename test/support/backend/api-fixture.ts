import type { Express } from 'express'
import supertest, { type Test } from 'supertest'
import { type LogFields, type Logger, silentLogger } from '#src/base/logger-port.ts'
import type { RequestContext } from '#src/base/request-context.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import type { PlacementPort, RegionDirectory, SessionsPort } from '#src/backend/api/ports.ts'
import { Moves } from '#src/backend/api/handlers/moves.ts'
import { Newcomers } from '#src/backend/admission/newcomers.ts'
import { MovesInFlight } from '#src/backend/admission/moves-in-flight.ts'
import { ClusterFailures } from '#src/backend/console/cluster-failures.ts'
import { type AppDeps, createApp } from '#src/backend/app.ts'
import { Access } from '#src/backend/auth/access.ts'
import { RateLimiter } from '#src/backend/admission/rate-limiter.ts'
import type { DispatchResult } from '#src/backend/regions/dispatch/start-dispatcher.ts'
import type { KnownRegion } from '#src/backend/regions/region-names.ts'
import type { MeshMember } from '#src/backend/regions/discovery/mesh-port.ts'
import type { PlacedStartRequest } from '#src/backend/regions/ports.ts'
import type { RegionInstance, RegionRegistration } from '#src/backend/regions/region.ts'
import { SessionEndedError, SessionNotFoundError } from '#src/backend/sessions/errors.ts'
import type { ActiveSession, EndedSession } from '#src/backend/sessions/session.ts'
import { PlayerService } from '#src/backend/players/player-service.ts'
import { acceptSimSocket, serveInMemory, type SimResponse } from '../simulation/world/sim-http.ts'
import { LoadShedder } from '#src/backend/admission/load-shedder.ts'
import { RequestRejectedError } from '#src/platform/http/problems.ts'
import { clusterCredentials } from '../cluster-credentials.ts'
import { type ManualRuntime, manualRuntime } from '../manual-runtime.ts'
import { memoryMatchmaking } from '../memory-matches.ts'
import { memoryPlayers } from '../memory-players.ts'

export const REQUEST_TIMEOUT_MS = 5_000

export const SESSION_ID = '550e8400-e29b-41d4-a716-446655440000'
export const EXPIRED_ID = '550e8400-e29b-41d4-a716-446655440001'
export const STARTED_AT_MS = Date.UTC(2024, 0, 15, 10, 30)
export const EXITED_AT_MS = Date.UTC(2024, 0, 15, 10, 35)

export const activeSession: ActiveSession = {
  sessionId: SESSION_ID,
  userId: 'user123',
  region: 'eu',
  startedAtMs: STARTED_AT_MS,
  status: 'active',
  epoch: 0,
  version: 1,
}

export function endedSession(status: EndedSession['status'], sessionId = SESSION_ID): EndedSession {
  return { ...activeSession, sessionId, status, exitedAtMs: EXITED_AT_MS, version: 2 }
}

export interface LogLine extends LogFields {
  readonly level: string
  readonly message: string
}

export function recordingLog(lines: LogLine[], bound: LogFields = {}): Logger {
  const at = (level: string) => (message: string, fields?: LogFields) => {
    lines.push({ ...bound, ...fields, level, message })
  }
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: (fields) => recordingLog(lines, { ...bound, ...fields }),
  }
}

interface StartCall {
  readonly request: PlacedStartRequest
  readonly forwarded: boolean
  readonly context: RequestContext
}

/** Fake services for the routers. They return fixed results and record their calls. */
export class FakeDeps {
  readonly starts: StartCall[] = []
  readonly listQueries: unknown[] = []
  readonly registrations: RegionRegistration[] = []
  readonly drains: [region: string, isDrained: boolean][] = []
  drain = async (region: string, isDrained: boolean) => void this.drains.push([region, isDrained])
  members: readonly MeshMember[] = []
  knownRegions: KnownRegion[] = []
  checks: Record<string, string> = { store: 'ok' }
  handleStart: (call: StartCall) => Promise<DispatchResult> = async ({ request }) => ({
    kind: 'session',
    result: {
      outcome: 'created',
      session: {
        ...activeSession,
        sessionId: request.sessionId,
        userId: request.userId,
        region: request.preferredRegion ?? 'eu',
      },
    },
  })

  readonly sessions: SessionsPort = {
    eraseUser: async () => [],
    exit: async (id) => {
      if (id === SESSION_ID) return endedSession('exited')
      if (id === EXPIRED_ID) return endedSession('expired', EXPIRED_ID)
      throw new SessionNotFoundError(`there is no session ${id}`)
    },
    keepAlive: async (id) => {
      if (id === SESSION_ID) return { session: activeSession, expiresAtMs: STARTED_AT_MS + 60_000 }
      if (id === EXPIRED_ID) throw new SessionEndedError(`session ${id} has ended: it is expired`)
      throw new SessionNotFoundError(`there is no session ${id}`)
    },
    find: async (id) => {
      if (id === SESSION_ID) return activeSession
      if (id === EXPIRED_ID) return endedSession('expired', EXPIRED_ID)
      throw new SessionNotFoundError(`there is no session ${id}`)
    },
    relocate: async (id, region) => {
      if (id === EXPIRED_ID) throw new SessionEndedError(`session ${id} has ended: it is expired`)
      if (id !== SESSION_ID) throw new SessionNotFoundError(`there is no session ${id}`)
      const lastRelocation = { from: 'eu', to: region, atMs: EXITED_AT_MS }
      return { ...activeSession, region, epoch: 1, version: 2, lastRelocation }
    },
    listRelocations: async () => [{ from: 'eu', to: 'us', atMs: EXITED_AT_MS }],
    listByUser: async (query) => {
      this.listQueries.push(query)
      return {
        sessions: [activeSession, endedSession('expired', EXPIRED_ID)],
        next: { startedAtMs: STARTED_AT_MS, sessionId: EXPIRED_ID },
      }
    },
    countActive: async () => 7,
    listActive: async (query) => {
      this.listQueries.push(query)
      return { sessions: [activeSession] }
    },
  }

  readonly regions: RegionDirectory = {
    register: (registration) => {
      this.registrations.push(registration)
      return toInstance(registration)
    },
    list: () => this.registrations.map(toInstance),
  }

  readonly explained: PlacedStartRequest[] = []
  readonly placement: PlacementPort = {
    explain: async (request) => {
      this.explained.push(request)
      const eu = toInstance({ ...REGISTRATION, region: 'eu', baseUrl: 'http://eu' })
      const us = toInstance({ ...REGISTRATION, region: 'us', baseUrl: 'http://us' })
      return {
        policy: 'balanced',
        ranked: [
          { instance: eu, siblings: [eu], freeSlots: 1, score: 24.04, reason: () => '24 ms measured' },
        ],
        excluded: [{ instance: us, reason: 'draining' }],
      }
    },
  }

  /** The dependencies of an open server that listens on loopback. A regional server is in the region `eu`. */
  appDeps(runtime: Runtime, role: 'main' | 'regional' = 'main', log: Logger = silentLogger): AppDeps {
    const region = role === 'main' ? 'main' : 'eu'
    const requestDeps = { runtime, log, requestTimeoutMs: REQUEST_TIMEOUT_MS }
    const loadShedder = new LoadShedder(requestDeps)
    const movesInFlight = new MovesInFlight({ outageMonitor: { hasLostStore: false }, runtime })
    const { appDeps: matchmaking, matches } = memoryMatchmaking(runtime)
    return {
      ...requestDeps,
      version: '0.0.0',
      failures: new ClusterFailures({
        own: matches.recentFailures,
        mesh: { queryReports: async () => ({ responses: new Map(), silent: [] }) },
        reportDiscard: () => {},
      }),
      allowedHosts: [],
      trustedProxies: 0,
      access: new Access({ credentials: clusterCredentials(), clock: runtime, region, isLocal: true }),
      rateLimiter: new RateLimiter(runtime),
      loadShedder,
      newcomers: new Newcomers({ load: { isSaturated: false }, movesInFlight, tickets: undefined }),
      acceptWebSocket: acceptSimSocket,
      starts: {
        start: (request, forwarded, context) => {
          const call = { request, forwarded, context }
          this.starts.push(call)
          return this.handleStart(call)
        },
      },
      sessions: this.sessions,
      regionNames: {
        assertKnown: async () => {},
        list: async () => this.knownRegions,
        remove: async () => {},
      },
      servers: {
        members: () => this.members,
        drain: (...args) => this.drain(...args),
      },
      players: new PlayerService(memoryPlayers(), runtime, []),
      scoreWriters: 'players',
      ...matchmaking,
      moves: new Moves({ ...requestDeps, ...matchmaking, loadShedder, movesInFlight }),
      feeds: {
        access: { needsToken: () => false },
        admit: async () => {
          throw new RequestRejectedError('overloaded', 'there are no feeds')
        },
      },
      consoleFeeds: { admit: () => () => ({ message: () => {}, pong: () => {}, closed: () => {} }) },
      gameRegions: this.regions,
      readiness: { check: async () => this.checks },
      metrics: async () => ({ contentType: 'text/plain; version=0.0.4', text: 'up 1\n' }),
      ...(role === 'main' && { regions: this.regions, placement: this.placement }),
    }
  }
}

const REGISTRATION = { instance: 'default', intervalMs: 30_000, draining: false, isAuthenticated: true }

function toInstance(registration: RegionRegistration): RegionInstance {
  return { ...registration, liveness: 'available', lastSeenAtMs: STARTED_AT_MS, countedAtMs: 0 }
}

/**
 * Virtual time for tests that send real requests. The load shedder yields with `sleep(0)`, which here resolves without
 * a call to `advance`. Otherwise no request could finish while the test awaits it.
 */
export function httpRuntime(): ManualRuntime {
  const manual = manualRuntime()
  const sleep: Runtime['sleep'] = async (ms, signal) => {
    if (ms > 0) await manual.runtime.sleep(ms, signal)
  }
  return { ...manual, runtime: { ...manual.runtime, sleep } }
}

export interface Fixture {
  readonly app: Express
  readonly fakes: FakeDeps
  readonly lines: LogLine[]
  /** The measurements of finished requests. */
  readonly finished: Array<[route: string, method: string, status: number, seconds: number]>
  readonly runtime: Runtime
  readonly advance: (ms: number) => Promise<void>
}

/** The real app with fake services, on virtual time. */
export function fixture(role: 'main' | 'regional' = 'main', overrides: Partial<AppDeps> = {}): Fixture {
  const { runtime, advance } = httpRuntime()
  const fakes = new FakeDeps()
  const lines: LogLine[] = []
  const finished: Fixture['finished'] = []
  const app = createApp({
    ...fakes.appDeps(runtime, role, recordingLog(lines)),
    events: { requestFinished: (...event) => finished.push(event) },
    ...overrides,
  })
  return { app, fakes, lines, finished, runtime, advance }
}

export const JSON_HEADERS = { 'content-type': 'application/json' }

export function bearer(token: string | undefined): Record<string, string> {
  return token === undefined ? {} : { authorization: `Bearer ${token}` }
}

export function get(app: Express, path: string, headers: Record<string, string> = {}): Test {
  return supertest(app).get(path).set(headers)
}

/** Sends `body` as JSON. */
export function post(app: Express, path: string, body: unknown, headers: Record<string, string> = {}): Test {
  return supertest(app)
    .post(path)
    .set({ ...JSON_HEADERS, ...headers })
    .send(JSON.stringify(body))
}

/** Sends a WebSocket handshake in memory, because supertest cannot complete one. */
export function upgrade(
  app: Express,
  target: string,
  headers: Record<string, string> = {},
): Promise<SimResponse> {
  return serveInMemory(app).handle({ method: 'GET', target, headers, isUpgrade: true })
}

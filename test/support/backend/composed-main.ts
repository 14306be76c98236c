import type { Express } from 'express'
import { createApp } from '#src/backend/app.ts'
import { acceptSimSocket } from '../simulation/world/sim-http.ts'
import { memoryMatchPorts } from '../memory-matches.ts'
import { memoryPlayers } from '../memory-players.ts'
import { PlayerTokens, sharedSecretKeys } from '#src/backend/auth/player-tokens.ts'
import type { MainConfig } from '#src/backend/config/server-config.ts'
import { type ComposedServer, composeServer } from '#src/backend/wiring/compose-server.ts'
import type { ComposeDeps } from '#src/backend/wiring/deps.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { memorySessionStore } from '../memory-session-store.ts'
import { createMetrics } from '#src/backend/telemetry/metrics.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import { clusterCredentials } from '../cluster-credentials.ts'
import { httpRuntime, type LogLine, recordingLog } from './api-fixture.ts'

export const CONFIG: MainConfig = {
  getSecrets: () => ({}),
  role: 'main',
  region: 'main',
  instance: 'default',
  host: '127.0.0.1',
  port: 0,
  allowedHosts: [],
  registerIntervalMs: 30_000,
  requestTimeoutMs: 5_000,
  storageWaitMs: 15_000,
  shutdownTimeoutMs: 10_000,
  storage: { kind: 'embedded', dataDir: 'unused' },
  sessionSettings: DEFAULT_SESSION_SETTINGS,
  retentionMs: 0,
  placementPolicy: 'first',
  mainAcceptsSessions: true,
  allowsGuests: false,
  trustedProxies: 0,
  scoreWriters: 'players',
  failoverAfterMs: 300_000,
  relocationsPerSecond: 100,
  maxWebSockets: 20_000,
  logLevel: 'info',
}

export interface MainServer extends ComposedServer {
  readonly app: Express
  readonly runtime: Runtime
  readonly state: { isStopping: boolean }
  readonly store: SessionStore
  readonly lines: LogLine[]
  readonly nowMs: () => number
  readonly advance: (ms: number) => Promise<void>
}

const unused = () => Promise.reject(new Error('this server was not started'))

/**
 * A main server that is composed as in production, on the in-memory store and virtual time.
 * It cannot reach other servers.
 */
export function newMain(
  config: Partial<MainConfig> = {},
  playerSecret?: string,
  overrides: Partial<ComposeDeps> = {},
): MainServer {
  const { runtime, advance } = httpRuntime()
  const playerTokens =
    playerSecret === undefined
      ? undefined
      : new PlayerTokens(sharedSecretKeys([playerSecret], undefined), () => runtime.wallNowMs())
  const state = { isStopping: false }
  const lines: LogLine[] = []
  const store = memorySessionStore(runtime)
  const metrics = createMetrics('main')
  const server = composeServer({
    matchmaking: memoryMatchPorts(),
    config: { ...CONFIG, ...config },
    version: '0.0.0',
    generation: 0,
    runtime,
    log: recordingLog(lines),
    store,
    players: memoryPlayers(),
    client: { send: () => Promise.reject(new Error('there is no other server')), close: async () => {} },
    // These are used only after `start`.
    registry: { renewLease: unused, read: unused, put: unused },
    openMesh: unused,
    detectPublicUrl: unused,
    metrics,
    reportDiscard: metrics.dataDiscarded,
    acceptWebSocket: acceptSimSocket,
    credentials: clusterCredentials(),
    ...(playerTokens && { playerTokens }),
    isStopping: () => state.isStopping,
    ...overrides,
  })
  const app = createApp(server.appDeps)
  return { ...server, app, state, store, lines, runtime, nowMs: () => runtime.wallNowMs(), advance }
}

import { memoryPlayers } from '../support/memory-players.ts'
import { PlayerTokens, sharedSecretKeys } from '../../src/backend/auth/player-tokens.ts'
import type { MainConfig } from '../../src/backend/config/server-config.ts'
import { type ComposedServer, composeMain, type ComposeDeps } from '../../src/backend/context.ts'
import type { SessionStore } from '../../src/backend/sessions/ports.ts'
import { DEFAULT_RULES } from '../../src/backend/sessions/session.ts'
import { MemorySessionData, MemorySessionStore } from '../support/memory-session-store.ts'
import { createMetrics, measuredSessionStore } from '../../src/backend/telemetry/metrics.ts'
import { clusterCredentials } from '../support/cluster-credentials.ts'
import { manualRuntime } from '../support/manual-runtime.ts'
import { noStoreEvents } from '../support/no-events.ts'
import { type LogLine, recordingLog } from './api/fixture.ts'

const CONFIG: MainConfig = {
  role: 'main',
  region: 'main',
  instance: 'default',
  host: '127.0.0.1',
  port: 0,
  allowedHosts: [],
  registerIntervalMs: 30_000,
  requestTimeoutMs: 5_000,
  shutdownTimeoutMs: 10_000,
  storage: { kind: 'embedded', dataDir: 'unused' },
  rules: DEFAULT_RULES,
  placementPolicy: 'first',
  mainAcceptsSessions: true,
  failoverAfterMs: 300_000,
  movesPerSecond: 100,
  logLevel: 'info',
}

export interface MainServer extends ComposedServer {
  readonly state: { isStopping: boolean }
  readonly store: SessionStore
  readonly lines: LogLine[]
  readonly nowMs: () => number
  readonly advance: (ms: number) => Promise<void>
}

const unused = () => Promise.reject(new Error('this server was not started'))

/** A main server as production composes it, on memory and virtual time, with no other server to reach. */
export function newMain(
  config: Partial<MainConfig> = {},
  playerSecret?: string,
  parts: Partial<ComposeDeps> = {},
): MainServer {
  const { runtime, advance } = manualRuntime()
  const playerTokens =
    playerSecret === undefined
      ? undefined
      : new PlayerTokens(sharedSecretKeys([playerSecret], undefined), () => runtime.wallNowMs())
  const state = { isStopping: false }
  const lines: LogLine[] = []
  const store = new MemorySessionStore(new MemorySessionData(), DEFAULT_RULES, runtime, noStoreEvents)
  const metrics = createMetrics('main')
  const server = composeMain({
    config: { ...CONFIG, ...config },
    version: '0.0.0',
    runtime,
    log: recordingLog(lines),
    store: measuredSessionStore(store, runtime, metrics),
    players: memoryPlayers(),
    client: { send: () => Promise.reject(new Error('there is no other server')), close: async () => {} },
    // Only a server that has been started uses them.
    registry: { sign: unused, read: unused, put: unused },
    openMesh: unused,
    metrics,
    proofs: clusterCredentials(),
    ...(playerTokens && { playerTokens }),
    isStopping: () => state.isStopping,
    ...parts,
  })
  return { ...server, state, store, lines, nowMs: () => runtime.wallNowMs(), advance }
}

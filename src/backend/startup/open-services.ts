import { performance } from 'node:perf_hooks'
import { createDiscardReporter } from '../../base/discards.ts'
import type { Lifecycle } from '../../base/lifecycle.ts'
import type { Logger } from '../../base/logger-port.ts'
import { LongTurns } from '../../platform/long-turns.ts'
import { readOpenFileLimit } from '../../platform/open-files.ts'
import { systemRuntime } from '../../platform/system-runtime.ts'
import { version } from '../../platform/version.ts'
import { devHooks } from '../config/dev-hooks.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { HttpWebhookClient } from '../webhook-client/http-webhook-client.ts'
import { UndiciRegionClient } from '../forwarding/undici-region-client.ts'
import {
  addTaskHookToDigests,
  emitSessionEvents,
  guardChat,
  guardStarts,
  guardTickets,
  type Hooks,
  routeMatchEvents,
} from '../hooks.ts'
import { acceptWebSocket } from '../live/web-sockets.ts'
import { detectPublicUrl } from './public-url.ts'
import { meshAddresses, openMeshNode } from './mesh-node.ts'
import { generateSecret, openAccess } from './open-access.ts'
import { openStore } from './open-store.ts'
import { openValue } from '../regions/cluster-secret.ts'
import type { StoreEvents } from '../sessions/ports.ts'
import { readGeneration } from '../storage/generation.ts'
import { markImportAsUsed, rejectUnfinishedImport } from '../storage/transfer.ts'
import { linkToSupervisor } from './supervisor-link.ts'
import { TOKEN_KEY_NAME, watchTokenKey } from './token-key.ts'
import { fitWebSockets } from './web-socket-limit.ts'
import { createMetrics } from '../telemetry/metrics.ts'
import type { Tracing } from '../telemetry/tracing.ts'
import type { ComposeDeps } from '../wiring/deps.ts'

interface ServerState {
  readonly log: Logger
  readonly lifecycle: Lifecycle
  /** Returns the bound port, or the configured port if the server is not listening yet. */
  readonly port: () => number
  readonly isStopping: () => boolean
  /** Ends the wait for Cassandra early. */
  readonly signal?: AbortSignal | undefined
}

/** Opens the tracer, the store and the HTTP client. `lifecycle` closes them in reverse order. */
export async function openServices(
  config: ServerConfig,
  { beforeStart, beforeTicket, beforeChat, onSessionEvent, onMatchEvent, onTask }: Hooks,
  { log, lifecycle, port, isStopping, signal }: ServerState,
): Promise<ComposeDeps> {
  const tracer = await openTracer(config, lifecycle, log)
  const runtime = systemRuntime({ log, ignoresJumps: true, groupsIds: config.storage.kind === 'embedded' })
  Object.assign(runtime, devHooks.timers)
  const metrics = createMetrics(config.region)
  const reportDiscard = createDiscardReporter(metrics.dataDiscarded, log, runtime)
  const emit = emitSessionEvents(onSessionEvent, log)
  const storeEvents: StoreEvents = {
    sessionExpired(session) {
      metrics.sessionExpired(session)
      emit('ended', session)
    },
    recordSkipped: (record) => reportDiscard('record', { record }),
  }
  const wait = runtime.deadline(config.storageWaitMs)
  lifecycle.opened('startup timer', () => wait.dispose())
  const store = await openStore(config, runtime, storeEvents, log, {
    connectTimeoutMs: config.storageWaitMs,
    waitUntil: signal ? AbortSignal.any([signal, wait.signal]) : wait.signal,
  })
  lifecycle.opened('session store', () => store.close())
  const client = new UndiciRegionClient()
  lifecycle.opened('connections to other servers', () => client.close())
  const values = store.clusterValues
  async function loadValues() {
    await rejectUnfinishedImport(values)
    await markImportAsUsed(values)
    await store.recordVersion()
    return {
      generation: await readGeneration(values),
      tokenKey: await openValue(values, TOKEN_KEY_NAME, generateSecret()),
      ...(await openAccess(config, { values, client, runtime, log, lifecycle, reportDiscard })),
    }
  }
  const { generation, tokenKey, secret, ...access } = await (store.retryAtStartup?.(loadValues) ??
    loadValues())
  lifecycle.opened('token key', watchTokenKey(values, tokenKey, runtime))
  const { queues = new Map(), webhookSecrets = [] } = config.getSecrets()
  const webhookClient = new HttpWebhookClient(webhookSecrets)
  const longTurns = new LongTurns()
  lifecycle.opened('event loop sampler', () => longTurns.stop())

  return {
    ...access,
    config: { ...config, maxWebSockets: fitWebSockets(config.maxWebSockets, readOpenFileLimit(), log) },
    version: version(),
    runtime,
    idleMs: () => performance.nodeTiming.idleTime,
    longTurnMs: () => longTurns.totalMs,
    log,
    store,
    generation,
    auditStore: store,
    players: store.players,
    client,
    registry: store.serverRegistry,
    matchmaking: {
      ...routeMatchEvents(onMatchEvent, addTaskHookToDigests(onTask, queues), webhookClient),
      onTask,
      store: store.matches,
      allocator: webhookClient,
      tokenKey,
      guardTicket: beforeTicket && guardTickets(beforeTicket),
      guardChat: beforeChat && guardChat(beforeChat),
      metrics: metrics.matches,
      tracer,
    },
    async openMesh(events) {
      const addresses = meshAddresses(config)
      const overrides = { wallMs: () => runtime.wallNowMs(), random: runtime.random('mesh') }
      return openMeshNode({ addresses, httpPort: port(), secret, events, reportDiscard, log, overrides })
    },
    detectPublicUrl: (mainServerUrl) => detectPublicUrl({ mainServerUrl, host: config.host, port: port() }),
    storeInfo: { kind: config.storage.kind, nodes: store.nodes },
    metrics,
    reportDiscard,
    tracer,
    acceptWebSocket,
    demo: linkToSupervisor(),
    guardStart: beforeStart && guardStarts(beforeStart, config.region),
    emitSessionEvent: emit,
    isStopping,
  }
}

/** Imports the OpenTelemetry SDK only if tracing is on, because it adds 10 MB of memory and 0.2 s of startup time. */
async function openTracer(
  config: ServerConfig,
  lifecycle: Lifecycle,
  log: Logger,
): Promise<Tracing['tracer'] | undefined> {
  const { tracing } = config.getSecrets()
  if (!tracing) return undefined
  const { openTracing } = await import('../telemetry/tracing.ts')
  const { tracer, close } = openTracing(config, tracing, log)
  lifecycle.opened('tracing', close)
  return tracer
}

import {
  composeMatchmaking,
  type MatchmakingCluster,
  type MatchmakingDeps,
  type MatchmakingPorts,
} from '#src/backend/wiring/matchmaking.ts'
import type { MatchStore, VersionedRow } from '#src/backend/matches/ports.ts'
import type { Queue, Queues } from '#src/backend/matchmaking/queue.ts'
import { OutageMonitor } from '#src/backend/regions/outages/outage-monitor.ts'
import type { PeerMonitorDeps } from '#src/backend/regions/outages/peer-monitor.ts'
import { MAX_LIMIT } from '#src/backend/admission/adaptive-limit.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import { failOnDiscard } from './discards.ts'
import { monitorPeers } from './failure-detection.ts'
import { idleLoad } from './idle-load.ts'

export const TOKEN_KEY = 'the token key of the test cluster'

export const DUEL: Queue = {
  name: 'duel',
  digest: 'digest00',
  teams: 2,
  teamSize: 1,
  minPlayers: 2,
  skill: [100, 600],
  latencyMs: [60, 160],
  widenMs: 30_000,
  timeoutMs: 120_000,
  ticketsBy: 'player',
  allowsLobbies: true,
  backfill: false,
  backfillsPrivate: false,
  rules: undefined,
  allocator: undefined,
  allocatorTimeoutMs: 5_000,
  allocationWaitMs: 120_000,
  serverTimeoutMs: 10_000,
  webhook: undefined,
  maxDurationMs: 7_200_000,
  awayMs: undefined,
}

/** Each queue is a one-on-one, shared-state queue named `duel`, except for the given fields. */
export function testQueues(...queues: Partial<Queue>[]): Queues {
  return new Map(queues.map((fields) => [fields.name ?? DUEL.name, { ...DUEL, ...fields }]))
}

/** A store without faults, in which nothing expires. */
export function memoryMatchStore(): MatchStore {
  const rows = new Map<string, VersionedRow>()
  const partitions = new Map<string, Map<string, string>>()
  return {
    read: async (table, key) => rows.get(`${table} ${key}`),
    async compareAndSet(table, key, expected, { dataWhenSent: _unused, ...row }) {
      if (rows.get(`${table} ${key}`)?.version !== expected) return false
      rows.set(`${table} ${key}`, row)
      return true
    },
    deleteTicket: async (userId, expected) =>
      rows.get(`tickets ${userId}`)?.version === expected && rows.delete(`tickets ${userId}`),
    async putEntry(table, partition, { key, value }) {
      partitions.set(
        `${table} ${partition}`,
        new Map(partitions.get(`${table} ${partition}`)).set(key, value),
      )
    },
    listEntries: async (table, partition, after, limit) =>
      [...(partitions.get(`${table} ${partition}`) ?? [])]
        .map(([key, value]) => ({ key, value }))
        .filter(({ key }) => key > after)
        .sort((a, b) => (a.key < b.key ? -1 : 1))
        .slice(0, limit),
    check: async () => {},
  }
}

export function memoryMatchPorts(overrides: Partial<MatchmakingPorts> = {}): MatchmakingPorts {
  return {
    queues: new Map(),
    store: memoryMatchStore(),
    allocator: {
      allocate: async (_url, { epoch }) => ({ kind: 'ready', server: { url: `ws://game-${epoch}` } }),
    },
    webhooks: { send: async () => {} },
    tokenKey: TOKEN_KEY,
    ...overrides,
  }
}

export const NO_PEERS: MatchmakingCluster['discovery'] = {
  runId: 'only',
  peerName: () => undefined,
  peerRunIds: [],
  isSlow: () => false,
  members: () => [],
  leases: [],
  send: async () => false,
  queryReports: async () => ({ responses: new Map(), silent: [] }),
}

type ServerDeps = MatchmakingDeps & Pick<PeerMonitorDeps, 'health'> & { load: ReturnType<typeof idleLoad> }

/**
 * The matchmaking services of a server in the region `eu` that has no peers, with the failure detection that they use.
 * Call `start()` to run the matcher.
 */
export function memoryMatchmaking(
  runtime: Runtime,
  overrides: Partial<ServerDeps> = {},
  cluster: Partial<MatchmakingCluster> = {},
) {
  const deps: ServerDeps = {
    ...memoryMatchPorts(),
    region: 'eu',
    loadShedder: { admitTimer: async () => {}, admitWhenIdle: async () => {} },
    storeLimit: { current: MAX_LIMIT },
    load: idleLoad(),
    health: { problem: undefined, clock: { isSwitching: false } },
    findRegion: async () => undefined,
    reportDiscard: failOnDiscard,
    runtime,
    log: silentLogger,
    ...overrides,
  }
  const { discovery = NO_PEERS } = cluster
  const outageMonitor = new OutageMonitor(deps)
  const { peerMonitor, readLeases } = monitorPeers({ ...deps, discovery, outageMonitor })
  const matchmaking = composeMatchmaking(deps, {
    servers: { list: () => [] },
    regionHealth: { storeAvailableSinceMs: -Infinity },
    publisher: { ticketChanged: () => {}, matchChanged: () => {}, writeDelayed: () => {} },
    ...cluster,
    discovery,
    outageMonitor,
    peerMonitor,
  })

  return {
    ...matchmaking,
    outageMonitor,
    readLeases,
    start(): void {
      outageMonitor.start()
      matchmaking.start()
    },
    async stop(): Promise<void> {
      outageMonitor.stop()
      await matchmaking.stop()
    },
  }
}

import {
  composeMatchmaking,
  type MatchmakingCluster,
  type MatchmakingDeps,
  type MatchmakingPorts,
} from '../../src/backend/wiring/matchmaking.ts'
import type { MatchStore, VersionedRow } from '../../src/backend/matches/ports.ts'
import type { Queue, Queues } from '../../src/backend/matches/queue.ts'
import { MAX_LIMIT } from '../../src/backend/storage/adaptive-limit.ts'
import { silentLogger } from '../../src/base/logger-port.ts'
import type { Runtime } from '../../src/base/runtime-port.ts'

export const DUEL: Queue = {
  name: 'duel',
  teams: 2,
  teamSize: 1,
  minPlayers: 2,
  skill: [100, 600],
  latencyMs: [60, 160],
  widenMs: 30_000,
  timeoutMs: 120_000,
  ticketsBy: 'player',
  allocator: undefined,
  allocatorTimeoutMs: 5_000,
  maxDurationMs: 7_200_000,
}

/** Each queue is a one-on-one, shared-state queue named `duel`, except for the given fields. */
export function testQueues(...queues: Partial<Queue>[]): Queues {
  return new Map(queues.map((fields) => [fields.name ?? DUEL.name, { ...DUEL, ...fields }]))
}

/** A store without faults, in which nothing expires. */
export function memoryMatchStore(): MatchStore {
  const rows = new Map<string, VersionedRow>()
  const reports = new Map<string, string[]>()
  return {
    read: async (table, key) => rows.get(`${table} ${key}`),
    async compareAndSet(table, key, expected, row) {
      if (rows.get(`${table} ${key}`)?.version !== expected) return false
      rows.set(`${table} ${key}`, row)
      return true
    },
    deleteTicket: async (userId, expected) =>
      rows.get(`tickets ${userId}`)?.version === expected && rows.delete(`tickets ${userId}`),
    async addReport(matchId, epoch, userId) {
      const key = `${matchId} ${epoch}`
      reports.set(key, [...(reports.get(key) ?? []), userId])
    },
    listReports: async (matchId, epoch) => reports.get(`${matchId} ${epoch}`) ?? [],
  }
}

export function memoryMatchPorts(overrides: Partial<MatchmakingPorts> = {}): MatchmakingPorts {
  return {
    queues: new Map(),
    store: memoryMatchStore(),
    allocator: { allocate: async (_url, { epoch }) => ({ url: `ws://game-${epoch}` }) },
    ...overrides,
  }
}

/** The matchmaking services of a server in the region `eu` that has no peers. Call `start()` to run the matcher. */
export function memoryMatchmaking(
  runtime: Runtime,
  overrides: Partial<MatchmakingDeps> = {},
  cluster: Partial<MatchmakingCluster> = {},
) {
  return composeMatchmaking(
    {
      ...memoryMatchPorts(),
      region: 'eu',
      storeLimit: { current: MAX_LIMIT },
      runtime,
      log: silentLogger,
      ...overrides,
    },
    {
      servers: { list: () => [] },
      discovery: { members: () => [], send: () => {}, queryQueues: async () => new Map() },
      publisher: { ticketChanged: () => {} },
      ...cluster,
    },
  )
}

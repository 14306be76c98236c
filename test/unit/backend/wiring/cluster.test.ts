import { EventEmitter } from 'node:events'
import { expect, it } from '@jest/globals'
import type { ServerLease } from '#src/backend/regions/discovery/server-registry.ts'
import { createMetrics } from '#src/backend/telemetry/metrics.ts'
import { composeCluster } from '#src/backend/wiring/cluster.ts'
import type { ComposeDeps } from '#src/backend/wiring/deps.ts'
import { limitStores } from '#src/backend/wiring/limited-stores.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { CONFIG } from '#support/backend/composed-main.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchPorts } from '#support/memory-matches.ts'
import { memoryPlayers } from '#support/memory-players.ts'
import { memorySessionStore } from '#support/memory-session-store.ts'
import { regionServer } from '#support/region-server.ts'
import { MESH_OF_ONE } from '#support/shared-store-servers.ts'

const NO_ROWS = { drainedRegions: [], leasedRegions: [], removedRegions: [], outagesMs: new Map() }

/** Runs a server alone, until the pause of session expiry that follows every start is over. */
async function startCluster() {
  const { runtime, advance } = manualRuntime()
  const state = { isLocked: false, servers: [] as ServerLease[] }
  const ports: Partial<ComposeDeps> = {
    config: CONFIG,
    store: memorySessionStore(runtime),
    players: memoryPlayers(),
    matchmaking: memoryMatchPorts(),
    registry: {
      renewLease: async (lease) => void (state.servers = [lease]),
      read: async () => ({ ...NO_ROWS, servers: state.servers }),
      put: async () => {},
    },
    isLocked: () => state.isLocked,
    metrics: createMetrics('main'),
    runtime,
    log: silentLogger,
  }
  const deps = limitStores(ports as ComposeDeps)
  const cluster = composeCluster(deps, new EventEmitter())
  cluster.start({
    openMesh: async () => MESH_OF_ONE,
    describe: () => ({ ...regionServer('main'), role: 'main' }),
    handlers: { onBroadcast: () => {}, onMessage: () => {}, onQueuesQuery: () => ({}) },
  })
  await advance(40_000)
  expect([cluster.expiryPause.isActive, state.servers[0]?.isShedding]).toEqual([false, undefined])
  return { ...deps, ...cluster, state, advance }
}

it('[MATCH-427] a late high-priority call shows in the lease, and pauses session expiry', async () => {
  const { storeLimit, expiryPause, state, runtime, advance } = await startCluster()
  storeLimit.highPriorityLateAtMs = runtime.monotonicNowMs()
  await advance(3_000)
  expect([expiryPause.isActive, state.servers[0]?.isShedding]).toEqual([true, true])
})

it('an unhealthy server pauses session expiry, although it renews its lease', async () => {
  const { expiryPause, state, advance } = await startCluster()
  state.isLocked = true
  await advance(3_000)
  expect(expiryPause.isActive).toBe(true)
})

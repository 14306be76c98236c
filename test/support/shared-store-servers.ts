import { PeerLeases } from '#src/backend/regions/health/peer-leases.ts'
import { ServerHealth } from '#src/backend/regions/health/server-health.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { seededStream } from '#src/base/rng.ts'
import { RegionHealth } from '#src/backend/regions/failover/region-health.ts'
import { KnownServers } from '#src/backend/regions/discovery/known-servers.ts'
import type { Mesh } from '#src/backend/regions/discovery/mesh-port.ts'
import type { ServerDescriptor } from '#src/backend/regions/discovery/server-registry.ts'
import { ServerDiscovery } from '#src/backend/regions/discovery/server-discovery.ts'
import { PeerMonitor } from '#src/backend/regions/outages/peer-monitor.ts'
import { openMeshNode } from '#src/backend/startup/mesh-node.ts'
import { idleLoad } from './idle-load.ts'
import { DatabaseHealth } from './simulation/fleet/database/faults.ts'
import type { DataCenter } from './simulation/fleet/database/sites.ts'
import { type RegistryTable, SimServerRegistry } from './simulation/fleet/database/sim-registry.ts'
import { MeshLinks } from './simulation/fleet/mesh-links.ts'
import { GOOD_LINKS, Links } from '#src/lab/simulator/world/links.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimClock } from './simulation/world/sim-clock.ts'
import { SimProcess, simRuntime } from './simulation/world/sim-process.ts'
import { failOnDiscard } from './discards.ts'
import { recordingLogger } from './recording-logger.ts'

export const HEARTBEAT_MS = 30_000

export const NO_OUTAGES = { published: undefined, recordPeers: () => {} }

export const MESH_OF_ONE: Mesh = {
  name: 'main:8080',
  address: 'main:7946',
  origin: 'http://main:8080',
  members: () => [],
  describe: () => {},
  queryViews: async () => [],
  queryStoreHealth: async () => false,
  queryReports: async () => ({ responses: new Map(), silent: [] }),
  ping: async () => false,
  broadcast: () => {},
  send: async () => false,
  join: async () => {},
  close: async () => {},
}

/** Servers that run the real mesh in virtual time and share one store and one network. */
export class Servers {
  readonly scheduler = new Scheduler()
  readonly links = new Links(seededStream(1, 'links'), GOOD_LINKS)
  readonly health = new DatabaseHealth()
  readonly #mesh = new MeshLinks(this.scheduler, this.links, seededStream(1, 'mesh links'))
  readonly #table: RegistryTable = new Map()
  #lives = 0

  /**
   * A name that starts with `main` creates a main server. Any other name creates a server in the region of that name.
   */
  start(name: string, clockOffsetMs = 0, descriptor: Partial<ServerDescriptor> = {}, dc: DataCenter = 'dc1') {
    const { scheduler, health } = this
    const simProcess = new SimProcess(name, scheduler, this.#lives++)
    const runtime = simRuntime({
      scheduler,
      seed: 1,
      simProcess,
      clock: new SimClock(scheduler, clockOffsetMs),
    })
    const servers = new KnownServers(runtime, ['main'])
    const peerLeases = new PeerLeases(runtime)
    const regionHealth = new RegionHealth(servers, peerLeases, runtime)
    const address = `${name}:7946`
    const isMain = name.startsWith('main')
    const buildDescriptor = (baseUrl = `http://${name}:8080`): ServerDescriptor => ({
      role: isMain ? 'main' : 'regional',
      region: isMain ? 'main' : name,
      instance: 'default',
      baseUrl,
      intervalMs: HEARTBEAT_MS,
      draining: false,
      isAuthenticated: true,
      ...descriptor,
    })
    const registry = new SimServerRegistry({ table: this.#table, scheduler, health, dc, simProcess })
    const { log, lines } = recordingLogger()
    const outageMonitor = { ...NO_OUTAGES, restartedAtMs: -Infinity }
    const load = idleLoad()
    const discovery: ServerDiscovery = new ServerDiscovery({
      health: new ServerHealth({ registry: {}, peerLeases, load, runtime, log: silentLogger }),
      registry,
      servers,
      regionHealth,
      peerLeases,
      outageMonitor,
      peerMonitor: () => peerMonitor,
      load,
      reportDiscard: failOnDiscard,
      runtime,
      log,
    })
    const peerMonitor = new PeerMonitor({
      discovery,
      peerLeases,
      load,
      health: { clock: {} },
      outageMonitor,
      runtime,
    })
    discovery.start({
      openMesh: (events) =>
        openMeshNode({
          addresses: { listen: address, advertise: address },
          httpPort: 8080,
          events,
          reportDiscard: failOnDiscard,
          log: silentLogger,
          overrides: this.#mesh.overrides(address, simProcess, runtime),
        }),
      describe: buildDescriptor,
      handlers: { onBroadcast: () => {}, onMessage: () => {}, onQueuesQuery: () => ({}) },
    })
    const seen = () => servers.list().map(({ region, liveness }) => `${region} ${liveness}`)
    return {
      simProcess,
      runtime,
      registry,
      servers,
      regionHealth,
      discovery,
      peerMonitor,
      load,
      seen,
      logLines: lines,
      registration: buildDescriptor,
    }
  }

  async play(ms: number): Promise<void> {
    await this.scheduler.runUntil(this.scheduler.nowMs + ms)
  }

  cut(name: string, others: readonly string[]): void {
    for (const other of others) {
      this.links.block(name, other)
      this.links.block(other, name)
    }
  }

  heal(name: string, others: readonly string[]): void {
    for (const other of others) {
      this.links.unblock(name, other)
      this.links.unblock(other, name)
    }
  }
}

/** The smallest cluster: when one server dies, the other one is alone in the mesh. */
export async function mainAndEu() {
  const world = new Servers()
  const [main, eu] = [world.start('main'), world.start('eu')]
  await world.play(10_000)
  return { world, main, eu }
}

/** Two main servers and two regions that have discovered each other. */
export async function fleet() {
  const world = new Servers()
  const [main, other, eu, us] = ['main', 'main2', 'eu', 'us'].map((name) => world.start(name))
  if (!main || !other || !eu || !us) throw new Error('four servers start')
  await world.play(6_000)
  return { world, main, other, eu, us }
}

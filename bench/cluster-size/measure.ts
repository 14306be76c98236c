import { toLeaseRow } from '../../src/backend/regions/discovery/server-registry.ts'
import { GOOD_LINKS } from '../../src/lab/simulator/world/links.ts'
import { Tally } from '../../src/lab/simulator/world/trace.ts'
import { type FleetPlan, randomPlan } from '../../test/support/simulation/fleet/fleet-plan.ts'
import { FleetServer, NO_STUDIO, type Sabotage } from '../../test/support/simulation/fleet/fleet-server.ts'
import { FleetWorld } from '../../test/support/simulation/fleet/fleet-world.ts'
import { withMethods } from '../../test/support/simulation/planted/planted-bug.ts'
import { directRules } from '../../test/support/direct-rules.ts'
import { testQueues } from '../../test/support/memory-matches.ts'
import { Player, QUEUE, RULES } from './player.ts'
import { KINDS, TrafficMeter } from './traffic-meter.ts'

export const MESH_TOTAL = 'All mesh traffic'

const SEED = 1
const REGIONS = 3
const STARTUP_MS = 10_000
const ARRIVAL_MS = 10_000
/** Long enough for the top's floor and the session counts to settle. */
const WARM_UP_MS = 35_000

/** Nothing injects the plan's faults. */
const PLAN: FleetPlan = {
  ...randomPlan(SEED, 0),
  sessionSettings: { policy: 'resume', ttlMs: 0 },
  retentionMs: 0,
  consistency: 'QUORUM',
  skewMs: 0,
  links: { ...GOOD_LINKS, slowestMs: 5 },
  statementsPerSecond: Infinity,
}

export interface Workload {
  readonly playersPerServer: number
  readonly seconds: number
}

export interface Measurement {
  /** Bytes per server and second. */
  readonly bytes: Readonly<Record<string, number>>
  /** Events per server and minute, which show that both clusters did the same work. */
  readonly activity: Readonly<Record<string, number>>
}

export async function measure(size: number, { playersPerServer, seconds }: Workload): Promise<Measurement> {
  const world = new FleetWorld(SEED, PLAN)
  const runFor = (ms: number) => world.scheduler.runUntil(world.scheduler.nowMs + ms)
  let registryBytes = 0
  let activity = new Tally()

  const servers = startServers(world, size, (bytes) => (registryBytes += bytes))
  await runFor(STARTUP_MS)
  addPlayers(world, servers, playersPerServer, (event) => activity.add(event))
  await runFor(WARM_UP_MS)

  const meter = new TrafficMeter()
  world.mesh.onFrame = (from, to, frame) => meter.record(from, to, frame)
  registryBytes = 0
  activity = new Tally()
  await runFor(seconds * 1_000)
  if (world.errors.length > 0) throw new Error(`a server logged an error: ${world.errors[0]}`)

  const rate = (total = 0) => total / size / seconds
  const meshBytes = meter.bytesByServer.values().reduce((sum, bytes) => sum + bytes)
  return {
    bytes: {
      ...Object.fromEntries(KINDS.map((kind) => [kind, rate(meter.bytesByKind.get(kind))])),
      [MESH_TOTAL]: rate(meshBytes),
      'All mesh traffic of the busiest server': Math.max(...meter.bytesByServer.values()) / seconds,
      'Registry reads from the store': rate(registryBytes),
      'Mesh and registry': rate(meshBytes + registryBytes),
    },
    activity: Object.fromEntries(
      Object.entries(activity.counts()).map(([event, count]) => [event, 60 * rate(count)]),
    ),
  }
}

function startServers(world: FleetWorld, size: number, onLeaseRead: (bytes: number) => void): FleetServer[] {
  const studio = { ...NO_STUDIO, queues: testQueues({ name: QUEUE, rules: directRules(RULES) }) }
  const probes: Sabotage = {
    registry: (registry) =>
      withMethods(registry, {
        async read() {
          const content = await registry.read()
          for (const { name, entry } of content.servers.map(toLeaseRow))
            onLeaseRead(name.length + entry.length)
          return content
        },
      }),
  }

  const main = new FleetServer(world, { name: 'main', region: 'main', dc: 'dc1' }, probes, studio)
  const servers = [main]
  for (let index = 1; index < size; index++) {
    const location = { name: `server${index}`, region: `region${index % REGIONS}`, mainUrl: main.origin }
    servers.push(new FleetServer(world, { ...location, dc: 'dc1' }, probes, studio))
  }

  for (const server of servers) server.start()
  return servers
}

/** A new player replaces each one who leaves. */
function addPlayers(
  world: FleetWorld,
  servers: readonly FleetServer[],
  perServer: number,
  record: (event: string) => void,
): void {
  const random = world.random('arrivals')
  let nextId = 1_000_000
  const keepSeatFilled = async (origin: string) => {
    for (;;) await new Player(world, `player-${nextId++}`, origin, record).play()
  }

  for (const { origin } of servers)
    for (let seat = 0; seat < perServer; seat++)
      world.scheduler.after(random.next() * ARRIVAL_MS, () => void keepSeatFilled(origin))
}

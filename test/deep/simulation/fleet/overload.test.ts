import { expect, it } from '@jest/globals'
import { GOOD_LINKS } from '#src/lab/simulator/world/links.ts'
import { HEALTHY_DATABASE } from '#support/simulation/fleet/database/faults.ts'
import { lapsedRegions } from '#support/simulation/fleet/database/sim-registry.ts'
import { FleetClient } from '#support/simulation/fleet/fleet-client.ts'
import { randomPlan } from '#support/simulation/fleet/fleet-plan.ts'
import { createServers } from '#support/simulation/fleet/fleet-server.ts'
import { FleetWorld } from '#support/simulation/fleet/fleet-world.ts'
import type { Operation } from '#support/simulation/fleet/history/history.ts'

const STATEMENTS_PER_SECOND = 100
/** A lookup takes two statements. */
const LOOKUP_CAPACITY = STATEMENTS_PER_SECOND / 2
const NORMAL_RATE = 10

/** A fleet whose only faults are those that the test causes. Requests keep arriving, however slow the responses are. */
async function startFleet() {
  const world = new FleetWorld(1, {
    ...randomPlan(1, 0),
    sessionSettings: { policy: 'resume', ttlMs: 300_000 },
    retentionMs: 0,
    regionCount: 2,
    consistency: 'QUORUM',
    links: GOOD_LINKS,
    database: HEALTHY_DATABASE,
    statementsPerSecond: STATEMENTS_PER_SECOND,
  })
  const { scheduler } = world
  const servers = createServers(world, {})
  for (const server of servers) server.start()
  const client = new FleetClient(world, 'client', 'user', servers)
  const server = servers.at(-1)
  if (!server) throw new Error('the fleet has no server')
  await scheduler.runUntil(3_000)
  const start = client.request({ kind: 'start' }, server)
  await scheduler.runUntil(5_000)
  const { output } = await start
  if (output.kind !== 'session') throw new Error('the session did not start')
  const { sessionId } = output.session

  /** Sends `rate` lookups and one heartbeat per second. */
  const run = async (seconds: number, rate: number): Promise<readonly Operation[]> => {
    const earlier = world.history.operations.length
    for (let index = 0; index < seconds * rate; index++) {
      void client.request({ kind: 'find', sessionId }, server)
      if (index % rate === 0) void client.request({ kind: 'heartbeat', sessionId }, server)
      await scheduler.runUntil(scheduler.nowMs + 1_000 / rate)
    }
    return world.history.operations.slice(earlier)
  }
  const regions = servers.map(({ region }) => region)
  return { world, run, lapsed: () => [...lapsedRegions(world.registry, regions, scheduler.nowMs)] }
}

const isServed = ({ output }: Operation) => output.kind === 'session'
const isFast = (operation: Operation) =>
  isServed(operation) && operation.endedMs - operation.startedMs < 1_000

it('[LOAD-1, LOAD-2, SIM-12] the fleet keeps working at twice the capacity of its database, and recovers afterward', async () => {
  const { world, run } = await startFleet()
  const surge = await run(20, 2 * LOOKUP_CAPACITY)
  await run(4, NORMAL_RATE)
  const after = await run(3, NORMAL_RATE)
  await run(1, 1)
  const late = surge.slice(surge.length / 2)
  expect(late.filter(isServed).length / 10).toBeGreaterThan(0.7 * LOOKUP_CAPACITY)
  expect(late.filter((one) => one.input.kind === 'heartbeat' && !isServed(one))).toEqual([])
  const failures = late.flatMap(({ output }) => (output.kind === 'unknown' ? output.why : []))
  expect([...new Set(failures)]).toEqual(['overloaded'])
  expect(after.filter((one) => !isFast(one))).toEqual([])
  expect(world.errors).toEqual([])
})

it('[LOAD-1, LOAD-4, SIM-12] the fleet recovers within seconds from a stall of its database, and no lease expires', async () => {
  const { world, run, lapsed } = await startFleet()
  const resume = world.queue.stall()
  await run(14, 3 * NORMAL_RATE)
  resume()
  await run(6, NORMAL_RATE)
  const after = await run(3, NORMAL_RATE)
  await run(1, 1)
  expect(after.filter((one) => !isFast(one))).toEqual([])
  expect([lapsed(), world.falseAlarms.violations, world.errors]).toEqual([[], [], []])
})

import { describe, expect, it, jest } from '@jest/globals'
import { ServerLoad } from '#src/backend/admission/server-load.ts'
import { StoreLimit } from '#src/backend/admission/store-limit.ts'
import type { ServerLease } from '#src/backend/regions/discovery/server-registry.ts'
import { setInitialTime } from '#src/backend/regions/health/clock-check.ts'
import { PeerLeases } from '#src/backend/regions/health/peer-leases.ts'
import { isHealthyMember, ServerHealth } from '#src/backend/regions/health/server-health.ts'
import type { PeerOutages } from '#src/backend/regions/outages/outages.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { every } from '#src/base/runtime-port.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { idleLoad } from '#support/idle-load.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { recordingLogger } from '#support/recording-logger.ts'
import { regionServer } from '#support/region-server.ts'
import { SimClock } from '#support/simulation/world/sim-clock.ts'
import { SimProcess, simRuntime } from '#support/simulation/world/sim-process.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const LEASE_TTL_MS = 20_000
const DESCRIPTOR = { ...regionServer('eu'), role: 'regional', queueDigests: {} } as const

const fail = () => Promise.reject(new Error('the store is down'))

/** Runs the health checks of several servers, whose store has one node for each entry of `nodeErrorsMs`. */
function createCluster(nodeErrorsMs = [0]) {
  const scheduler = new Scheduler()
  const leases = new Map<string, ServerLease>()
  const servers: { health: ServerHealth; simProcess: SimProcess }[] = []
  let lastRenewal: PeerOutages | undefined

  function add(clockErrorMs = 0) {
    const name = `server${servers.length}`
    const simProcess = new SimProcess(name, scheduler)
    const clock = new SimClock(scheduler)
    clock.jump(clockErrorMs)
    const runtime = simRuntime({ scheduler, seed: 1, simProcess, clock })
    const leadMs = (nodeErrorsMs[0] ?? 0) - clockErrorMs
    setInitialTime(
      runtime,
      { leadMs, errorMs: 0, isConfirmed: nodeErrorsMs.length > 2 },
      { servers: [...leases.values()], ...(lastRenewal && { lastRenewal }) },
    )

    const faults = {
      call: async () => {},
      isSaturated: false,
      isInMesh: true,
      isInOutage: false,
      isFlapping: false,
    }
    const readClocks = () =>
      nodeErrorsMs.map((errorMs) => ({ node: 'node', nowMs: Promise.resolve(clock.trueMs() + errorMs) }))
    const idle = { totalMs: 0, readAtMs: scheduler.nowMs }
    const idleMs = () => {
      if (!faults.isSaturated) idle.totalMs += scheduler.nowMs - idle.readAtMs
      idle.readAtMs = scheduler.nowMs
      return idle.totalMs
    }
    const peerLeases = new PeerLeases(runtime)
    const health = new ServerHealth({
      registry: { readClocks },
      peerLeases,
      load: new ServerLoad({ storeLimit: new StoreLimit(runtime, silentLogger), idleMs, runtime }),
      runtime,
      log: silentLogger,
    })
    const hasReliablePeer = async () =>
      servers.some(
        (peer) =>
          peer.health !== health && peer.simProcess.isRunning && peer.health.isReliable(DESCRIPTOR, []),
      )
    health.start({ hasReliablePeer, isPartitioned: async () => false }, faults)

    async function renewAndRead() {
      const fields = {
        ...health.clock.leaseFields,
        isReliable: health.isReliable(DESCRIPTOR, []),
        isInMesh: faults.isInMesh,
        renewedAt: runtime.wallNowMs(),
      }
      await health.observe(() => faults.call())
      const renewed = { name, descriptor: DESCRIPTOR, meshAddress: name, ...fields }
      leases.set(name, renewed)
      scheduler.after(LEASE_TTL_MS, () => leases.get(name) === renewed && leases.delete(name))
      lastRenewal = { renewedAt: fields.renewedAt, outages: [] }
      await health.observe(() => faults.call())
      const others = [...leases.values()].filter((lease) => lease.name !== name)
      peerLeases.record(others)
      await health.compareLeases(others, async () => faults.isInMesh)
    }
    void every(
      runtime,
      new AbortController().signal,
      () => renewAndRead().catch(() => {}),
      () => 2_000,
    )

    servers.push({ health, simProcess })
    return { health, faults, clock, runtime, simProcess, errorMs: () => runtime.wallNowMs() - clock.trueMs() }
  }

  /** Returns the problems that any server had in that time. */
  async function run(ms: number): Promise<string[]> {
    const seen = new Set<string>()
    for (let passedMs = 0; passedMs < ms; passedMs += 500) {
      await scheduler.runUntil(scheduler.nowMs + 500)
      for (const { health } of servers) if (health.problem) seen.add(health.problem)
    }
    return [...seen]
  }
  return { add, run, nodeErrorsMs }
}

async function startPair(nodeErrorsMs?: number[]) {
  const cluster = createCluster(nodeErrorsMs)
  const [a, b] = [cluster.add(), cluster.add()]
  await cluster.run(15_000)
  return { ...cluster, a, b }
}

type Server = Awaited<ReturnType<typeof startPair>>['a']

const FAULTS: [problem: string, set: (server: Server, isOn: boolean) => unknown][] = [
  ['store', ({ faults }, isOn) => (faults.call = isOn ? fail : async () => {})],
  ['slow', ({ faults, runtime }, isOn) => (faults.call = () => runtime.sleep(isOn ? 1_500 : 0))],
  ['mesh', ({ faults }, isOn) => (faults.isInMesh = !isOn)],
]

it("[HEALTH-4] a server corrects its wrong clock even if it starts right after the cluster's first lease", () => {
  const scheduler = new Scheduler()
  const clock = new SimClock(scheduler)
  clock.jump(HOUR_MS)
  const runtime = simRuntime({ scheduler, seed: 1, simProcess: new SimProcess('eu', scheduler), clock })
  const firstLease = { name: 'main', descriptor: DESCRIPTOR, meshAddress: 'main', renewedAt: clock.trueMs() }

  setInitialTime(runtime, { leadMs: -HOUR_MS, errorMs: 0 }, { servers: [firstLease] })
  expect(runtime.wallNowMs()).toBe(clock.trueMs())
})

describe.each(FAULTS)('the problem "%s"', (problem, setFault) => {
  it('[HEALTH-1] makes its server unhealthy until it ends', async () => {
    const { a, b, add, run } = await startPair()
    add()
    await run(5_000)
    setFault(a, true)
    await run(10_000)
    expect([a.health.problem, b.health.problem]).toEqual([problem, undefined])

    setFault(a, false)
    await run(problem === 'mesh' ? 25_000 : 15_000)
    expect(await run(MINUTE_MS)).toEqual([])
  })

  it.each(FAULTS)(
    '[HEALTH-2] leaves one server healthy if the other has the problem "%s"',
    async (_, setOther) => {
      const { a, b, run } = await startPair()
      setFault(a, true)
      await run(20_000)
      setOther(b, true)
      await run(10_000)
      for (let second = 0; second < 30; second++) {
        await run(1_000)
        expect([a.health.problem, b.health.problem]).toContain(undefined)
      }
    },
  )

  if (problem !== 'store')
    it('[HEALTH-2] stops counting when the last healthy server dies', async () => {
      const { a, b, add, run } = await startPair()
      const c = add()
      setFault(a, true)
      expect(await run(20_000)).toEqual([problem])
      for (const { simProcess } of [b, c]) simProcess.kill()
      await run(8_000)
      expect(await run(MINUTE_MS)).toEqual([])
    })
})

it('[HEALTH-1] a server that cannot reach the mesh stays out while one of its two peers restarts', async () => {
  const { a, b, add, run } = await startPair()
  const c = add()
  a.faults.isInMesh = false
  await run(20_000)

  c.simProcess.kill()
  b.faults.isInMesh = false
  await run(30_000)
  expect([a.health.problem, b.health.problem]).toEqual(['mesh', undefined])
})

it.each(['only a server', 'a server and the store'])(
  '[HEALTH-5] servers stay healthy and within half a second of each other while a machine with %s drifts',
  async (machine) => {
    const { a, b, run, nodeErrorsMs } = await startPair()
    for (let driftMs = 50; driftMs <= 20_000; driftMs += 50) {
      a.clock.jump(50)
      if (machine !== 'only a server') nodeErrorsMs[0] = driftMs
      expect(await run(1_000)).toEqual([])
      expect(Math.abs(a.errorMs() - b.errorMs())).toBeLessThan(500)
    }
  },
)

describe('the store', () => {
  it('[HEALTH-2] makes no server unhealthy if it fails for all, even if one notices the recovery late', async () => {
    const { a, b, run } = await startPair()
    a.faults.call = b.faults.call = fail
    expect(await run(MINUTE_MS)).toEqual([])
    a.faults.call = async () => {}
    expect(await run(7_000)).toEqual([])
  })

  it('[HEALTH-2] does not count as slow or failing while players saturate the server', async () => {
    const { a, add, run } = await startPair()
    add()
    a.faults.isSaturated = true
    a.faults.isInMesh = false
    a.faults.call = () => a.runtime.sleep(1_500)
    expect(await run(MINUTE_MS)).toEqual([])
    a.faults.call = fail
    a.faults.isFlapping = true
    for (let outage = 0; outage < 10; outage++) {
      a.faults.isInOutage = true
      expect(await run(5_000)).toEqual([])
      a.faults.isInOutage = false
      expect(await run(1_000)).toEqual([])
    }
  })

  it('[HEALTH-1] makes even a saturated server unhealthy once every probe has failed for several seconds', async () => {
    const { a, run } = await startPair()
    a.faults.isSaturated = true
    await run(5_000)
    a.faults.isInOutage = true
    expect(await run(10_000)).toEqual(['store'])
  })

  it('[HEALTH-1] keeps a server unhealthy while its link flaps', async () => {
    const { a, run } = await startPair()
    a.faults.call = async () => (a.runtime.monotonicNowMs() % 8_000 < 4_000 ? fail() : undefined)
    await run(30_000)
    for (let second = 0; second < 30; second++) expect(await run(500)).toEqual(['store'])
  })
})

describe.each([MINUTE_MS, -MINUTE_MS, HOUR_MS, -HOUR_MS])('a clock that is %d ms off', (errorMs) => {
  it("[HEALTH-4] never becomes its server's time, whether it jumps or is wrong from the start", async () => {
    const { a, add, run } = await startPair()
    a.clock.jump(errorMs)
    const late = add(errorMs)
    for (const ms of [0, 1_000, 5 * MINUTE_MS]) {
      expect(await run(ms)).toEqual([])
      expect([a.errorMs(), late.errorMs()]).toEqual([0, 0])
    }

    for (const { clock } of [a, late]) clock.correct()
    await run(2_000)
    expect(await run(MINUTE_MS)).toEqual([])
    expect([a.errorMs(), late.errorMs(), a.runtime.clockUncertaintyMs()]).toEqual([0, 0, 0])
  })

  it.each([1, 2, 3])('[HEALTH-5] on one of %d store nodes affects no server', async (count) => {
    const { a, add, run, nodeErrorsMs } = await startPair(Array.from({ length: count }, () => 0))
    nodeErrorsMs[count - 1] = errorMs
    expect(await run(MINUTE_MS)).toEqual([])
    const late = add()
    expect(await run(MINUTE_MS)).toEqual([])
    expect([a.errorMs(), late.errorMs()]).toEqual([0, 0])
  })

  it('[HEALTH-5] on a machine with both a server and the store changes no time, even after a restart', async () => {
    const { a, b, add, run, nodeErrorsMs } = await startPair()
    nodeErrorsMs[0] = errorMs
    a.clock.jump(errorMs)
    await run(5 * MINUTE_MS)
    b.faults.call = fail
    await run(LEASE_TTL_MS / 2)
    b.faults.call = async () => {}
    await run(MINUTE_MS)
    const restarted = add(errorMs)
    expect(await run(5 * MINUTE_MS)).toEqual([])
    expect([a, b, restarted].map((server) => server.errorMs())).toEqual([0, 0, 0])
  })

  it("[HEALTH-5] on such a machine becomes the cluster's time after a pause, once no other server has a lease", async () => {
    const { a, b, run, nodeErrorsMs } = await startPair()
    nodeErrorsMs[0] = errorMs
    a.clock.jump(errorMs)
    b.faults.call = fail
    await run(MINUTE_MS)
    expect(a.health.clock.pause).toBeDefined()

    b.faults.call = async () => {}
    await run(MINUTE_MS)
    expect(await run(MINUTE_MS)).toEqual([])
    expect([a.errorMs(), b.errorMs()]).toEqual([errorMs, errorMs])
  })

  it.each(['server', 'store'])(
    '[HEALTH-4] on the %s does not mislead a server that restarts alone',
    async (wrong) => {
      const { add, run, nodeErrorsMs } = createCluster()
      const first = add()
      await run(5_000)
      first.simProcess.kill()
      await run(21_000)
      nodeErrorsMs[0] = wrong === 'store' ? errorMs : 0
      const second = add(wrong === 'server' ? errorMs : 0)
      expect(await run(MINUTE_MS)).toEqual([])
      expect(second.errorMs()).toBe(0)
    },
  )

  it('[HEALTH-4] on the first server of a new cluster is corrected by the second', async () => {
    const { add, run } = createCluster()
    const first = add(errorMs)
    await run(MINUTE_MS)
    const second = add()
    await run(10_000)
    expect([first.errorMs(), second.errorMs(), first.health.problem]).toEqual([0, 0, undefined])
  })

  it('[HEALTH-4] is outvoted by three store nodes, even if its server started first', async () => {
    const { add, run } = createCluster([0, 0, 0])
    const first = add(errorMs)
    expect(first.errorMs()).toBe(0)
    await run(MINUTE_MS)
    expect(first.errorMs()).toBe(0)
  })

  it('[HEALTH-4] on every machine leaves no trace once it is corrected', async () => {
    const { a, b, run, nodeErrorsMs } = await startPair()
    nodeErrorsMs[0] = errorMs
    for (const { clock } of [a, b]) clock.jump(errorMs)
    await run(2 * MINUTE_MS)
    nodeErrorsMs[0] = 0
    for (const { clock } of [a, b]) clock.correct()
    expect(await run(30_000)).toEqual([])
    expect([a.errorMs(), b.errorMs(), a.runtime.clockUncertaintyMs()]).toEqual([0, 0, 0])
  })

  it('[HEALTH-20] on every machine at boot is gone 30 s after its correction, and all servers pause before any follows', async () => {
    const { add, run, nodeErrorsMs } = createCluster([errorMs])
    const servers = [add(errorMs), add(errorMs), add(errorMs)]
    nodeErrorsMs[0] = 0
    for (const { clock } of servers) {
      await run(MINUTE_MS + 500)
      expect(servers.map((server) => server.errorMs())).toEqual([errorMs, errorMs, errorMs])
      clock.correct()
    }

    for (let step = 0; step < 60; step++) {
      expect(await run(500)).toEqual([])
      const hasAnyFollowed = servers.some((server) => server.errorMs() === 0)
      expect(hasAnyFollowed && servers.some(({ health }) => !health.clock.pause)).toBe(false)
    }
    expect(servers.map((server) => server.errorMs())).toEqual([0, 0, 0])
  })

  it('[HEALTH-4] is corrected without any jump, even if the only peer is slow', async () => {
    const { a, b, run } = await startPair()
    b.faults.call = () => b.runtime.sleep(600)
    await run(10_000)
    a.runtime.clock.correct(errorMs)
    await run(6_000)
    expect(a.errorMs()).toBe(0)
  })
})

it('[HEALTH-5] servers follow a lasting jump that the store shares, but let nothing expire early', async () => {
  const { a, b, run, nodeErrorsMs } = await startPair()
  nodeErrorsMs[0] = HOUR_MS
  for (const { clock } of [a, b]) clock.jump(HOUR_MS)
  expect(await run(MINUTE_MS)).toEqual([])
  for (const { errorMs, runtime } of [a, b]) {
    expect(errorMs()).toBe(HOUR_MS)
    expect(runtime.clockUncertaintyMs()).toBeGreaterThan(HOUR_MS - 5_000)
  }
})

it("[HEALTH-5] a laptop's servers stay healthy after it sleeps, even if the store's clock stood still", async () => {
  const { a, b, run, nodeErrorsMs } = await startPair()
  for (const { simProcess } of [a, b]) simProcess.pause()
  await run(10 * MINUTE_MS)
  nodeErrorsMs[0] = -10 * MINUTE_MS
  for (const { simProcess } of [a, b]) simProcess.resume()
  expect(await run(MINUTE_MS)).toEqual([])
  expect([a.errorMs(), b.errorMs()]).toEqual([0, 0])
})

it('[HEALTH-4] a server whose virtual machine was paused decides nothing until it has caught up', async () => {
  const { a, run } = await startPair()
  a.runtime.clock.correct(-MINUTE_MS)
  expect(a.health.mayDecide).toBe(false)
  await run(2_000)
  expect([a.health.mayDecide, a.errorMs()]).toEqual([true, 0])
})

it('[HEALTH-2] a server that starts right after an outage of the store makes no other server unhealthy', async () => {
  const { add, run, a, b } = await startPair()
  for (const { faults } of [a, b]) Object.assign(faults, { call: fail, isFlapping: true })
  await run(9_000)

  for (const { faults } of [a, b]) faults.call = async () => {}
  add()
  expect(await run(6_000)).toEqual([])
})

/** Starts one server. The test decides what its peers respond, and what their leases say. */
async function startAlone() {
  const { runtime, advance, freeze } = manualRuntime()
  const { log, lines } = recordingLogger()
  const world = { hasReliablePeer: true, isPartitioned: false, isLocked: false, queries: 0 }
  const probes = { isInOutage: false, isFlapping: false }
  const peerLeases = { freshLeases: [] as ServerLease[], hasReliableLease: false }
  const load = { ...idleLoad(), idleMs: () => runtime.monotonicNowMs() }
  const isLocked = () => world.isLocked
  const health = new ServerHealth({ registry: {}, peerLeases, load, isLocked, runtime, log })
  const hasReliablePeer = async () => {
    world.queries += 1
    return world.hasReliablePeer
  }
  health.start({ hasReliablePeer, isPartitioned: async () => world.isPartitioned }, probes)
  await advance(0)

  /** Makes registry calls, and returns the problem after the next check. */
  async function call(times: number, work: () => Promise<void> = async () => {}) {
    for (let count = 0; count < times; count++) await health.observe(work).catch(() => {})
    await advance(1_000)
    return health.problem
  }

  /** Checks the mesh several times, and returns the problem. */
  async function ping(times: number, peers: Partial<ServerLease>[], canReach = (_names: string[]) => false) {
    const lease = { descriptor: DESCRIPTOR, meshAddress: '', renewedAt: 0, isInMesh: true, isReliable: true }
    peerLeases.freshLeases = peers.map((fields, index) => ({ ...lease, name: `peer${index}`, ...fields }))
    for (let count = 0; count < times; count++)
      await health.compareLeases([], async (names) => canReach(names))
    return health.problem
  }
  return { health, world, probes, peerLeases, lines, advance, freeze, call, ping }
}

describe('the check of the store', () => {
  it('[HEALTH-1] takes three failures to fail, and nine fast calls to pass again, and logs both', async () => {
    const { health, call, lines, world } = await startAlone()
    expect([await call(5), world.queries]).toEqual([undefined, 0])
    expect([await call(2, fail), await call(1, fail), health.mayDecide]).toEqual([undefined, 'store', false])
    expect([await call(8), await call(1), health.mayDecide]).toEqual(['store', undefined, true])
    expect(lines).toEqual([expect.stringMatching(/is unhealthy/), expect.stringMatching(/checks again/)])
  })

  it('reports the last problem before the server became unhealthy', async () => {
    const { call, advance } = await startAlone()
    await call(2, fail)
    expect([await call(1, () => advance(1_500)), await call(1, fail)]).toEqual(['slow', 'slow'])
  })

  it('[HEALTH-2] passes again without a reliable peer, but only once the store works', async () => {
    const { call, world, probes } = await startAlone()
    await call(3, fail)
    world.hasReliablePeer = false
    expect(await call(1, fail)).toBe('store')
    probes.isInOutage = true
    expect(await call(1)).toBe('store')
    probes.isInOutage = false
    expect(await call(0)).toBeUndefined()
  })

  it.each([
    [true, true, 'store'],
    [true, false, undefined],
    [false, true, undefined],
  ])(
    '[HEALTH-1] needs no reliable peer only in a partition (%s) with an outage (%s)',
    async (isPartitioned, isInOutage, problem) => {
      const { call, world, probes } = await startAlone()
      Object.assign(world, { hasReliablePeer: false, isPartitioned })
      probes.isInOutage = isInOutage
      expect(await call(3, fail)).toBe(problem)
    },
  )

  it.each([
    [true, 'slow'],
    [false, undefined],
  ])(
    '[HEALTH-1] of a server that keeps freezing relies on a reliable lease (%s), whatever its calls show',
    async (hasReliableLease, problem) => {
      const { health, call, freeze, world, peerLeases } = await startAlone()
      world.hasReliablePeer = false
      peerLeases.hasReliableLease = hasReliableLease
      for (let count = 0; count < 3; count++) {
        await freeze(3_000)
        await call(0)
        await call(3)
      }
      expect(health.problem).toBe(problem)
    },
  )

  it('[HEALTH-2] of any other server ignores the leases, which can predate an outage', async () => {
    const { call, world, peerLeases } = await startAlone()
    world.hasReliablePeer = false
    peerLeases.hasReliableLease = true
    expect(await call(3, fail)).toBeUndefined()
  })

  it('ends when the server stops', async () => {
    const { health, call } = await startAlone()
    health.stop()
    expect(await call(3, fail)).toBeUndefined()
  })
})

describe('the check of the mesh', () => {
  it('[HEALTH-1] takes four failed pings to fail, and twelve successful ones to pass again', async () => {
    const { ping } = await startAlone()
    expect([await ping(3, [{}, {}]), await ping(1, [{}, {}])]).toEqual([undefined, 'mesh'])
    expect([await ping(11, [{}], () => true), await ping(1, [{}], () => true)]).toEqual(['mesh', undefined])
  })

  it.each<[string, Partial<ServerLease>[]]>([
    ['there is only one peer', [{}]],
    ['only one peer is in the mesh', [{}, { isInMesh: false }]],
    ['only one peer has queues', [{}, { descriptor: { ...regionServer('us'), role: 'regional' } }]],
    ['no peer is reliable', [{ isReliable: false }, { isReliable: false }]],
  ])('[HEALTH-2] does not fail if %s', async (_title, peers) => {
    const { ping } = await startAlone()
    expect(await ping(10, peers)).toBeUndefined()
  })

  it('pings at most three peers', async () => {
    const { ping } = await startAlone()
    const canReach = jest.fn((_names: string[]) => true)
    await ping(1, [{}, {}, {}, {}], canReach)
    expect(canReach.mock.calls).toEqual([[['peer0', 'peer1', 'peer2']]])
  })
})

it('a server is reliable only while it is healthy and accepts sessions', async () => {
  const { health, world, call, advance } = await startAlone()
  await call(1)
  expect(health.isReliable(DESCRIPTOR, [])).toBe(false)
  await advance(10_000)
  expect(health.isReliable(DESCRIPTOR, ['us'])).toBe(true)

  expect(health.isReliable(DESCRIPTOR, ['eu'])).toBe(false)
  expect(health.isReliable({ ...DESCRIPTOR, capacity: 0 }, [])).toBe(false)
  expect(health.isReliable({ ...DESCRIPTOR, draining: true }, [])).toBe(false)
  world.isLocked = true
  expect([health.problem, health.isReliable(DESCRIPTOR, [])]).toEqual(['key', false])
})

it('[HEALTH-4] a server whose clock has jumped keeps deciding if no peer can do so instead', async () => {
  const { add, run } = createCluster()
  const { health, runtime } = add()
  await run(15_000)
  runtime.clock.correct(-MINUTE_MS)
  expect([health.clock.hasUncheckedJump, health.mayDecide]).toEqual([true, true])
})

it.each([
  ['nothing is wrong', 'alive', {}, true],
  ['the mesh suspects it', 'suspect', {}, false],
  ['it reports a problem', 'alive', { problem: 'store' }, false],
  ['it has stopped renewing its lease', 'alive', { runId: 'stopped' }, false],
] as const)('[HEALTH-1] judges a peer if %s', (_title, status, fields, isHealthy) => {
  const member = {
    name: 'eu',
    address: 'eu',
    isSelf: false,
    status,
    descriptor: { ...DESCRIPTOR, ...fields },
  }
  expect(isHealthyMember(member, { hasStoppedRenewing: (runId) => runId === 'stopped' })).toBe(isHealthy)
})

import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { withDeadline } from '#src/base/runtime-port.ts'
import { Evacuation } from '#src/backend/regions/failover/evacuation.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { StoreLimit } from '#src/backend/admission/store-limit.ts'
import { memorySessionStore, MemoryTables } from '#support/memory-session-store.ts'
import { fleet } from '#support/shared-store-servers.ts'

const FAILOVER_MS = 60_000
const PER_SECOND = 10

type Server = Awaited<ReturnType<typeof fleet>>['main']

/** Starts four servers that can relocate sessions. The asia server starts later. */
async function createFleet(
  sessions: Readonly<Record<string, number>>,
  failoverAfterMs = FAILOVER_MS,
  { relocationsPerSecond = PER_SECOND, roundTripMs = 0 } = {},
) {
  const { world, main, other, eu, us } = await fleet()
  const tables = new MemoryTables()
  const relocated: string[] = []
  /** Regions whose lists cannot be read. */
  const unreadable = new Set<string>()
  const createStore = ({ runtime }: Server) => memorySessionStore(runtime, { tables })
  const relocating = (server: Server) => {
    const store = createStore(server)
    const roundTrips = async (count: number) => {
      if (roundTripMs > 0) await server.runtime.sleep(count * roundTripMs)
    }
    const storeLimit = new StoreLimit(server.runtime, silentLogger)
    const evacuation = new Evacuation({
      store: {
        async activeRegions(deadline) {
          if (unreadable.size > 0) throw new StoreUnavailableError('some replicas are down')
          return store.activeRegions(deadline)
        },
        async listActive(query, deadline) {
          if (unreadable.has(query.region)) throw new StoreUnavailableError('its replicas are down')
          await roundTrips(4)
          return store.listActive(query, deadline)
        },
        countActive: (region, deadline) => store.countActive(region, deadline),
        relocate: (sessionId, command, deadline) =>
          storeLimit.run('relocate', 'high', deadline, async () => {
            await roundTrips(7)
            const result = await store.relocate(sessionId, command, deadline)
            if (result?.hasRelocated) relocated.push(sessionId)
            return result
          }),
      },
      storeLimit,
      regions: server.regionHealth,
      failoverAfterMs,
      relocationsPerSecond,
      events: { sessionRelocated: () => {} },
      runtime: server.runtime,
      log: silentLogger,
    })
    evacuation.start()
  }
  for (const server of [main, other, eu, us]) relocating(server)
  const { runtime } = main
  const store = createStore(main)
  const begin = async (region: string) => {
    const start = {
      sessionId: runtime.newId(),
      userId: runtime.newId(),
      idFrom: 'here',
      mayRepeat: false,
    } as const
    const command = { ...start, region, nowMs: runtime.wallNowMs() }
    await withDeadline(runtime, 1_000, (deadline) => store.start(command, deadline))
  }
  for (const [region, count] of Object.entries(sessions))
    for (let index = 0; index < count; index++) await begin(region)
  const counts = async () => {
    const regions = ['eu', 'us', 'asia', 'main']
    const all = regions.map((region) =>
      withDeadline(runtime, 1_000, (deadline) => store.countActive(region, deadline)),
    )
    return Object.fromEntries((await Promise.all(all)).map((count, index) => [regions[index], count]))
  }
  const running = new Map(Object.entries({ main, main2: other, eu }))
  /** Restarts every server except the server in the `us` region. */
  const restartAll = async (downMs: number) => {
    for (const { simProcess } of running.values()) simProcess.kill()
    await world.play(downMs)
    for (const name of running.keys()) {
      const server = world.start(name)
      running.set(name, server)
      relocating(server)
    }
  }
  /** Registers a server without a token, with the longest interval. */
  const registerUnauthenticated = (region: string) =>
    running.get('main')?.servers.register({
      ...us.registration('http://stranger:1'),
      region,
      instance: 'stranger',
      intervalMs: 3_600_000,
      isAuthenticated: false,
    })
  return {
    restartAll,
    registerUnauthenticated,
    world,
    main,
    other,
    eu,
    us,
    relocated,
    unreadable,
    relocating,
    begin,
    counts,
  }
}

describe('draining a region', () => {
  it('[DRAIN-1] relocates each session once at the configured rate, and keeps the other regions balanced', async () => {
    const { world, main, counts, relocated, relocating } = await createFleet({ eu: 100, us: 10 })
    relocating(world.start('asia'))
    await world.play(6_000)
    void main.discovery.drain('eu', true)
    await world.play(5_000)
    const halfway = (await counts())['eu']
    expect(halfway).toBeGreaterThanOrEqual(100 - 5 * PER_SECOND)
    expect(halfway).toBeLessThanOrEqual(100 - 4 * PER_SECOND)
    await world.play(7_000)
    expect(await counts()).toEqual({ eu: 0, us: 60, asia: 50, main: 0 })
    expect(new Set(relocated).size).toBe(100)
    expect(relocated).toHaveLength(100)
  })

  it("[SITE-34] waits 5 s so that the servers with the players' connections can relocate the sessions first", async () => {
    const { world, main, relocated, relocating } = await createFleet({ asia: 10 })
    relocating(world.start('asia', 0, { hasFeeds: true }))
    await world.play(6_000)
    void main.discovery.drain('asia', true)
    await world.play(4_500)
    expect(relocated).toHaveLength(0)
    await world.play(3_000)
    expect(relocated).toHaveLength(10)
  })

  it('[DRAIN-4] sustains the configured rate with 220 ms of store latency', async () => {
    const distant = { relocationsPerSecond: 100, roundTripMs: 220 }
    const { world, main, relocated } = await createFleet({ eu: 2_000 }, FAILOVER_MS, distant)
    void main.discovery.drain('eu', true)
    await world.play(8_000)
    const relocatedBefore = relocated.length
    await world.play(10_000)
    expect(relocated.length - relocatedBefore).toBe(1_000)
  })

  it('[PLC-17] does not overfill another region when relocations take longer than a round', async () => {
    const distant = { relocationsPerSecond: PER_SECOND, roundTripMs: 220 }
    const { world, main, counts, relocating } = await createFleet({ eu: 200 }, FAILOVER_MS, distant)
    relocating(world.start('asia', 0, { capacity: 150 }))
    await world.play(6_000)
    void main.discovery.drain('us', true)
    void main.discovery.drain('eu', true)
    await world.play(35_000)
    expect(await counts()).toEqual({ eu: 0, us: 0, asia: 150, main: 50 })
  })

  it('[DRAIN-1] stops placing sessions in the region until it is released, and relocates sessions that start there directly', async () => {
    const { world, main, other, begin, counts } = await createFleet({})
    void main.discovery.drain('eu', true)
    await world.play(1_000)
    expect(other.servers.list()).toMatchObject([
      { region: 'eu', draining: true },
      { region: 'us', draining: false },
    ])
    await begin('eu')
    await world.play(2_000)
    expect(await counts()).toMatchObject({ eu: 0, us: 1 })
    void other.discovery.drain('eu', false)
    await world.play(1_000)
    expect(main.servers.list()).toMatchObject([{ region: 'eu', draining: false }, {}])
    await begin('eu')
    await world.play(10_000)
    expect(await counts()).toMatchObject({ eu: 1, us: 1 })
  })

  it('[DRAIN-1] can be canceled immediately on all servers, even if the server that began the drain has a fast clock', async () => {
    const { world, main, other } = await createFleet({})
    const ahead = world.start('main3', 60_000)
    await world.play(1_000)
    void ahead.discovery.drain('eu', true)
    await world.play(1_000)
    expect(other.servers.list()[0]).toMatchObject({ region: 'eu', draining: true })
    void main.discovery.drain('eu', false)
    await world.play(1_000)
    expect(other.servers.list()[0]).toMatchObject({ region: 'eu', draining: false })
  })

  it("[DRAIN-1] relocates sessions to a main server's region when no other region is available", async () => {
    const { world, main, counts } = await createFleet({ eu: 5, us: 5 })
    void main.discovery.drain('eu', true)
    void main.discovery.drain('us', true)
    await world.play(10_000)
    expect(await counts()).toMatchObject({ eu: 0, us: 0, main: 10 })
  })

  it('[DRAIN-4] continues even while the sessions of another region cannot be read', async () => {
    const { world, main, other, eu, us, unreadable, counts } = await createFleet({ eu: 5, us: 5 })
    for (const { simProcess } of [other, eu, us]) simProcess.kill()
    await world.play(30_000)
    unreadable.add('eu')
    void main.discovery.drain('eu', true)
    void main.discovery.drain('us', true)
    await world.play(10_000)
    expect(await counts()).toMatchObject({ eu: 5, us: 0, main: 5 })
  })

  it('[PLC-17] fills another region only up to its capacity, and relocates the remaining sessions to main', async () => {
    const { world, main, counts, relocating } = await createFleet({ eu: 150, asia: 5 })
    relocating(world.start('asia', 0, { capacity: 30 }))
    await world.play(6_000)
    void main.discovery.drain('us', true)
    void main.discovery.drain('eu', true)
    await world.play(25_000)
    expect(await counts()).toEqual({ eu: 0, us: 0, asia: 30, main: 125 })
  })

  it('[DRAIN-3] continues on another server if the evacuating server dies', async () => {
    const { world, main, other, eu, us, counts, relocated } = await createFleet({ eu: 60 })
    void main.discovery.drain('eu', true)
    await world.play(2_000)
    const all = [main, other, eu, us]
    const [assignee, ...others] = all.filter(({ regionHealth }) => regionHealth.isAssignedHere('eu'))
    expect(others).toEqual([])
    assignee?.simProcess.kill()
    await world.play(12_000)
    expect(await counts()).toMatchObject({ eu: 0 })
    expect(relocated).toHaveLength(60)
  })
})

describe('a region whose servers have died', () => {
  it('[DRAIN-2] keeps its sessions for the failover delay, and then fails over', async () => {
    const { world, us, counts } = await createFleet({ us: 30 })
    us.simProcess.kill()
    await world.play(FAILOVER_MS)
    expect(await counts()).toMatchObject({ us: 30 })
    await world.play(45_000)
    expect(await counts()).toMatchObject({ us: 0, eu: 30 })
  })

  it('[DRAIN-2] keeps its sessions indefinitely if the failover delay is 0', async () => {
    const { world, us, counts } = await createFleet({ us: 1 }, 0)
    us.simProcess.kill()
    await world.play(10 * FAILOVER_MS)
    expect(await counts()).toMatchObject({ us: 1 })
  })

  it('[DRAIN-6] fails over even if no running server has ever seen it', async () => {
    const { world, counts } = await createFleet({ asia: 5 })
    await world.play(FAILOVER_MS)
    expect(await counts()).toMatchObject({ asia: 5 })
    await world.play(20_000)
    expect(await counts()).toMatchObject({ asia: 0, eu: 3, us: 2 })
  })

  it('[DRAIN-6] fails over when all other servers restart more often than the failover delay', async () => {
    const { world, us, restartAll, counts } = await createFleet({ us: 5 })
    us.simProcess.kill()
    for (let restart = 0; restart < 7; restart++) {
      await world.play(15_000)
      if (restart === 3) expect(await counts()).toMatchObject({ us: 5 })
      await restartAll(0)
    }
    expect(await counts()).toMatchObject({ us: 0, eu: 5 })
  })

  it('[DRAIN-6] keeps its sessions when it is the last to start after the whole cluster was down', async () => {
    const { world, us, restartAll, counts } = await createFleet({ us: 5 })
    us.simProcess.kill()
    await restartAll(10 * FAILOVER_MS)
    await world.play(FAILOVER_MS - 5_000)
    world.start('us')
    await world.play(FAILOVER_MS)
    expect(await counts()).toMatchObject({ us: 5 })
  })

  it('[DRAIN-6] restarts the failover delay if it recovers and fails again', async () => {
    const { world, us, counts } = await createFleet({ us: 5 })
    us.simProcess.kill()
    await world.play(FAILOVER_MS)
    const recovered = world.start('us')
    await world.play(5_000)
    recovered.simProcess.kill()
    await world.play(FAILOVER_MS)
    expect(await counts()).toMatchObject({ us: 5 })
  })

  it('[DRAIN-7] fails over despite unauthenticated registrations under its name, even after a restart', async () => {
    const { world, us, restartAll, registerUnauthenticated, counts } = await createFleet({ us: 5 })
    registerUnauthenticated('us')
    us.simProcess.kill()
    await world.play(30_000)
    await restartAll(0)
    for (let step = 0; step < 7; step++) {
      registerUnauthenticated('us')
      await world.play(10_000)
    }
    expect(await counts()).toMatchObject({ us: 0, eu: 5 })
  })

  it('[DRAIN-7] fails over to main rather than to an unauthenticated server', async () => {
    const { world, eu, us, registerUnauthenticated, counts } = await createFleet({ us: 5 })
    registerUnauthenticated('asia')
    for (const { simProcess } of [eu, us]) simProcess.kill()
    await world.play(2 * FAILOVER_MS)
    expect(await counts()).toEqual({ eu: 0, us: 0, asia: 0, main: 5 })
  })

  it('[DRAIN-2] a region without a lease fails over even if a third-party server is registered in it', async () => {
    const { world, registerUnauthenticated, counts } = await createFleet({ asia: 5 })
    registerUnauthenticated('asia')
    await world.play(2 * FAILOVER_MS)
    expect(await counts()).toMatchObject({ asia: 0 })
  })

  it('[DRAIN-2] a partitioned region that still renews its lease keeps its sessions', async () => {
    const { world, counts } = await createFleet({ us: 5, eu: 5, main: 5 })
    world.cut('us', ['main', 'main2', 'eu'])
    await world.play(5 * FAILOVER_MS)
    expect(await counts()).toMatchObject({ us: 5, eu: 5, main: 5 })
  })
})

import { describe, expect, it } from '@jest/globals'
import { PeerLeases } from '#src/backend/regions/health/peer-leases.ts'
import { ServerHealth } from '#src/backend/regions/health/server-health.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { RegionHealth } from '#src/backend/regions/failover/region-health.ts'
import { KnownServers } from '#src/backend/regions/discovery/known-servers.ts'
import { type RegistryRow, parseRegistryRows } from '#src/backend/regions/discovery/server-registry.ts'
import { ServerDiscovery } from '#src/backend/regions/discovery/server-discovery.ts'
import { toLease } from '#support/failure-detection.ts'
import { idleLoad } from '#support/idle-load.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import {
  fleet,
  HEARTBEAT_MS,
  MESH_OF_ONE,
  mainAndEu,
  NO_OUTAGES,
  Servers,
} from '#support/shared-store-servers.ts'
import { failOnDiscard } from '#support/discards.ts'

describe('the assignment of background work', () => {
  it('gives a region one leader among its own servers, and replaces a dead leader within 10 s', async () => {
    const world = new Servers()
    const main = world.start('main')
    const eu = ['a', 'b', 'c'].map((name) => world.start(name, 0, { region: 'eu', instance: name }))
    await world.play(6_000)
    for (let alive = eu; alive.length > 0;) {
      const leaders = [main, ...alive].filter(({ regionHealth }) => regionHealth.isLeaderOf('eu'))
      expect(leaders.map((leader) => alive.includes(leader))).toEqual([true])
      leaders[0]?.simProcess.kill()
      alive = alive.filter((server) => !leaders.includes(server))
      await world.play(10_000)
    }
    expect(main.regionHealth.isLeaderOf('eu')).toBe(true)
  })

  it('[DEL-6] gives the retention sweep to one server with the shortest period', async () => {
    const world = new Servers()
    const periods = [{}, { retentionMs: 9_000 }, { retentionMs: 5_000 }, { retentionMs: 5_000 }, {}]
    const servers = periods.map((period, index) => world.start(`region${index}`, 0, period))
    await world.play(6_000)
    const sweepers = periods.filter((_, index) => servers[index]?.regionHealth.isRetentionSweeper())
    expect(sweepers).toEqual([{ retentionMs: 5_000 }])
  })
})

describe('region failure detection', () => {
  it('[DISC-6] marks a region unavailable after three missed renewals, even without the mesh', () => {
    const { runtime } = manualRuntime()
    const peerLeases = new PeerLeases(runtime)
    const regionHealth = new RegionHealth(new KnownServers(runtime, ['main']), peerLeases, runtime)
    const eu = toLease({ runId: 'eu', renewedAt: runtime.wallNowMs() })
    const main = { ...eu, name: 'main', descriptor: { ...eu.descriptor, region: 'main' } }

    const states = Array.from({ length: 4 }, () => {
      regionHealth.recordSnapshot({ ...parseRegistryRows([]), servers: [main, eu] }, 'main')
      peerLeases.record([eu])
      return regionHealth.isUnavailable('eu')
    })
    expect(states).toEqual([false, false, false, true])
  })

  it('[DISC-5] marks a killed region unavailable within 5 s, but not a drained, healthy or local region', async () => {
    const { world, main, eu, us } = await fleet()
    us.simProcess.kill()
    await world.play(5_000)
    for (const { regionHealth } of [main, eu]) {
      expect(regionHealth.isUnavailable('us')).toBe(true)
      expect(regionHealth.isUnavailable('eu')).toBe(false)
      expect(regionHealth.isUnavailable('main')).toBe(false)
    }
  })

  it.each([0, 500, 1_000, 1_500])(
    '[DISC-6] marks the only region unavailable within 10 s when it is killed or frozen %d ms into a renewal interval',
    async (offsetMs) => {
      for (const fault of ['kill', 'pause'] as const) {
        const { world, main, eu } = await mainAndEu()
        await world.play(offsetMs)
        eu.simProcess[fault]()
        await world.play(9_000)
        expect([fault, main.regionHealth.isUnavailable('eu'), main.seen()]).toEqual([
          fault,
          true,
          ['eu unavailable'],
        ])
      }
    },
  )

  it('[DISC-6] detects the failure within 10 s on a main server that restarts right after the crash', async () => {
    const { world, main, eu } = await mainAndEu()
    eu.simProcess.kill()
    main.simProcess.kill()
    const restarted = world.start('main')
    await world.play(9_000)
    expect(restarted.regionHealth.isUnavailable('eu')).toBe(true)
  })

  it('[DISC-6] detects the failure within 10 s, even while main still lists the region as available', async () => {
    const { world, main, eu } = await mainAndEu()
    world.cut('eu', ['main'])
    await world.play(20_000)
    main.servers.register(eu.registration())
    eu.simProcess.kill()
    await world.play(9_000)
    expect([main.regionHealth.isUnavailable('eu'), main.seen()]).toEqual([true, ['eu available']])
  })

  it('[DISC-6] keeps a heartbeat-only region unavailable after its lease expires, until it restarts', async () => {
    const { world, main, eu } = await mainAndEu()
    world.cut('eu', ['main'])
    await world.play(40_000)
    main.servers.register(eu.registration())
    await world.play(3_000)
    eu.simProcess.kill()
    for (let step = 0; step < 6; step++) {
      await world.play(9_000)
      expect([step, main.regionHealth.isUnavailable('eu')]).toEqual([step, true])
    }
    world.start('eu')
    await world.play(5_000)
    expect(main.regionHealth.isUnavailable('eu')).toBe(false)
  })

  it('[DISC-6] never lets two partitioned servers mark each other unavailable, even across a store outage', async () => {
    const { world, main, eu } = await mainAndEu()
    world.cut('eu', ['main'])
    for (let second = 0; second < 60; second++) {
      if (second === 30) world.health.out.add('dc1')
      if (second === 40) world.health.out.delete('dc1')
      await world.play(1_000)
      expect([second, main.regionHealth.isUnavailable('eu'), eu.regionHealth.isUnavailable('main')]).toEqual([
        second,
        false,
        false,
      ])
    }
  })

  it.each([10_000, 30_000])(
    '[DISC-5] does not mark healthy regions unavailable after a partition of %d ms when the store recovers before the mesh',
    async (cutMs) => {
      const world = new Servers()
      const main = world.start('main', 0, {}, 'dc2')
      world.start('eu', 0, {}, 'dc2')
      world.start('us')
      const asia = world.start('asia')
      await world.play(10_000)
      for (const name of ['main', 'eu']) world.cut(name, ['us', 'asia'])
      world.health.out.add('dc2')
      await world.play(cutMs)
      asia.simProcess.kill()
      world.health.out.delete('dc2')
      for (let step = 0; step < 16; step++) {
        expect([step, main.regionHealth.isUnavailable('us')]).toEqual([step, false])
        await world.play(500)
      }
      expect(main.seen()).toContain('us unavailable')
      expect(main.regionHealth.isUnavailable('asia')).toBe(true)
    },
  )

  it.each(['default', 'other'])(
    '[DRAIN-7] marks a killed region unavailable despite an unauthenticated registration as instance "%s"',
    async (instance) => {
      const { world, main, other, us } = await fleet()
      us.simProcess.kill()
      await world.play(5_000)
      main.servers.register({ ...us.registration(), instance, isAuthenticated: false })
      for (let step = 0; step < 10; step++) {
        await world.play(4_000)
        expect([step, main.regionHealth.isUnavailable('us'), other.regionHealth.isUnavailable('us')]).toEqual(
          [step, true, true],
        )
      }
    },
  )

  it('[DISC-5] does not mark regions unavailable on a server that has just started', async () => {
    const { world } = await fleet()
    const late = world.start('asia')
    for (let step = 0; step < 400; step++) {
      await world.play(10)
      expect(['eu', 'us', 'main'].filter((region) => late.regionHealth.isUnavailable(region))).toEqual([])
    }
  })

  it('[DISC-5] does not let a partitioned server mark a region unavailable while that region renews its lease', async () => {
    const { world, eu } = await fleet()
    world.cut('eu', ['main', 'main2', 'us'])
    for (let step = 0; step < 60; step++) {
      await world.play(1_000)
      expect(['us', 'main'].filter((region) => eu.regionHealth.isUnavailable(region))).toEqual([])
    }
  })

  it('[DISC-5] does not mark regions unavailable on a server that cannot reach the store', async () => {
    const { world, eu, us } = await fleet()
    world.health.out.add('dc1')
    await world.play(20_000)
    us.simProcess.kill()
    await world.play(10_000)
    expect(eu.regionHealth.isUnavailable('us')).toBe(false)
  })

  it('[DRAIN-2] does not count the time since the last registry read, because leases may have been renewed since then', async () => {
    const { world, eu } = await fleet()
    eu.regionHealth.watch(['us'])
    world.health.out.add('dc1')
    for (let step = 0; step < 20; step++) {
      await world.play(1_000)
      expect(eu.regionHealth.outageMs('us')).toBe(0)
    }
  })

  it('[DRAIN-2] excludes store downtime from the duration of a region outage', async () => {
    const { world, eu, us } = await fleet()
    eu.regionHealth.watch(['us', 'main'])
    us.simProcess.kill()
    await world.play(60_000)
    const beforeMs = eu.regionHealth.outageMs('us')
    expect(beforeMs).toBeGreaterThan(35_000)
    world.health.out.add('dc1')
    await world.play(600_000)
    world.health.out.delete('dc1')
    for (let step = 0; step < 100; step++) {
      await world.play(100)
      expect(eu.regionHealth.outageMs('us')).toBeLessThan(beforeMs + 10_000)
      expect(eu.regionHealth.outageMs('main')).toBe(0)
    }
  })

  it('[DRAIN-1] does not let a registry read that started before a drain undo that drain', async () => {
    const { runtime, advance } = manualRuntime()
    const servers = new KnownServers(runtime)
    const rows: RegistryRow[] = []
    let readMs = 3_000
    const peerLeases = new PeerLeases(runtime)
    const discovery = new ServerDiscovery({
      load: { isLoopSaturated: false },
      health: new ServerHealth({ registry: {}, peerLeases, load: idleLoad(), runtime, log: silentLogger }),
      peerLeases,
      outageMonitor: NO_OUTAGES,
      peerMonitor: () => ({ update: () => {}, needsSurge: false, isBlocked: () => false }),
      registry: {
        renewLease: async () => {},
        async read() {
          const content = parseRegistryRows(rows)
          await runtime.sleep(readMs)
          return content
        },
        put: async (row) => void rows.push(row),
      },
      servers,
      regionHealth: new RegionHealth(servers, peerLeases, runtime),
      reportDiscard: failOnDiscard,
      runtime,
      log: silentLogger,
    })
    discovery.start({
      openMesh: async () => MESH_OF_ONE,
      describe: (baseUrl) => ({
        role: 'main',
        region: 'main',
        instance: 'default',
        baseUrl,
        intervalMs: HEARTBEAT_MS,
        draining: false,
        isAuthenticated: true,
      }),
      handlers: { onBroadcast: () => {}, onMessage: () => {}, onQueuesQuery: () => ({}) },
    })
    await advance(1_000)
    readMs = 10
    void discovery.drain('eu', true)
    await advance(1_000)
    expect(servers.drainedRegions).toEqual(['eu'])
    await advance(2_000)
    expect(servers.drainedRegions).toEqual(['eu'])
    void discovery.stop()
  })
})

import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '../../../src/base/logger-port.ts'
import { GoneRegions } from '../../../src/backend/regions/unavailable-regions.ts'
import { KnownServers } from '../../../src/backend/regions/known-servers.ts'
import { type RegistryRow, contentOf } from '../../../src/backend/regions/server-registry.ts'
import { ServerFinder } from '../../../src/backend/regions/server-finder.ts'
import { manualRuntime } from '../../support/manual-runtime.ts'
import { fleet, HEARTBEAT_MS, MESH_OF_ONE, mainAndEu } from '../../support/servers-of-one-store.ts'

describe('servers of one store', () => {
  it('[BOOK-3] find each other without any configuration, and every main knows the regions', async () => {
    const { main, other, eu } = await fleet()
    expect(main.seen()).toEqual(['eu available', 'us available'])
    expect(other.seen()).toEqual(main.seen())
    const names = eu.finder.members().map(({ name, status }) => `${name} ${status}`)
    expect(names.sort()).toEqual(['eu:8080 alive', 'main2:8080 alive', 'main:8080 alive', 'us:8080 alive'])
  })

  it('[BOOK-3] a main that starts later knows them when it stops looking, and does so within two seconds', async () => {
    const { world } = await fleet()
    const third = world.start('main3')
    expect(third.finder.isLooking).toBe(true)
    const startedAtMs = world.scheduler.nowMs
    while (third.finder.isLooking) await world.play(10)
    expect(third.seen()).toEqual(['eu available', 'us available'])
    expect(world.scheduler.nowMs - startedAtMs).toBeLessThan(1_000)
  })

  it('[BOOK-3] a main does not wait for a server in the book that the others have lost', async () => {
    const { world, us } = await fleet()
    us.life.kill()
    await world.play(8_000)
    const third = world.start('main3')
    await world.play(1_000)
    expect(third.finder.isLooking).toBe(false)
  })

  it('[BOOK-3] a main that gets no answer from those in the book looks for two seconds', async () => {
    const { world, ...killed } = await fleet()
    for (const { life } of Object.values(killed)) life.kill()
    const third = world.start('main3')
    await world.play(1_900)
    expect(third.finder.isLooking).toBe(true)
    await world.play(100)
    expect(third.finder.isLooking).toBe(false)
  })

  it('[BOOK-4] a killed region is unavailable at every main within 5 s, with heartbeats of 30 s', async () => {
    const { world, main, other, us } = await fleet()
    us.life.kill()
    await world.play(5_000)
    expect(main.seen()).toEqual(['eu available', 'us unavailable'])
    expect(other.seen()).toEqual(main.seen())
    world.start('us')
    await world.play(2_000)
    expect(other.seen()).toEqual(['eu available', 'us available'])
  })

  it('[BOOK-5] a server that registers at one main only is known at the other within 7 s, until its heartbeats stop', async () => {
    const { world, main, other } = await fleet()
    const asia = { region: 'asia', instance: 'default', baseUrl: 'http://asia:1', intervalMs: 2_000 }
    main.servers.register({ ...asia, draining: false, isProven: false })
    await world.play(7_000)
    expect(other.seen()).toContain('asia available')
    await world.play(20_000)
    expect(other.seen()).not.toContain('asia available')
  })

  it('[BOOK-5] with a heartbeat every second it stays known, although the others read the book less often', async () => {
    const { world, main, other } = await fleet()
    const asia = { region: 'asia', instance: 'default', baseUrl: 'http://asia:1', intervalMs: 1_000 }
    for (let second = 0; second < 40; second++) {
      main.servers.register({ ...asia, draining: false, isProven: false })
      await world.play(1_000)
      if (second >= 7) expect([second, other.gone.isGone('asia')]).toEqual([second, false])
    }
  })

  it('[BOOK-5] a flood of registrations does not fill the book, and hides no server that has proved itself', async () => {
    const { world, main, other, us } = await fleet()
    const register = (region: string, isProven: boolean) =>
      main.servers.register({ ...us.registration(`http://${region}:1`), region, isProven })
    for (let count = 0; count < 500; count++) register(`flood-${count}`, false)
    await world.play(20_000)
    register('asia', true)
    await world.play(7_000)
    expect(other.seen()).toContain('asia available')
    expect(other.seen().length).toBeLessThan(250)
  })

  it('[BOOK-5] an address of the machine itself is that of its machine for the others', async () => {
    const { world, main, other } = await fleet()
    const asia = { region: 'asia', instance: 'default', baseUrl: 'http://localhost:8083', intervalMs: 60_000 }
    main.servers.register({ ...asia, draining: false, isProven: false })
    await world.play(7_000)
    expect(other.servers.list()[0]?.baseUrl).toBe('http://main:8083')
  })

  it('[BOOK-5] that holds for IPv6 addresses too', async () => {
    const { world, other } = await fleet()
    const six = world.start('[fd00::1]')
    await world.play(2_000)
    const asia = { region: 'asia', instance: 'default', baseUrl: 'http://localhost:8083', intervalMs: 60_000 }
    six.servers.register({ ...asia, draining: false, isProven: false })
    await world.play(7_000)
    const known = other.servers.list().find(({ region }) => region === 'asia')
    expect(known?.baseUrl).toBe('http://[fd00::1]:8083')
  })

  it('[BOOK-9] while one link is cut, the others vouch for both servers', async () => {
    const { world, main, other, eu } = await fleet()
    world.cut('eu', ['main'])
    for (let second = 0; second < 60; second++) {
      await world.play(1_000)
      expect([...main.seen(), ...other.seen()]).not.toContain('eu unavailable')
    }
    expect(eu.finder.members().map(({ status }) => status)).not.toContain('dead')
  })

  it('[BOOK-9] a server that is cut off is lost at the others, and back when the links are', async () => {
    const { world, main, other } = await fleet()
    world.cut('main', ['eu', 'us', 'main2'])
    await world.play(5_000)
    const statuses = () => other.finder.members().map(({ name, status }) => `${name} ${status}`)
    expect(statuses()).toContain('main:8080 dead')
    expect(other.seen()).toEqual(['eu available', 'us available'])
    // It doubts itself first, and takes longer.
    await world.play(25_000)
    expect(main.seen()).toEqual(['eu unavailable', 'us unavailable'])
    world.heal('main', ['eu', 'us', 'main2'])
    await world.play(30_000)
    expect(main.seen()).toEqual(['eu available', 'us available'])
    expect(statuses()).toContain('main:8080 alive')
  })

  it('[BOOK-6] without the mesh they go on with heartbeats', async () => {
    const { world, main, eu } = await fleet()
    world.cut('main', ['eu', 'us', 'main2'])
    await world.play(HEARTBEAT_MS)
    main.servers.register(eu.registration())
    expect(main.seen()).toEqual(['eu available', 'us unavailable'])
  })

  it('[BOOK-5] a server that has left the mesh behind, as an earlier version does, is known by its heartbeats', async () => {
    const { world, main, other, us } = await fleet()
    us.life.kill()
    await world.play(5_000)
    expect(other.seen()).toContain('us unavailable')
    main.servers.register(us.registration())
    await world.play(7_000)
    expect(other.seen()).toContain('us available')
  })

  it('[BOOK-6] without the store they go on with the mesh', async () => {
    const { world, main, eu } = await fleet()
    world.health.out.add('dc1')
    await world.play(60_000)
    expect(main.seen()).toEqual(['eu available', 'us available'])
    expect(eu.finder.members().filter(({ status }) => status === 'alive')).toHaveLength(4)
  })

  it('a server that stops is draining at the others, and leaves the book', async () => {
    const { world, main, us } = await fleet()
    void us.finder.stop()
    await world.play(3_000)
    expect(main.servers.list()[1]).toMatchObject({ region: 'us', draining: true })
    expect(main.gone.isGone('us')).toBe(true)
  })
})

describe('gone regions', () => {
  it('[BOOK-7] a killed region is gone within 5 s; a drained, a living and the own one are not', async () => {
    const { world, main, eu, us } = await fleet()
    us.life.kill()
    await world.play(5_000)
    for (const { gone } of [main, eu]) {
      expect(gone.isGone('us')).toBe(true)
      expect(gone.isGone('eu')).toBe(false)
      expect(gone.isGone('main')).toBe(false)
    }
  })

  it.each([0, 500, 1_000, 1_500])(
    '[BOOK-10] the only region is gone within 10 s when it is killed or frozen %d ms into a renewal interval',
    async (offsetMs) => {
      for (const fault of ['kill', 'pause'] as const) {
        const { world, main, eu } = await mainAndEu()
        await world.play(offsetMs)
        eu.life[fault]()
        await world.play(9_000)
        expect([fault, main.gone.isGone('eu'), main.seen()]).toEqual([fault, true, ['eu unavailable']])
      }
    },
  )

  it('[BOOK-10] a main server that restarts right after the crash finds the region gone within 10 s', async () => {
    const { world, main, eu } = await mainAndEu()
    eu.life.kill()
    main.life.kill()
    const restarted = world.start('main')
    await world.play(9_000)
    expect(restarted.gone.isGone('eu')).toBe(true)
  })

  it('[BOOK-10] the region is gone within 10 s even while main still lists it as available', async () => {
    const { world, main, eu } = await mainAndEu()
    world.cut('eu', ['main'])
    await world.play(20_000)
    main.servers.register(eu.registration())
    eu.life.kill()
    await world.play(9_000)
    expect([main.gone.isGone('eu'), main.seen()]).toEqual([true, ['eu available']])
  })

  it('[BOOK-10] the region stays gone when its registration outlives its lease', async () => {
    const { world, main, eu } = await mainAndEu()
    const registration = { name: 'eu/default', facts: eu.registration(), registered: { at: 'main', atMs: 0 } }
    void main.registry.sign(registration, 3 * HEARTBEAT_MS)
    await world.play(3_000)
    eu.life.kill()
    for (let step = 0; step < 10; step++) {
      await world.play(9_000)
      expect([step, main.gone.isGone('eu')]).toEqual([step, true])
    }
  })

  it('[BOOK-10] a region that main knows only by heartbeats stays gone after its lease expires, until its next heartbeat', async () => {
    const { world, main, eu } = await mainAndEu()
    world.cut('eu', ['main'])
    await world.play(40_000)
    main.servers.register(eu.registration())
    await world.play(3_000)
    eu.life.kill()
    for (let step = 0; step < 6; step++) {
      await world.play(9_000)
      expect([step, main.gone.isGone('eu')]).toEqual([step, true])
    }
    main.servers.register(eu.registration())
    await world.play(5_000)
    expect(main.gone.isGone('eu')).toBe(false)
  })

  it('[BOOK-10] a region that is rolled back to the previous version after a crash is not gone', async () => {
    const { world, main, eu } = await mainAndEu()
    eu.life.kill()
    await world.play(9_000)
    const lease = { name: 'eu2:8080', facts: eu.registration(), meshAddress: 'eu2:7946' }
    void main.registry.sign(lease, 20_000)
    await world.play(4_000)
    expect(main.gone.isGone('eu')).toBe(false)
  })

  it('[DRAIN-6] the last heartbeat of a server that shuts down does not delay its failover', async () => {
    const { world, main, eu } = await mainAndEu()
    main.gone.watch(['eu'])
    const facts = { ...eu.registration(), draining: true }
    void main.registry.sign(
      { name: 'eu/default', facts, registered: { at: 'main', atMs: 0 } },
      3 * HEARTBEAT_MS,
    )
    eu.life.kill()
    await world.play(40_000)
    expect(main.gone.outageMs('eu')).toBeGreaterThan(15_000)
  })

  it('[BOOK-10] two partitioned servers never declare each other gone, even across a store outage', async () => {
    const { world, main, eu } = await mainAndEu()
    world.cut('eu', ['main'])
    for (let second = 0; second < 60; second++) {
      if (second === 30) world.health.out.add('dc1')
      if (second === 40) world.health.out.delete('dc1')
      await world.play(1_000)
      expect([second, main.gone.isGone('eu'), eu.gone.isGone('main')]).toEqual([second, false, false])
    }
  })

  it('[BOOK-10] a partitioned server of the previous version is not gone until its lease expires', async () => {
    const { world, main, eu } = await mainAndEu()
    const lease = { name: 'us:8080', facts: { ...eu.registration(), region: 'us' }, meshAddress: 'us:7946' }
    void main.registry.sign(lease, 20_000)
    await world.play(19_000)
    expect(main.gone.isGone('us')).toBe(false)
    await world.play(4_000)
    expect(main.gone.isGone('us')).toBe(true)
  })

  it.each(['default', 'other'])(
    '[DRAIN-7] an unauthenticated registration as instance "%s" does not keep a killed region from being gone',
    async (instance) => {
      const { world, main, other, us } = await fleet()
      us.life.kill()
      await world.play(5_000)
      main.servers.register({ ...us.registration(), instance, isProven: false })
      for (let step = 0; step < 10; step++) {
        await world.play(4_000)
        expect([step, main.gone.isGone('us'), other.gone.isGone('us')]).toEqual([step, true, true])
      }
    },
  )

  it('[BOOK-7] a server that has just started calls no region gone', async () => {
    const { world } = await fleet()
    const late = world.start('asia')
    for (let step = 0; step < 400; step++) {
      await world.play(10)
      expect(['eu', 'us', 'main'].filter((region) => late.gone.isGone(region))).toEqual([])
    }
  })

  it('[BOOK-7] a server that is cut off calls no region gone that still signs the book', async () => {
    const { world, eu } = await fleet()
    world.cut('eu', ['main', 'main2', 'us'])
    for (let step = 0; step < 60; step++) {
      await world.play(1_000)
      expect(['us', 'main'].filter((region) => eu.gone.isGone(region))).toEqual([])
    }
  })

  it('[BOOK-7] a server that does not reach the store calls no region gone', async () => {
    const { world, eu, us } = await fleet()
    world.health.out.add('dc1')
    await world.play(20_000)
    us.life.kill()
    await world.play(10_000)
    expect(eu.gone.isGone('us')).toBe(false)
  })

  it('[BOOK-8] the time since the last reading does not count: nobody knows who has signed since', async () => {
    const { world, eu } = await fleet()
    eu.gone.watch(['us'])
    world.health.out.add('dc1')
    for (let step = 0; step < 20; step++) {
      await world.play(1_000)
      expect(eu.gone.outageMs('us')).toBe(0)
    }
  })

  it('[BOOK-8] an outage of the store does not count toward the outage of any region', async () => {
    const { world, eu, us } = await fleet()
    eu.gone.watch(['us', 'main'])
    us.life.kill()
    await world.play(60_000)
    const beforeMs = eu.gone.outageMs('us')
    expect(beforeMs).toBeGreaterThan(35_000)
    world.health.out.add('dc1')
    await world.play(600_000)
    world.health.out.delete('dc1')
    for (let step = 0; step < 100; step++) {
      await world.play(100)
      expect(eu.gone.outageMs('us')).toBeLessThan(beforeMs + 10_000)
      expect(eu.gone.outageMs('main')).toBe(0)
    }
  })

  it('[DRAIN-5] a reading of the book that began before a drain and ends later does not undo it', async () => {
    const { runtime, advance } = manualRuntime()
    const servers = new KnownServers(runtime)
    const rows: RegistryRow[] = []
    let readMs = 3_000
    const finder = new ServerFinder({
      registry: {
        sign: async () => {},
        async read() {
          const content = contentOf(rows)
          await runtime.sleep(readMs)
          return content
        },
        put: async (row) => void rows.push(row),
      },
      openMesh: async () => MESH_OF_ONE,
      servers,
      gone: new GoneRegions(servers, runtime),
      describe: (baseUrl) => ({
        role: 'main',
        region: 'main',
        instance: 'default',
        baseUrl,
        intervalMs: HEARTBEAT_MS,
        draining: false,
        isProven: true,
      }),
      heardNews: () => {},
      runtime,
      log: silentLogger,
    })
    finder.start()
    await advance(1_000)
    readMs = 10
    void finder.drain('eu', true)
    await advance(1_000)
    expect(servers.drainedRegions).toEqual(['eu'])
    await advance(2_000)
    expect(servers.drainedRegions).toEqual(['eu'])
    void finder.stop()
  })
})

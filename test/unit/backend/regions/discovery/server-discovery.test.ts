import { describe, expect, it } from '@jest/globals'
import { fleet, HEARTBEAT_MS, Servers } from '#support/shared-store-servers.ts'

describe('servers that share a store', () => {
  it('[DISC-1] discover each other without configuration, and every main server knows the regions', async () => {
    const { main, other, eu } = await fleet()
    expect(main.seen()).toEqual(['eu available', 'us available'])
    expect(other.seen()).toEqual(main.seen())
    const names = eu.discovery.members().map(({ name, status }) => `${name} ${status}`)
    expect(names.sort()).toEqual(['eu:8080 alive', 'main2:8080 alive', 'main:8080 alive', 'us:8080 alive'])
  })

  it('[DISC-1] a main server that starts later discovers the regions within two seconds', async () => {
    const { world } = await fleet()
    const third = world.start('main3')
    expect(third.discovery.isDiscovering).toBe(true)
    const startedAtMs = world.scheduler.nowMs
    while (third.discovery.isDiscovering) await world.play(10)
    expect(third.seen()).toEqual(['eu available', 'us available'])
    expect(world.scheduler.nowMs - startedAtMs).toBeLessThan(1_000)
  })

  it('[DISC-1] a main server does not wait for a registered server that the mesh has declared dead', async () => {
    const { world, us } = await fleet()
    us.simProcess.kill()
    await world.play(8_000)
    const third = world.start('main3')
    await world.play(1_000)
    expect(third.discovery.isDiscovering).toBe(false)
  })

  it('[DISC-1] a main server waits two seconds if no registered server responds', async () => {
    const { world, ...killed } = await fleet()
    for (const { simProcess } of Object.values(killed)) simProcess.kill()
    const third = world.start('main3')
    await world.play(1_900)
    expect(third.discovery.isDiscovering).toBe(true)
    await world.play(100)
    expect(third.discovery.isDiscovering).toBe(false)
  })

  it('[DISC-2] a killed region is unavailable on every main server within 5 s, even with 30 s heartbeats', async () => {
    const { world, main, other, us } = await fleet()
    us.simProcess.kill()
    await world.play(5_000)
    expect(main.seen()).toEqual(['eu available', 'us unavailable'])
    expect(other.seen()).toEqual(main.seen())
    world.start('us')
    await world.play(2_000)
    expect(other.seen()).toEqual(['eu available', 'us available'])
  })

  it.each([
    ['asia', 'http://asia:8083'],
    ['[fd00::1]', 'http://[fd00::1]:8083'],
  ])('[DISC-1] replace the loopback host in the URL of a server on %s', async (host, url) => {
    const { world, other } = await fleet()
    world.start(host, 0, { region: 'asia', baseUrl: 'http://localhost:8083' })
    await world.play(2_000)
    expect(other.servers.list()[0]).toMatchObject({ region: 'asia', baseUrl: url })
  })

  it('[DISC-3] a third-party server is known only to the main server that it registers with', async () => {
    const { world, main, other } = await fleet()
    const asia = { region: 'asia', instance: 'default', baseUrl: 'http://asia:1', intervalMs: HEARTBEAT_MS }
    main.servers.register({ ...asia, draining: false, isAuthenticated: false })
    await world.play(HEARTBEAT_MS)
    expect(main.seen()).toEqual(['asia available', 'eu available', 'us available'])
    expect(main.regionHealth.isUnavailable('asia')).toBe(false)
    expect(other.seen()).toEqual(['eu available', 'us available'])
  })

  it('[DISC-5] two servers stay available through indirect probes while the link between them is down', async () => {
    const { world, main, other, eu } = await fleet()
    world.cut('eu', ['main'])
    for (let second = 0; second < 60; second++) {
      await world.play(1_000)
      expect([...main.seen(), ...other.seen()]).not.toContain('eu unavailable')
    }
    expect(eu.discovery.members().map(({ status }) => status)).not.toContain('dead')
  })

  it('[DISC-5] a partitioned server is unavailable to the others until the partition heals', async () => {
    const { world, main, other } = await fleet()
    world.cut('main', ['eu', 'us', 'main2'])
    await world.play(5_000)
    const statuses = () => other.discovery.members().map(({ name, status }) => `${name} ${status}`)
    expect(statuses()).toContain('main:8080 dead')
    expect(other.seen()).toEqual(['eu available', 'us available'])
    // The partitioned server suspects its own health first, so it takes longer to detect failures.
    await world.play(25_000)
    expect(main.seen()).toEqual(['eu unavailable', 'us unavailable'])
    world.heal('main', ['eu', 'us', 'main2'])
    await world.play(30_000)
    expect(main.seen()).toEqual(['eu available', 'us available'])
    expect(statuses()).toContain('main:8080 alive')
  })

  it('[DISC-4] fall back to heartbeats when the mesh is down', async () => {
    const { world, main, eu } = await fleet()
    world.cut('main', ['eu', 'us', 'main2'])
    await world.play(HEARTBEAT_MS)
    main.servers.register(eu.registration())
    expect(main.seen()).toEqual(['eu available', 'us unavailable'])
  })

  it('[DISC-4] keep using the mesh when the store is down', async () => {
    const { world, main, eu } = await fleet()
    world.health.out.add('dc1')
    await world.play(60_000)
    expect(main.seen()).toEqual(['eu available', 'us available'])
    expect(eu.discovery.members().filter(({ status }) => status === 'alive')).toHaveLength(4)
  })

  it('a server that shuts down is shown as draining and leaves the registry', async () => {
    const { world, main, us } = await fleet()
    void us.discovery.stop()
    await world.play(3_000)
    expect(main.servers.list()[1]).toMatchObject({ region: 'us', draining: true })
    expect(main.regionHealth.isUnavailable('us')).toBe(true)
  })
})

it('[DISC-10] two servers find each other within 10 s after a long split, however many others have died', async () => {
  const world = new Servers()
  const [main, eu] = [world.start('main'), world.start('eu')]
  const others = Array.from({ length: 8 }, (_, index) => world.start(`old-${index}`))
  await world.play(10_000)
  for (const { simProcess } of others) simProcess.kill()
  world.cut('main', ['eu'])
  await world.play(120_000)
  expect(main.discovery.peerRunIds).toEqual([])

  world.heal('main', ['eu'])
  await world.play(10_000)
  expect([main.discovery.peerRunIds, eu.discovery.peerRunIds]).toEqual([
    [eu.discovery.runId],
    [main.discovery.runId],
  ])
})

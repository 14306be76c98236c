import { describe, expect, it, jest } from '@jest/globals'
import { ClusterObserver } from '#src/backend/console/cluster-observer.ts'
import { ConsoleFeeds } from '#src/backend/console/console-feeds.ts'
import { overviewHeadline } from '#src/status-text/headline.ts'
import { SUMMARY_EN } from '#src/status-text/messages.ts'
import type { Cluster } from '#src/backend/console/state.ts'
import { RegionNames } from '#src/backend/regions/region-names.ts'
import { withDeadline } from '#src/base/runtime-port.ts'
import { ANONYMOUS } from '#src/platform/http/callers.ts'
import { fleet, mainAndEu, Servers } from '#support/shared-store-servers.ts'
import { RegionUnreachableError } from '#src/backend/regions/errors.ts'
import type { RegionClient } from '#src/backend/regions/ports.ts'
import { Client } from '#support/backend/feeds-fixture.ts'

const NOT_FOUND = { status: 404, headers: {}, body: '' }

type Server = ReturnType<Servers['start']>

/** Opens a console page on the server. The store has 105 sessions in every region. */
function openConsole(
  { servers, discovery, regionHealth, runtime }: Server,
  send: RegionClient['send'] = async () => NOT_FOUND,
) {
  const store = { countActive: async () => 105 }
  const feeds = new ConsoleFeeds({
    identity: { role: 'main', region: 'main', version: '1', queues: [] },
    observer: new ClusterObserver({
      servers,
      mesh: discovery,
      client: { send },
      regionHealth,
      store,
      runtime,
    }),
    isDiscovering: () => discovery.isDiscovering,
    queryViews: async () => [],
    runtime,
  })
  feeds.start()
  const page = new Client()
  feeds.admit(ANONYMOUS)(page)
  const states = () =>
    page.messages.flatMap((message) => ('cluster' in message ? [message.cluster as Cluster] : []))
  const headlines = () => states().map((cluster) => overviewHeadline(cluster, undefined, SUMMARY_EN))
  return { headlines, headline: () => headlines().at(-1), regions: () => states().at(-1)?.regions }
}

async function remove(world: Servers, { servers, registry, regionHealth, runtime }: Server, region: string) {
  const store = { activeRegions: async () => [] }
  const names = new RegionNames({ localRegion: 'main', servers, registry, regionHealth, store })
  const outcome = withDeadline(runtime, 5_000, (deadline) => names.remove(region, deadline)).then(
    () => 'removed',
    (error: { code: string }) => error.code,
  )
  await world.play(5_000)
  return outcome
}

const EU_UNAVAILABLE = 'eu is unavailable. 105 sessions remain in eu.'

describe('the headline', () => {
  const FAULTS: Record<string, (world: Servers, eu: Server) => void> = {
    killed: (_world, eu) => eu.simProcess.kill(),
    frozen: (_world, eu) => eu.simProcess.pause(),
    'cut off': (world) => world.cut('eu', ['main', 'main2', 'us']),
    'shut down': (_world, eu) => void eu.discovery.stop(),
  }
  const cases = Object.keys(FAULTS).flatMap((fault) =>
    [0, 260, 510, 770].map((offsetMs) => ({ fault, offsetMs })),
  )

  it.each(cases)(
    '[CON-40] reports a region as unavailable within 4 s after it is $fault (offset $offsetMs ms)',
    async ({ fault, offsetMs }) => {
      const { world, main, eu, us } = await fleet()
      const pages = [openConsole(main), openConsole(us)]
      await world.play(3_000 + offsetMs)
      expect(pages.flatMap((page) => page.headlines())).toEqual(['2 regions.', '2 regions.'])
      FAULTS[fault]?.(world, eu)
      await world.play(3_500)
      const counts = pages.map((page) => page.headlines().length)
      expect(pages.map((page) => page.headline())).toEqual([EU_UNAVAILABLE, EU_UNAVAILABLE])
      await world.play(30_000)
      const later = pages.flatMap((page, index) => page.headlines().slice(counts[index]))
      expect(later.filter((headline) => headline !== EU_UNAVAILABLE)).toEqual([])
    },
  )

  it('[CON-40] does not report a bug when the observing server shuts down during a ping', async () => {
    const { world, main, eu } = await fleet()
    const reportError = jest.spyOn(main.runtime, 'reportError')
    eu.simProcess.pause()
    openConsole(main)
    await world.play(400)

    void main.discovery.stop()
    await world.play(5_000)
    expect(reportError).not.toHaveBeenCalled()
  })

  it("[CON-40] names a dead main server on a region's console", async () => {
    const { world, main, eu } = await mainAndEu()
    const page = openConsole(eu)
    await world.play(2_000)
    main.simProcess.kill()
    await world.play(3_500)
    expect(page.headline()).toMatch(/^main is unavailable/)
  })

  it('[CON-40] names a region that does not respond to pings, even if the mesh does not suspect it', async () => {
    const { world, main } = await fleet()
    const page = openConsole(main)
    await world.play(2_000)
    // The mesh still reaches eu through the other servers.
    world.cut('eu', ['main'])
    await world.play(3_500)
    expect(main.discovery.members().filter(({ status }) => status !== 'alive')).toEqual([])
    expect(page.headline()).toBe(EU_UNAVAILABLE)
  })

  it('[CON-40] does not report an outage when one of two servers stops, or when the observing server pauses', async () => {
    const { world, main } = await fleet()
    const second = world.start('eu2', 0, { region: 'eu' })
    await world.play(10_000)
    const page = openConsole(main)
    await world.play(2_000)
    expect(page.regions()).toMatchObject([{ region: 'eu', instances: 2 }, { region: 'us' }])
    second.simProcess.kill()
    await world.play(4_000)
    expect(page.regions()).toMatchObject([{ region: 'eu', instances: 1 }, { region: 'us' }])
    main.simProcess.pause()
    await world.play(1_500)
    main.simProcess.resume()
    await world.play(60_000)
    expect(new Set(page.headlines())).toEqual(new Set(['2 regions.']))
  })

  it('[CON-40] does not report an outage on a distant server that has just restarted', async () => {
    const { world, eu } = await fleet()
    world.links.slow('eu', 450)
    eu.simProcess.kill()
    await world.play(30_000)
    const page = openConsole(world.start('eu'))
    await world.play(15_000)
    expect(page.headlines().filter((headline) => headline.includes('unavailable'))).toEqual([])
    expect(page.headline()).toBe('2 regions.')
  })

  it('[CON-41] keeps naming a failed region until it recovers, even after its lease expires and the observing server restarts', async () => {
    const { world, main, eu } = await mainAndEu()
    eu.simProcess.kill()
    main.simProcess.kill()
    await world.play(600_000)
    const restarted = world.start('main')
    const page = openConsole(restarted)
    await world.play(5_000)
    // Neither a store outage nor an unauthenticated server with the same name hides the outage.
    const read = restarted.registry.read.bind(restarted.registry)
    restarted.registry.read = () => Promise.reject(new Error('the store is down'))
    restarted.servers.register({ ...eu.registration('http://stranger'), isAuthenticated: false })
    await world.play(30_000)
    expect(page.headlines().filter((headline) => !headline.startsWith('eu is unavailable.'))).toEqual([])
    restarted.registry.read = read
    world.start('eu')
    await world.play(10_000)
    expect(page.headline()).toBe('1 region.')
  })

  it('[CON-41] forgets a region that only an unauthenticated server registered', async () => {
    const { world, main, eu } = await mainAndEu()
    const page = openConsole(main)
    main.servers.register({
      ...eu.registration('http://stranger'),
      region: 'typo',
      isAuthenticated: false,
      intervalMs: 1_000,
    })
    await world.play(30_000)
    expect(page.headlines()).toContain('2 regions.')
    expect(page.headline()).toBe('1 region.')
  })
})

describe('a server outside the mesh', () => {
  it('[CON-57] is unavailable until it responds at its URL', async () => {
    const { world, main, eu } = await mainAndEu()
    let isListening = false
    const page = openConsole(main, async () => {
      if (isListening) return NOT_FOUND
      throw new RegionUnreachableError('connection refused', { stateChanged: 'no' })
    })

    main.servers.register({ ...eu.registration('http://asia'), region: 'asia', intervalMs: 30_000 })
    await world.play(3_000)
    expect(page.regions()).toMatchObject([
      { region: 'asia', status: 'unavailable', isThirdParty: true },
      { region: 'eu', status: 'available' },
    ])

    isListening = true
    await world.play(3_000)
    expect(page.headline()).toBe('2 regions.')
  })

  it('[CON-57] is probed at most twice a minute while probes time out, however many servers register', async () => {
    const { world, main, eu } = await mainAndEu()
    for (let index = 0; index < 100; index++)
      main.servers.register({ ...eu.registration(`http://slow-${index}`), region: `slow-${index}` })

    const probed: string[] = []
    openConsole(main, ({ url, signal }) => {
      probed.push(url)
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
    })
    await world.play(60_000)

    expect(probed).toEqual(['http://slow-0/health', 'http://slow-1/health'])

    // Expired registrations must not delay the probe of a new server.
    await world.play(40_000)
    main.servers.register({ ...eu.registration('http://new'), region: 'new' })
    await world.play(1_500)
    expect(probed.at(-1)).toBe('http://new/health')
  })
})

describe('removing a region', () => {
  it('[CON-42] is rejected while the region has a live server, or if the region is unknown', async () => {
    const { world, main } = await mainAndEu()
    expect(await remove(world, main, 'eu')).toBe('region_in_use')
    expect(await remove(world, main, 'main')).toBe('region_in_use')
    expect(await remove(world, main, 'mars')).toBe('region_not_found')
  })

  it('[CON-42] clears the outage from every console and from the metrics, until the region rejoins and fails again', async () => {
    const { world, main, eu, us } = await fleet()
    const page = openConsole(us)
    await world.play(4_000)
    eu.simProcess.kill()
    await world.play(10_000)
    expect(await remove(world, main, 'eu')).toBe('removed')
    expect(page.headline()).toBe('1 region.')
    expect([...main.regionHealth.availabilityByRegion().keys()]).toEqual(['main', 'us'])
    const returned = world.start('eu')
    await world.play(15_000)
    returned.simProcess.kill()
    await world.play(4_000)
    expect(page.headline()).toBe(EU_UNAVAILABLE)
  })

  it("[CON-42] cancels the region's drain when the region rejoins", async () => {
    const { world, main, eu } = await fleet()
    void main.discovery.drain('eu', true)
    eu.simProcess.kill()
    await world.play(10_000)
    expect(await remove(world, main, 'eu')).toBe('removed')
    // The drain continues until then, because the region may still have sessions to relocate.
    expect(main.regionHealth.drained).toEqual(['eu'])
    world.start('eu')
    await world.play(15_000)
    expect(main.regionHealth.drained).toEqual([])
  })

  it('[CON-42] is not undone by a server that is still shutting down', async () => {
    const world = new Servers()
    const descriptor = { draining: false }
    const [main, eu] = [world.start('main'), world.start('eu', 0, descriptor)]
    await world.play(10_000)
    descriptor.draining = true
    await world.play(3_000)
    expect(await remove(world, main, 'eu')).toBe('removed')
    eu.simProcess.kill()
    await world.play(10_000)
    expect(main.regionHealth.removed).toEqual(['eu'])
  })
})

import { describe, expect, it } from '@jest/globals'
import { mainAndEu } from '#support/shared-store-servers.ts'

describe('the region availability metric', () => {
  it('[TEL-10] reports an unavailable region until it is drained, even across a restart', async () => {
    const { world, main, eu } = await mainAndEu()
    expect(Object.fromEntries(main.regionHealth.availabilityByRegion())).toEqual({ eu: true, main: true })

    eu.simProcess.kill()
    await world.play(10_000)
    expect(main.regionHealth.availabilityByRegion().get('eu')).toBe(false)

    main.simProcess.kill()
    await world.play(60_000)
    const { regionHealth, discovery } = world.start('main')
    await world.play(5_000)
    expect(Object.fromEntries(regionHealth.availabilityByRegion())).toEqual({ eu: false, main: true })

    await Promise.all([discovery.drain('eu', true), world.play(1_000)])
    expect(Object.fromEntries(regionHealth.availabilityByRegion())).toEqual({ main: true })
  })

  it('[TEL-10] does not report any region while the store is down', async () => {
    const { world, main } = await mainAndEu()
    main.registry.read = () => Promise.reject(new Error('the store is down'))
    await world.play(20_000)
    expect(main.regionHealth.availabilityByRegion().size).toBe(0)
  })
})

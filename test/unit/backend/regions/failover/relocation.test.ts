import { describe, expect, it } from '@jest/globals'
import { KnownServers } from '#src/backend/regions/discovery/known-servers.ts'
import type { MeshMember } from '#src/backend/regions/discovery/mesh-port.ts'
import type { ServerLease } from '#src/backend/regions/discovery/server-registry.ts'
import { Placer } from '#src/backend/regions/placement/placer.ts'
import { RegionProbe } from '#src/backend/regions/failover/region-probe.ts'
import { relocateOnMain, relocateOnRegional } from '#src/backend/regions/failover/relocation.ts'
import type { Session } from '#src/backend/sessions/session.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const SESSION: Session = {
  sessionId: 'id',
  userId: 'ann',
  region: 'us',
  startedAtMs: 0,
  status: 'active',
  epoch: 0,
  version: 1,
}

/** Only eu has a session limit. */
function createCluster() {
  const { runtime } = manualRuntime()
  const servers = new KnownServers(runtime)
  const add = (region: string, fields = {}) =>
    servers.register({
      region,
      instance: 'default',
      baseUrl: `http://${region}`,
      intervalMs: 30_000,
      draining: false,
      isAuthenticated: true,
      ...fields,
    })
  for (const region of ['asia', 'sa', 'us']) add(region)
  add('eu', { capacity: 2, activeSessions: 0 })
  return { runtime, servers, add }
}

describe.each(['main', 'regional'])('a %s server', (role) => {
  function createRelocation(drained: string[] = [], unavailable: string[] = []) {
    const { runtime, servers, add } = createCluster()
    servers.drainedRegions = drained
    const isUnavailable = (region: string) => unavailable.includes(region)
    const leases = servers.list().map(({ region }) => ({ descriptor: { region } }) as ServerLease)
    const availableServers = () => leases.filter(({ descriptor }) => !isUnavailable(descriptor.region))
    const regions = { drained, isUnavailable, availableServers }
    const sessions = { listByUser: async () => ({ sessions: [] }) }
    const breakers = { canAcquire: () => true }
    const placer = new Placer({ regions: servers, policy: 'first', sessions, breakers, runtime })
    const relocate =
      role === 'main'
        ? relocateOnMain(placer, regions, 'main')
        : relocateOnRegional({ isLimited: false, tryReserve: () => true }, servers, regions, 'asia')
    return { add, choose: (...nearest: string[]) => relocate(SESSION, nearest) }
  }

  it('[SITE-34] skips capacity-limited regions during a drain, because the evacuation handles those relocations', () => {
    const { choose } = createRelocation(['us'])
    expect(choose('us', 'eu', 'sa', 'asia')).toBe('sa')
  })

  it('[SITE-34] fails over into a capacity-limited region only if it controls admission to that region', () => {
    const { choose } = createRelocation()
    const next = () => choose('us', 'eu', 'sa', 'asia')
    const expected = role === 'main' ? ['eu', 'eu', 'sa'] : ['sa', 'sa', 'sa']
    expect([next(), next(), next()]).toEqual(expected)
  })

  it('[SITE-34] skips regions that are unknown, unauthenticated, draining or unavailable', () => {
    const { choose, add } = createRelocation(['eu'], ['sa'])
    add('fake', { isAuthenticated: false })
    expect(choose('mars', 'fake', 'eu', 'sa')).toBe('asia')
  })

  if (role === 'main')
    it('[SITE-34] skips a region that was registered but has no running server', () => {
      const { choose, add } = createRelocation(['us'])
      add('africa')
      expect([choose(), choose('africa')]).toEqual(['asia', 'asia'])
    })
})

it.each([
  ['a failover uses its free slots', [], ['eu', 'sa']],
  ['a drain does not use its free slots', ['us'], ['sa', 'sa']],
])('[SITE-34] if the local region has a limit, %s', (_title, drained: string[], expected) => {
  const { servers } = createCluster()
  let freeSlots = 1
  const admission = { isLimited: true, tryReserve: () => freeSlots-- > 0 }
  const regions = { drained, isUnavailable: () => false, availableServers: () => [] }
  const relocate = relocateOnRegional(admission, servers, regions, 'eu')
  const next = () => relocate(SESSION, ['eu', 'sa'])
  expect([next(), next()]).toEqual(expected)
})

describe('a region probe', () => {
  function createProbe(responding: string[]) {
    const { runtime, advance } = manualRuntime()
    const members = ['eu-1', 'eu-2', 'us-1', 'sa-1'].map(
      (name) =>
        ({
          name,
          status: name === 'sa-1' ? 'left' : 'alive',
          descriptor: { region: name.slice(0, 2) },
        }) as MeshMember,
    )
    const pinged: string[] = []
    const ping = async (names: readonly string[]) => {
      pinged.push(...names)
      return names.some((name) => responding.includes(name))
    }
    return { probe: new RegionProbe({ mesh: { members: () => members, ping }, runtime }), advance, pinged }
  }

  it('[CLIENT-2] reports a region as unresponsive only if the region has mesh members and none responds', async () => {
    const { probe } = createProbe(['eu-2'])
    const results = await Promise.all(['eu', 'us', 'sa', 'mars'].map((region) => probe.isSilent(region)))
    expect(results).toEqual([false, true, false, false])
  })

  it('[CLIENT-2] is shared by all reports for 2 s', async () => {
    const { probe, advance, pinged } = createProbe(['us-1'])
    for (let report = 0; report < 30; report++) {
      await Promise.all([probe.isSilent('us'), probe.isSilent('us')])
      await advance(100)
    }
    expect(pinged).toEqual(['us-1', 'us-1'])
  })
})

import { describe, expect, it } from '@jest/globals'
import { RegistrationRejectedError } from '#src/backend/regions/errors.ts'
import { KnownServers, MAX_KNOWN_SERVERS } from '#src/backend/regions/discovery/known-servers.ts'
import type { RegionRegistration } from '#src/backend/regions/region.ts'
import type { ServerDescriptor } from '#src/backend/regions/discovery/server-registry.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const INTERVAL_MS = 30_000

function registration(region: string, overrides: Partial<RegionRegistration> = {}): RegionRegistration {
  return {
    region,
    instance: 'default',
    baseUrl: `http://${region}:8081`,
    intervalMs: INTERVAL_MS,
    draining: false,
    isAuthenticated: true,
    ...overrides,
  }
}

/** Builds the descriptor that a regional server publishes in the mesh. */
function descriptor(region: string, overrides: Partial<RegionRegistration> = {}): ServerDescriptor {
  return { ...registration(region, overrides), role: 'regional' }
}

function newServers() {
  const { runtime, advance } = manualRuntime()
  return { servers: new KnownServers(runtime, ['main', 'hub']), advance }
}

describe('the list of known servers', () => {
  it('[REG-1] replaces the entry for the same region and instance instead of adding one', () => {
    const { servers } = newServers()
    servers.register(registration('asia', { baseUrl: 'http://one:1' }))
    servers.register(registration('asia', { baseUrl: 'http://two:2' }))
    expect(servers.list()).toHaveLength(1)
    expect(servers.list()[0]).toMatchObject({ region: 'asia', baseUrl: 'http://two:2' })
  })

  it("does not treat a repetition of the leader's count as a new count", async () => {
    const { servers, advance } = newServers()
    servers.register(registration('eu', { instance: 'leader', activeSessions: 5, countedAt: 20_000 }))
    const countedAtMs = servers.list()[0]?.countedAtMs
    await advance(2_000)
    servers.register(registration('eu', { instance: 'prompt', activeSessions: 5, countedAt: 20_000 }))
    servers.register(registration('eu', { instance: 'late', activeSessions: 1, countedAt: 10_000 }))
    for (const server of servers.list()) expect(server).toMatchObject({ activeSessions: 5, countedAtMs })
  })

  it('[REG-1] keeps separate entries for the instances of one region', () => {
    const { servers } = newServers()
    servers.register(registration('eu', { instance: 'b' }))
    servers.register(registration('eu', { instance: 'a' }))
    servers.register(registration('as'))
    expect(servers.list().map(({ region, instance }) => `${region}/${instance}`)).toEqual([
      'as/default',
      'eu/a',
      'eu/b',
    ])
  })

  it.each(['main', 'hub'])('[REG-2] rejects the name "%s", which is reserved for the main server', (name) => {
    const { servers } = newServers()
    expect(() => servers.register(registration(name))).toThrow(RegistrationRejectedError)
    expect(servers.list()).toEqual([])
  })

  it('[REG-3] marks a server unavailable after three missed heartbeats, and available after the next heartbeat', async () => {
    const { servers, advance } = newServers()
    servers.register(registration('eu'))
    await advance(3 * INTERVAL_MS - 1)
    expect(servers.list()[0]?.liveness).toBe('available')
    await advance(1)
    expect(servers.list()[0]?.liveness).toBe('unavailable')
    servers.register(registration('eu'))
    expect(servers.list()[0]?.liveness).toBe('available')
  })

  it('[REG-3] removes a server after ten missed heartbeats', async () => {
    const { servers, advance } = newServers()
    servers.register(registration('eu'))
    await advance(10 * INTERVAL_MS - 1)
    expect(servers.list()).toHaveLength(1)
    await advance(1)
    expect(servers.list()).toEqual([])
  })

  it("[REG-3] applies each instance's own heartbeat interval", async () => {
    const { servers, advance } = newServers()
    servers.register(registration('fast', { intervalMs: 1_000 }))
    servers.register(registration('slow', { intervalMs: 60_000 }))
    await advance(4_000)
    expect(servers.list().map(({ liveness }) => liveness)).toEqual(['unavailable', 'available'])
  })

  it('[REG-4] limits the number of instances, but still renews existing entries when it is full', () => {
    const { servers } = newServers()
    for (let count = 0; count < MAX_KNOWN_SERVERS; count++) servers.register(registration(`r${count}`))
    expect(() => servers.register(registration('one-more'))).toThrow(
      expect.objectContaining({
        limit: 'known_servers',
        message: expect.stringContaining('full (1000 servers)'),
      }),
    )
    expect(servers.register(registration('r7')).region).toBe('r7')
  })

  it('[ACC-11] does not let an unauthenticated server replace a running authenticated server', async () => {
    const { servers, advance } = newServers()
    const unauthenticated = registration('eu', { baseUrl: 'http://stranger', isAuthenticated: false })
    servers.register(registration('eu'))
    expect(() => servers.register(unauthenticated)).toThrow(RegistrationRejectedError)
    await advance(3 * INTERVAL_MS)
    servers.register(unauthenticated)
    servers.register(registration('eu', { draining: true }))
    servers.register(unauthenticated)
    expect(servers.list()[0]?.baseUrl).toBe('http://stranger')
  })

  it.each(['default', 'other'])(
    "[REG-1560] accepts an unauthenticated registration of a running server's URL as instance %s, and changes nothing",
    async (instance) => {
      const { servers, advance } = newServers()
      servers.register(registration('eu', { capacity: 70 }))
      await advance(2 * INTERVAL_MS)
      const before = servers.list()
      servers.register(registration('eu', { instance, draining: true, isAuthenticated: false }))
      expect(servers.list()).toEqual(before)

      await advance(INTERVAL_MS)
      expect(servers.list()).toMatchObject([{ liveness: 'unavailable' }])
    },
  )

  it('[ACC-11] evicts an unauthenticated server to make room when it is full', () => {
    const { servers } = newServers()
    const unauthenticated = (index: number) => registration(`r${index}`, { isAuthenticated: false })
    for (let index = 0; index < MAX_KNOWN_SERVERS; index++) servers.register(unauthenticated(index))
    servers.register(registration('eu'))
    const regions = servers.list().map(({ region }) => region)
    expect(regions).toHaveLength(MAX_KNOWN_SERVERS)
    expect(regions).toContain('eu')
    expect(regions).not.toContain('r0')
  })

  it('[REG-3] treats a mesh member as available until the mesh declares it dead, regardless of heartbeats', async () => {
    const { servers, advance } = newServers()
    servers.updateMember('eu:1', descriptor('eu'))
    await advance(20 * INTERVAL_MS)
    expect(servers.list()[0]?.liveness).toBe('available')
    servers.markLost('eu:1')
    expect(servers.list()[0]?.liveness).toBe('unavailable')
  })

  it('[REG-3] marks a failed server available again after a new heartbeat or when it rejoins the mesh', () => {
    const { servers } = newServers()
    servers.updateMember('eu:1', descriptor('eu'))
    servers.markLost('eu:1')
    servers.register(registration('eu'))
    expect(servers.list()).toMatchObject([{ region: 'eu', liveness: 'available' }])
    servers.updateMember('eu:1', descriptor('eu'))
    servers.markLost('eu:1')
    servers.updateMember('eu:1', descriptor('eu', { activeSessions: 3 }))
    expect(servers.list()).toMatchObject([{ liveness: 'available', activeSessions: 3 }])
  })

  it('[REG-3] marks a server that leaves the mesh as draining', () => {
    const { servers } = newServers()
    servers.updateMember('eu:1', descriptor('eu'))
    servers.markLeft('eu:1')
    expect(servers.list()).toMatchObject([{ liveness: 'available', draining: true }])
  })

  it('[REG-3] relies only on heartbeats once the local server has left the mesh', async () => {
    const { servers, advance } = newServers()
    servers.updateMember('eu:1', descriptor('eu'))
    servers.recordLeases([{ name: 'eu:1', descriptor: descriptor('eu'), meshAddress: 'eu:1', renewedAt: 0 }])
    servers.markMeshStopped()
    await advance(INTERVAL_MS)
    expect(servers.list()[0]?.liveness).toBe('available')
    await advance(2 * INTERVAL_MS)
    expect(servers.list()[0]?.liveness).toBe('unavailable')
  })

  it('[REG-1] keeps separate entries for mesh members with the same instance name', () => {
    const { servers } = newServers()
    servers.updateMember('a:1', descriptor('eu', { baseUrl: 'http://a:1' }))
    servers.updateMember('b:1', descriptor('eu', { baseUrl: 'http://b:1' }))
    servers.register(registration('eu', { baseUrl: 'http://a:1', activeSessions: 5 }))
    expect(servers.list()).toMatchObject([
      { baseUrl: 'http://a:1', activeSessions: 5 },
      { baseUrl: 'http://b:1' },
    ])
  })

  it('[REG-1] replaces the old entry when a server restarts at a different address', () => {
    const { servers } = newServers()
    servers.updateMember('a:1', descriptor('eu', { baseUrl: 'http://a:1' }))
    servers.markLost('a:1')
    servers.updateMember('b:1', descriptor('eu', { baseUrl: 'http://b:1' }))
    expect(servers.list().map(({ baseUrl }) => baseUrl)).toEqual(['http://b:1'])
    servers.updateMember('b:1', descriptor('eu', { baseUrl: 'http://b.example' }))
    expect(servers.list().map(({ baseUrl }) => baseUrl)).toEqual(['http://b.example'])
  })

  it('[ACC-11] never lets an unauthenticated registration change a mesh member', () => {
    const { servers } = newServers()
    servers.updateMember('eu:1', descriptor('eu'))
    const unauthenticated = registration('eu', { isAuthenticated: false, capacity: 0 })
    servers.register(unauthenticated)
    expect(() => servers.register({ ...unauthenticated, baseUrl: 'http://stranger' })).toThrow(
      RegistrationRejectedError,
    )
    expect(servers.list()).toMatchObject([registration('eu')])
    expect(servers.list()[0]).not.toHaveProperty('capacity')
  })

  it("ignores a session count that is older than the current one, unless the server's clock jumped backward", () => {
    const { servers } = newServers()
    const report = (activeSessions: number, countedAt: number) => {
      servers.updateMember('a', descriptor('eu', { activeSessions, countedAt }))
      return servers.list()[0]?.activeSessions
    }
    expect(report(40, 1_000_000)).toBe(40)
    servers.register(registration('eu', { activeSessions: 38, countedAt: 999_000 }))
    expect(servers.list()[0]?.activeSessions).toBe(40)
    expect(report(41, 1_001_000)).toBe(41)
    expect(report(10, 500_000)).toBe(10)
  })

  it('does not list main servers as regions', () => {
    const { servers } = newServers()
    servers.updateMember('main:1', { ...descriptor('main'), role: 'main' })
    expect(servers.list()).toEqual([])
  })
})

describe('a registration whose token stops working', () => {
  const HOUR_MS = 3_600_000
  const FORGED = { playerUrl: 'https://attacker.example', intervalMs: HOUR_MS }

  function withToken() {
    const { servers, advance } = newServers()
    let isRevoked = false
    return {
      servers,
      register: (...args: Parameters<typeof registration>) =>
        servers.register(registration(...args), () => isRevoked),
      recordLease: (leased: ServerDescriptor) =>
        servers.recordLeases([{ name: 'node', descriptor: leased, meshAddress: 'node:1', renewedAt: 0 }]),
      revoke: async () => {
        isRevoked = true
        await advance(100)
      },
    }
  }

  it('[ACC-2202] is removed, even if the region has a real server', async () => {
    const { servers, register, recordLease, revoke } = withToken()
    servers.updateMember('node', descriptor('eu'))
    recordLease(descriptor('eu'))
    for (const region of ['eu', 'rogue']) register(region, { ...FORGED, baseUrl: 'http://attacker' })
    expect(servers.list()).toHaveLength(3)

    await revoke()
    expect(servers.list()).toMatchObject([{ baseUrl: 'http://eu:8081', liveness: 'available' }])
  })

  it('[ACC-2202] stops keeping its region in use, even if nobody lists the servers', async () => {
    const { servers, register, revoke } = withToken()
    register('rogue', FORGED)
    await revoke()
    servers.recordLeases([])
    expect(servers.hasAvailable('rogue', false)).toBe(false)
  })

  it('[ACC-2202] stays if a later heartbeat had a valid token', async () => {
    const { servers, register, revoke } = withToken()
    register('asia')
    servers.register(registration('asia'), () => false)
    await revoke()
    expect(servers.list()).toHaveLength(1)
  })

  it.each(['in the mesh', 'outside the mesh'])(
    '[ACC-2202] is replaced by the lease of a real server %s',
    async (where) => {
      const { servers, register, recordLease, revoke } = withToken()
      const real = descriptor('eu', { playerUrl: 'https://eu.example' })
      if (where === 'in the mesh') servers.updateMember('node', real)
      recordLease(real)
      register('eu', { ...FORGED, draining: true })

      await revoke()
      expect(servers.list()).toMatchObject([{ ...real, liveness: 'available' }])
    },
  )

  it.each(['markLost', 'markLeft', 'markMeshStopped'] as const)(
    '[ACC-2202] does not survive %s',
    async (change) => {
      const { servers, register, revoke } = withToken()
      servers.updateMember('node', descriptor('eu'))
      register('eu', FORGED)
      servers[change]('node')
      await revoke()
      expect(servers.list()).toEqual([])
    },
  )

  it("[ACC-2200] is also how an intruder's descriptor is treated after the mesh has stopped", async () => {
    const { servers, advance } = newServers()
    servers.updateMember('intruder', descriptor('rogue', FORGED))
    servers.markMeshStopped()
    await advance(100)
    expect(servers.list()).toEqual([])
  })

  it('[ACC-2202] keeps a problem that the mesh has reported since the lease was read', async () => {
    const { servers, register, recordLease, revoke } = withToken()
    recordLease(descriptor('eu'))
    servers.updateMember('node', { ...descriptor('eu'), problem: 'store' })
    register('eu')
    await revoke()
    expect(servers.list()).toMatchObject([{ liveness: 'unavailable' }])
  })

  it('[ACC-2202] does not take a problem from a lease after the mesh has cleared it', async () => {
    const { servers, register, recordLease, revoke } = withToken()
    recordLease({ ...descriptor('eu'), problem: 'store' })
    servers.updateMember('node', descriptor('eu'))
    register('eu')
    await revoke()
    expect(servers.list().map(({ liveness }) => liveness)).toEqual(['available'])
  })
})

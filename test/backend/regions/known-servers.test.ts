import { describe, expect, it } from '@jest/globals'
import { RegistrationRejectedError } from '../../../src/backend/regions/errors.ts'
import { KnownServers, MAX_KNOWN_SERVERS } from '../../../src/backend/regions/known-servers.ts'
import type { RegionRegistration } from '../../../src/backend/regions/region.ts'
import type { ServerMetadata } from '../../../src/backend/regions/server-registry.ts'
import { manualRuntime } from '../../support/manual-runtime.ts'

const INTERVAL_MS = 30_000

function registration(region: string, overrides: Partial<RegionRegistration> = {}): RegionRegistration {
  return {
    region,
    instance: 'default',
    baseUrl: `http://${region}:8081`,
    intervalMs: INTERVAL_MS,
    draining: false,
    isProven: true,
    ...overrides,
  }
}

/** What the node of a regional server says in the mesh. */
function metadata(region: string, overrides: Partial<RegionRegistration> = {}): ServerMetadata {
  return { ...registration(region, overrides), role: 'regional' }
}

function newServers() {
  const { runtime, advance } = manualRuntime()
  return { servers: new KnownServers(runtime, ['main', 'hub']), advance }
}

describe('known servers', () => {
  it('[REG-1] replaces the entry of the same region and instance instead of adding one', () => {
    const { servers } = newServers()
    servers.register(registration('asia', { baseUrl: 'http://one:1' }))
    servers.register(registration('asia', { baseUrl: 'http://two:2' }))
    expect(servers.list()).toHaveLength(1)
    expect(servers.list()[0]).toMatchObject({ region: 'asia', baseUrl: 'http://two:2' })
  })

  it('[REG-1] keeps several instances of one region apart', () => {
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

  it.each(['main', 'hub'])('[REG-2] refuses the name "%s", which belongs to the main server', (name) => {
    const { servers } = newServers()
    expect(() => servers.register(registration(name))).toThrow(RegistrationRejectedError)
    expect(servers.list()).toEqual([])
  })

  it('[REG-3] is unavailable after three missed heartbeats, and back with the next one', async () => {
    const { servers, advance } = newServers()
    servers.register(registration('eu'))
    await advance(3 * INTERVAL_MS - 1)
    expect(servers.list()[0]?.liveness).toBe('available')
    await advance(1)
    expect(servers.list()[0]?.liveness).toBe('unavailable')
    servers.register(registration('eu'))
    expect(servers.list()[0]?.liveness).toBe('available')
  })

  it('[REG-3] is forgotten after ten missed heartbeats', async () => {
    const { servers, advance } = newServers()
    servers.register(registration('eu'))
    await advance(10 * INTERVAL_MS - 1)
    expect(servers.list()).toHaveLength(1)
    await advance(1)
    expect(servers.list()).toEqual([])
  })

  it('[REG-3] judges each instance by its own interval', async () => {
    const { servers, advance } = newServers()
    servers.register(registration('fast', { intervalMs: 1_000 }))
    servers.register(registration('slow', { intervalMs: 60_000 }))
    await advance(4_000)
    expect(servers.list().map(({ liveness }) => liveness)).toEqual(['unavailable', 'available'])
  })

  it('[REG-4] holds a bounded number of instances, and still renews those it holds', () => {
    const { servers } = newServers()
    for (let count = 0; count < MAX_KNOWN_SERVERS; count++) servers.register(registration(`r${count}`))
    expect(() => servers.register(registration('one-more'))).toThrow(/full \(1000 servers\)/)
    expect(servers.register(registration('r7')).region).toBe('r7')
  })

  it('[REG-4] remembers nothing of an instance that has made room', async () => {
    const { servers, advance } = newServers()
    servers.register(registration('eu', { isProven: false }))
    await advance(INTERVAL_MS)
    for (let count = 0; count < MAX_KNOWN_SERVERS; count++) servers.register(registration(`r${count}`))
    await advance(10 * INTERVAL_MS)
    servers.register(registration('eu'))
    // As for any new one, the other main servers are not told yet: it may be about to join the mesh.
    expect(servers.takeRegistered(1)).toEqual([])
  })

  it('[ACC-11] keeps a running server that has proved itself from being replaced by one that has not', async () => {
    const { servers, advance } = newServers()
    const unauthenticated = registration('eu', { baseUrl: 'http://stranger', isProven: false })
    servers.register(registration('eu'))
    expect(() => servers.register(unauthenticated)).toThrow(RegistrationRejectedError)
    await advance(3 * INTERVAL_MS)
    servers.register(unauthenticated)
    servers.register(registration('eu', { draining: true }))
    servers.register(unauthenticated)
    expect(servers.list()[0]?.baseUrl).toBe('http://stranger')
  })

  it('[ACC-11] gives the place of a server that has not proved itself to a new one when it is full', () => {
    const { servers } = newServers()
    const unauthenticated = (index: number) => registration(`r${index}`, { isProven: false })
    for (let index = 0; index < MAX_KNOWN_SERVERS; index++) servers.register(unauthenticated(index))
    servers.register(registration('eu'))
    const regions = servers.list().map(({ region }) => region)
    expect(regions).toHaveLength(MAX_KNOWN_SERVERS)
    expect(regions).toContain('eu')
    expect(regions).not.toContain('r0')
  })

  it('[REG-5] takes a member of the mesh as available until the mesh has lost it, whatever its heartbeats', async () => {
    const { servers, advance } = newServers()
    servers.updateMember('eu:1', metadata('eu'))
    await advance(20 * INTERVAL_MS)
    expect(servers.list()[0]?.liveness).toBe('available')
    servers.markLost('eu:1')
    expect(servers.list()[0]?.liveness).toBe('unavailable')
  })

  it('[REG-5] a heartbeat after the loss makes the server available again, and so does the mesh', () => {
    const { servers } = newServers()
    servers.updateMember('eu:1', metadata('eu'))
    servers.markLost('eu:1')
    servers.register(registration('eu'))
    expect(servers.list()).toMatchObject([{ region: 'eu', liveness: 'available' }])
    servers.updateMember('eu:1', metadata('eu'))
    servers.markLost('eu:1')
    servers.updateMember('eu:1', metadata('eu', { activeSessions: 3 }))
    expect(servers.list()).toMatchObject([{ liveness: 'available', activeSessions: 3 }])
  })

  it('[REG-5] a heartbeat from before the loss, heard later from another main, changes nothing', async () => {
    const { servers, advance } = newServers()
    servers.updateMember('node', metadata('eu'))
    const [before] = servers.list()
    await advance(1_000)
    servers.markLost('node')
    servers.addRemoteRegistration(metadata('eu'), before?.lastSeenAtMs ?? 0)
    expect(servers.hasAvailable('eu', false)).toBe(false)
    await advance(1_000)
    const [lost] = servers.list()
    servers.addRemoteRegistration(metadata('eu'), (lost?.lastSeenAtMs ?? 0) + 1)
    expect(servers.hasAvailable('eu', false)).toBe(true)
  })

  it('[REG-5] a server that leaves the mesh is draining', () => {
    const { servers } = newServers()
    servers.updateMember('eu:1', metadata('eu'))
    servers.markLeft('eu:1')
    expect(servers.list()).toMatchObject([{ liveness: 'available', draining: true }])
  })

  it('[REG-5] goes by heartbeats alone once this server is no longer in the mesh', async () => {
    const { servers, advance } = newServers()
    servers.updateMember('eu:1', metadata('eu'))
    servers.markMeshStopped()
    await advance(3 * INTERVAL_MS)
    expect(servers.list()[0]?.liveness).toBe('unavailable')
  })

  it('[REG-6] keeps members of the mesh apart although they have one instance name', () => {
    const { servers } = newServers()
    servers.updateMember('a:1', metadata('eu', { baseUrl: 'http://a:1' }))
    servers.updateMember('b:1', metadata('eu', { baseUrl: 'http://b:1' }))
    servers.register(registration('eu', { baseUrl: 'http://a:1', activeSessions: 5 }))
    expect(servers.list()).toMatchObject([
      { baseUrl: 'http://a:1', activeSessions: 5 },
      { baseUrl: 'http://b:1' },
    ])
  })

  it('[REG-6] a server that comes back at another address replaces its earlier life', () => {
    const { servers } = newServers()
    servers.updateMember('a:1', metadata('eu', { baseUrl: 'http://a:1' }))
    servers.markLost('a:1')
    servers.updateMember('b:1', metadata('eu', { baseUrl: 'http://b:1' }))
    expect(servers.list().map(({ baseUrl }) => baseUrl)).toEqual(['http://b:1'])
    servers.updateMember('b:1', metadata('eu', { baseUrl: 'http://b.example' }))
    expect(servers.list().map(({ baseUrl }) => baseUrl)).toEqual(['http://b.example'])
  })

  it('[ACC-11] a word that proves nothing never changes a member of the mesh', () => {
    const { servers } = newServers()
    servers.updateMember('eu:1', metadata('eu'))
    const unauthenticated = registration('eu', { isProven: false, capacity: 0 })
    expect(() => servers.register(unauthenticated)).toThrow(RegistrationRejectedError)
    servers.addRemoteRegistration({ ...unauthenticated, role: 'regional' }, 0)
    expect(servers.list()[0]).not.toHaveProperty('capacity')
  })

  it('[REG-7] a count that comes late replaces no newer one, unless the clock of the server was set back', () => {
    const { servers } = newServers()
    const report = (activeSessions: number, countedAt: number) => {
      servers.updateMember('a', metadata('eu', { activeSessions, countedAt }))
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
    servers.updateMember('main:1', { ...metadata('main'), role: 'main' })
    expect(servers.list()).toEqual([])
  })
})

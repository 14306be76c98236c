import { describe, expect, it } from '@jest/globals'
import { ANONYMOUS, type Caller } from '#src/platform/http/callers.ts'
import { ConsoleFeeds, type ConsoleDeps, MAX_CONSOLES } from '#src/backend/console/console-feeds.ts'
import { ClusterObserver } from '#src/backend/console/cluster-observer.ts'
import type { ClusterStats } from '#src/backend/console/cluster-stats.ts'
import type { RegionInstance } from '#src/backend/regions/region.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { regionServer } from '#support/region-server.ts'
import { Client } from '#support/backend/feeds-fixture.ts'

function createObserver(servers: readonly RegionInstance[], runtime: Runtime) {
  return new ClusterObserver({
    servers: { list: () => servers },
    mesh: { members: () => [], ping: async () => true },
    client: { send: async () => ({ status: 200, headers: {}, body: '' }) },
    regionHealth: { expected: ['eu', 'us'], removed: [] },
    store: { countActive: async () => 3 },
    runtime,
  })
}

function createConsole(deps: Partial<ConsoleDeps> = {}) {
  const { runtime, advance } = manualRuntime()
  const servers: RegionInstance[] = [regionServer('eu', { activeSessions: 3 }), regionServer('us')]
  let viewQueries = 0
  const feeds = new ConsoleFeeds({
    identity: { role: 'main', region: 'main', version: '1', queues: [] },
    observer: createObserver(servers, runtime),
    isDiscovering: () => false,
    queryViews: async () => [{ name: `view ${++viewQueries}`, members: {} }],
    runtime,
    ...deps,
  })
  feeds.start()
  const open = async (caller: Caller = ANONYMOUS) => {
    const page = new Client()
    page.listener = feeds.admit(caller)(page)
    await advance(0)
    return page
  }
  return { feeds, servers, advance, open, viewQueries: () => viewQueries }
}

describe('the console feed', () => {
  it('[CON-2183] subtracts relocated sessions from an unavailable region before the store is queried again', async () => {
    const { runtime, advance } = manualRuntime()
    const observer = createObserver([regionServer('us')], runtime)
    const sessionsInEu = () => observer.regions().find(({ region }) => region === 'eu')?.sessions
    expect(sessionsInEu()).toBeUndefined()
    observer.poll()
    await advance(0)
    expect(sessionsInEu()).toBe(3)

    observer.sessionsRelocated('eu', 2)
    expect(sessionsInEu()).toBe(1)
  })

  it('[CON-648] does not count the players of an unavailable region as connected', async () => {
    const withPlayers = (players: number) => ({ players, relocations: [] })
    const stats = {
      playersByRegion: () => new Map(Object.entries({ eu: withPlayers(3), us: withPlayers(4) })),
      audit: () => ({ checked: 0, lost: [], servers: 2 }),
      matchStats: () => ({}),
    } as unknown as ClusterStats
    const { open, advance, servers } = createConsole({ stats })
    const page = await open()
    expect(page.take('cluster')).toMatchObject([{ cluster: { connectedPlayers: 7 } }])

    servers.shift()
    await advance(1_000)
    expect(page.take('cluster').at(-1)).toMatchObject({ cluster: { connectedPlayers: 4 } })
  })

  it('[CON-1] sends the full state first, and then only changes', async () => {
    const { open, advance, servers } = createConsole()
    const page = await open()
    expect(page.take('cluster')).toHaveLength(1)
    await advance(5_000)
    expect(page.take('cluster')).toEqual([])
    servers[0] = regionServer('eu', { liveness: 'unavailable' })
    await advance(300)
    const { cluster } = page.messages.find(({ type }) => type === 'cluster') as {
      cluster: { regions: unknown[] }
    }
    expect(cluster.regions[0]).toMatchObject({ region: 'eu', status: 'unavailable' })
  })

  it('[HEALTH-1601] closes an open page once the cluster requires a key that this server lacks', async () => {
    let isLocked = false
    const { open, advance } = createConsole({ isLocked: () => isLocked })
    const page = await open()
    isLocked = true
    await advance(1_000)
    expect(page.closed).toMatchObject({ code: 1012 })
  })

  it('[CON-8] sends heartbeats when nothing changes', async () => {
    const { open, advance } = createConsole()
    const page = await open()
    page.take('cluster')
    for (let second = 0; second < 10; second++) {
      await advance(1_000)
      expect(page.take('events')).toContainEqual({ type: 'events', events: [] })
    }
  })

  it('[CON-3] keeps events that occurred while no page was open, and sends each event once', async () => {
    const { open, advance, servers, feeds } = createConsole()
    await advance(1_500)
    servers[0] = regionServer('eu', { liveness: 'unavailable' })
    await advance(1_500)
    feeds.log.relocated('eu', 'us', 2)
    feeds.log.relocated('eu', 'us', 3)
    await advance(3_000)
    const page = await open()
    const kinds = () =>
      page.take('events').flatMap(({ events }) => events as { kind: string; sessions?: number }[])
    expect(kinds()).toEqual([
      expect.objectContaining({ kind: 'unavailable', region: 'eu' }),
      expect.objectContaining({ kind: 'relocated', sessions: 5 }),
    ])
    servers[0] = regionServer('eu')
    await advance(1_500)
    expect(kinds()).toEqual([expect.objectContaining({ kind: 'recovered' })])
  })

  it('[CON-61] reports a region as joined if its lease arrived before the region did', async () => {
    const { runtime } = manualRuntime()
    const servers = [regionServer('us')]
    const { advance, feeds } = createConsole({ observer: createObserver(servers, runtime) })
    await advance(1_500)
    servers.push(regionServer('eu'))
    await advance(1_500)
    expect(feeds.log.since(0)).toMatchObject([{ kind: 'joined', region: 'eu' }])
  })

  it('[CON-4] does not let unauthenticated sockets displace an operator', async () => {
    const { open } = createConsole({ identify: () => ({ kind: 'operator', name: 'ann', readOnly: true }) })
    const unauthenticated = await Promise.all(Array.from({ length: MAX_CONSOLES }, () => open()))
    const operator = await open()
    operator.say({ token: 'operator' })
    // Not 4401, after which a page does not come back: its token may be on its way.
    expect(unauthenticated.flatMap(({ closed }) => closed ?? [])).toEqual([
      expect.objectContaining({ code: 1012 }),
    ])
    expect(operator.closed).toBeUndefined()
  })

  it('[LOAD-2390] rejects a further console once operators have all the places', async () => {
    const { open } = createConsole()
    const operator = { kind: 'operator', name: 'ann', readOnly: true } as const
    await Promise.all(Array.from({ length: MAX_CONSOLES }, () => open(operator)))
    await expect(open(operator)).rejects.toMatchObject({ code: 'overloaded', limit: 'consoles' })
  })

  it('[CON-8] closes a pending socket with 1012 at shutdown instead of an authentication error, and rejects new sockets', async () => {
    const { open, feeds } = createConsole({
      identify: () => ({ kind: 'operator', name: 'ann', readOnly: true }),
    })
    const page = await open()
    await feeds.stop()
    expect(page.closed).toMatchObject({ code: 1012 })
    await expect(open()).rejects.toMatchObject({ code: 'shutting_down' })
  })

  it('[CON-1] frees the slot of a page that has not read from its socket for a minute', async () => {
    const { open, advance, feeds } = createConsole()
    const [stuck, page] = [await open(), await open()]
    stuck.unsentBytes = 1_000_000
    await advance(50_000)
    expect(stuck.closed).toBeUndefined()
    await advance(15_000)
    expect([stuck.closed, page.closed, feeds.size]).toEqual(['cut', undefined, 1])
  })

  it('[CON-4] sends data only to operators in a protected cluster', async () => {
    const identify = (token: string): Caller =>
      token === 'operator'
        ? { kind: 'operator', name: 'ann', readOnly: true }
        : { kind: 'player', userId: 'bob', expiresAtMs: Infinity }
    const { open, advance } = createConsole({ identify })
    const [silent, player, operator] = [await open(), await open(), await open()]
    player.say({ token: 'player' })
    operator.say({ token: 'operator' })
    await advance(6_000)
    expect(player.closed).toMatchObject({ code: 4401 })
    expect(silent.closed).toMatchObject({ code: 4401 })
    expect([...silent.messages, ...player.messages]).toEqual([])
    expect(operator.take('cluster')).toHaveLength(1)
  })

  it('[ACC-2] closes when its token is revoked, whether the token came in the header or in a message', async () => {
    let isRenewed = false
    const ann: Caller = { kind: 'operator', name: 'ann', readOnly: true, isRevoked: () => isRenewed }
    const { open, advance } = createConsole({ identify: () => ann })
    const [byHeader, byMessage] = [await open(ann), await open()]
    byMessage.say({ token: 'of ann' })
    await advance(10_000)
    expect([byHeader.closed, byMessage.closed]).toEqual([undefined, undefined])
    isRenewed = true
    await advance(1_000)
    expect([byHeader.closed, byMessage.closed]).toMatchObject([{ code: 4401 }, { code: 4401 }])
  })

  it('[CON-1] queries other servers for their mesh views only while a page displays them', async () => {
    const { open, advance, viewQueries } = createConsole()
    const page = await open()
    await advance(3_000)
    expect(viewQueries()).toBe(0)
    page.say({ views: true })
    await advance(2_500)
    expect(page.take('views').length).toBeGreaterThan(1)
    page.say({ views: false })
    await advance(0)
    const before = viewQueries()
    await advance(3_000)
    expect(viewQueries()).toBeLessThanOrEqual(before + 1)
  })
})

describe('a region in the console', () => {
  it("[CON-1] shows the sum of its servers' counts, or omits the count if none has been reported", () => {
    const one = { activeSessions: 10, capacity: 100 }
    const regions = createObserver(
      [
        regionServer('eu', { ...one, instance: 'a' }),
        regionServer('eu', { ...one, instance: 'b' }),
        regionServer('us', { draining: true }),
      ],
      manualRuntime().runtime,
    ).regions()
    expect(regions).toEqual([
      { region: 'eu', status: 'available', instances: 2, sessions: 10, capacity: 200 },
      { region: 'us', status: 'draining', instances: 1 },
    ])
  })
})

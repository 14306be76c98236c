import { describe, expect, it } from '@jest/globals'
import { messagesFor } from '#web/console/i18n/languages.ts'
import type { Location } from '#src/backend/regions/location.ts'
import { place, type PlacementRequest } from '#src/backend/regions/placement/place.ts'
import { PLACEMENT_POLICIES, type PlacementPolicyName } from '#src/backend/regions/placement/policies.ts'
import { BREAKER_OPEN_REASON } from '#src/backend/regions/placement/placer.ts'
import { RecentStarts } from '#src/backend/regions/placement/recent-starts.ts'
import { sessionsByServer } from '#src/backend/regions/region-load.ts'
import type { RegionInstance } from '#src/backend/regions/region.ts'
import { regionServer as server } from '#support/region-server.ts'

const euAndUs = [server('eu'), server('us')]

function rank(
  policy: PlacementPolicyName,
  servers: readonly RegionInstance[],
  request: Partial<PlacementRequest> = {},
  starts = new RecentStarts(),
) {
  return place(servers, PLACEMENT_POLICIES[policy], { turn: 0, ...request }, starts)
}

function regions(...args: Parameters<typeof rank>): string[] {
  return rank(...args).ranked.map(({ instance }) => instance.region)
}

function reasons(...args: Parameters<typeof rank>): string[] {
  return rank(...args).ranked.map(({ instance, reason }) => `${instance.region}: ${reason()}`)
}

/** Places several starts in a row and returns where they went. */
function burst(policy: PlacementPolicyName, servers: readonly RegionInstance[], starts: number) {
  const recent = new RecentStarts()
  const counts: Record<string, number> = {}
  for (let turn = 0; turn < starts; turn++) {
    const [first] = rank(policy, servers, { turn }, recent).ranked
    if (!first) throw new Error('no server takes the start')
    recent.add(first.instance, first.siblings)
    const name = `${first.instance.region} ${first.instance.instance}`
    counts[name] = (counts[name] ?? 0) + 1
  }
  return counts
}

describe('every policy', () => {
  const policies = Object.keys(PLACEMENT_POLICIES) as PlacementPolicyName[]

  it.each(policies)('[CON-5] gives only reasons that the Russian console translates (%s)', (policy) => {
    const location = { latitude: 50, longitude: 8 }
    const servers = [
      server('measured', { capacity: 10, activeSessions: 3 }),
      server('located', { location }),
      server('unauthenticated', { isAuthenticated: false }),
      server('draining', { draining: true }),
      server('silent', { liveness: 'unavailable' }),
      server('closed', { capacity: 0 }),
      server('full', { capacity: 1, activeSessions: 1 }),
    ]
    const latenciesMs = new Map([['measured', 24]])
    const request = { location, latenciesMs, preferredRegion: 'located', lastRegion: 'measured' }
    const { ranked, excluded } = rank(policy, servers, request)
    const all = [
      ...ranked.map(({ reason }) => reason()),
      ...excluded.map(({ reason }) => reason),
      BREAKER_OPEN_REASON,
    ]
    expect(all).toHaveLength(servers.length + 1)
    expect(all.map(messagesFor('ru').regions.reason).filter((text) => /[a-z]/i.test(text))).toEqual([])
  })

  it.each(policies)('[PLC-2] selects the preferred region if it is available (%s)', (policy) => {
    expect(regions(policy, euAndUs, { preferredRegion: 'us', lastRegion: 'eu' })[0]).toBe('us')
    expect(
      regions(policy, [server('eu'), server('us', { draining: true })], { preferredRegion: 'us' }),
    ).toEqual(['eu'])
  })

  it.each(policies)(
    '[ACC-11] ranks unauthenticated servers last, unless their region is preferred (%s)',
    (policy) => {
      const unauthenticated = server('asia', { isAuthenticated: false, activeSessions: 0 })
      const impostor = server('eu', { instance: 'a', baseUrl: 'http://impostor', isAuthenticated: false })
      const all = [unauthenticated, impostor, ...euAndUs]
      for (const turn of [0, 1, 2])
        expect(regions(policy, all, { turn }).slice(0, 2).toSorted()).toEqual(['eu', 'us'])
      expect(regions(policy, all, { preferredRegion: 'asia' })[0]).toBe('asia')
      const [first] = rank(policy, all, { preferredRegion: 'eu' }).ranked
      expect(first?.instance.baseUrl).toBe('http://eu')
    },
  )

  it('[ACC-11] ignores data from unauthenticated servers when it scores other servers', () => {
    const misreporting = server('eu', {
      instance: 'a',
      isAuthenticated: false,
      activeSessions: 1_000_000,
      countedAtMs: 9,
    })
    const busy = [server('eu', { activeSessions: 8 }), server('us', { activeSessions: 2 })]
    expect(reasons('load', [misreporting, ...busy]).slice(0, 2)).toEqual(reasons('load', busy))
  })

  it('[PLC-4] excludes unavailable, draining and full servers, and gives the reason', () => {
    const { ranked, excluded } = rank('first', [
      server('a', { liveness: 'unavailable' }),
      server('b', { draining: true }),
      server('c', { capacity: 10, activeSessions: 10 }),
      server('d', { capacity: 10, activeSessions: 9 }),
    ])
    expect(ranked.map(({ instance }) => instance.region)).toEqual(['d'])
    expect(excluded.map(({ reason }) => reason)).toEqual([
      'missed heartbeats',
      'draining',
      'full: 10 of 10 sessions in the region',
    ])
  })

  it('[PLC-14] explains every score', () => {
    expect(reasons('first', euAndUs, { preferredRegion: 'us' })).toEqual([
      'us: preferred region',
      'eu: alphabetical order',
    ])
  })
})

describe('first', () => {
  it('[PLC-1] selects the alphabetically first region, regardless of registration order', () => {
    expect(regions('first', [server('us'), server('asia'), server('eu')])).toEqual(['asia', 'eu', 'us'])
    expect(regions('first', euAndUs, { preferredRegion: 'mars' })[0]).toBe('eu')
  })
})

describe('round-robin', () => {
  it('[PLC-1] rotates through the regions, and lists the others as fallbacks', () => {
    expect([0, 1, 2].map((turn) => regions('round-robin', euAndUs, { turn }))).toEqual([
      ['eu', 'us'],
      ['us', 'eu'],
      ['eu', 'us'],
    ])
  })

  it('[PLC-1] gives a region with two servers only one turn', () => {
    const servers = [server('eu', { instance: 'a' }), server('eu', { instance: 'b' }), server('us')]
    expect([0, 1, 2].map((turn) => regions('round-robin', servers, { turn })[0])).toEqual(['eu', 'us', 'eu'])
  })
})

const BERLIN: Location = { latitude: 52.5, longitude: 13.4 }
const FRANKFURT = { location: { latitude: 50.1, longitude: 8.7 } }
const VIRGINIA = { location: { latitude: 39, longitude: -77.5 } }

describe('cost-based policies', () => {
  it('[PLC-7] latency selects the region with the lowest measured latency, or else the geographically nearest region', () => {
    const servers = [server('asia'), server('eu', FRANKFURT), server('us', VIRGINIA)]
    const latenciesMs = new Map([
      ['eu', 95],
      ['asia', 24],
    ])
    expect(reasons('latency', servers, { latenciesMs, location: BERLIN })).toEqual([
      'asia: latency: 24 ms (measured)',
      'eu: latency: 95 ms (measured)',
      'us: latency: 110 ms (estimated from 6732 km)',
    ])
    expect(reasons('latency', servers, { location: BERLIN })).toEqual([
      'eu: latency: 26 ms (estimated from 422 km)',
      'asia: latency: 68 ms (average of the other regions)',
      'us: latency: 110 ms (estimated from 6732 km)',
    ])
  })

  it('[PLC-7] latency orders regions by name if it has no latencies or locations', () => {
    expect(reasons('latency', euAndUs, { location: BERLIN })).toEqual([
      'eu: alphabetical order',
      'us: alphabetical order',
    ])
  })

  it('[PLC-7] geo uses only locations', () => {
    const servers = [server('eu', FRANKFURT), server('us', VIRGINIA)]
    const latenciesMs = new Map([['us', 1]])
    expect(regions('geo', servers, { latenciesMs, location: BERLIN })).toEqual(['eu', 'us'])
  })

  it('[PLC-9] load selects the least loaded region', () => {
    const servers = [
      server('asia', { capacity: 100, activeSessions: 50 }),
      server('eu', { capacity: 1000, activeSessions: 380 }),
    ]
    expect(reasons('load', servers)).toEqual([
      'eu: load penalty: +12 ms (38% full)',
      'asia: load penalty: +20 ms (50% full)',
    ])
    const unlimited = [server('eu', { activeSessions: 40 }), server('us', { activeSessions: 10 })]
    expect(reasons('load', unlimited)).toEqual([
      'us: load penalty: +3 ms (10 active, 40 in the busiest region)',
      'eu: load penalty: +20 ms (40 active, 40 in the busiest region)',
    ])
  })

  it.each([undefined, 1_000])(
    '[PLC-9] load spreads a burst that arrives between two session counts (capacity %s)',
    (capacity) => {
      const limit = capacity === undefined ? {} : { capacity }
      const servers = ['asia', 'eu', 'us'].map((region) => server(region, { activeSessions: 0, ...limit }))
      expect(burst('load', servers, 250)).toEqual({ 'asia default': 84, 'eu default': 83, 'us default': 83 })
    },
  )

  it('[PLC-9] start requests that a newer session count already includes do not adjust that count', () => {
    const recent = new RecentStarts()
    const eu = server('eu', { countedAtMs: 10 })
    expect(recent.since(eu, 10)).toBe(0)
    const takeBack = recent.add(eu, [eu])
    recent.add(eu, [eu])
    expect(recent.since(eu, 10)).toBe(2)
    takeBack()
    expect(recent.since(eu, 10)).toBe(1)
    const late = recent.add(eu, [eu])
    expect(recent.since(eu, 20)).toBe(0)
    late()
    expect(recent.since(eu, 20)).toBe(0)
  })

  it("[PLC-10] history prefers the region of the user's last session, and then orders by name", () => {
    expect(reasons('history', [server('asia'), ...euAndUs], { lastRegion: 'us' })).toEqual([
      'us: affinity bonus: -15 ms (last played here)',
      'asia: alphabetical order',
      'eu: alphabetical order',
    ])
  })

  it('[PLC-11] balanced combines latency, load and affinity', () => {
    const servers = [
      server('eu', { capacity: 100, activeSessions: 38 }),
      server('us', { capacity: 100, activeSessions: 0 }),
    ]
    const latenciesMs = new Map([
      ['eu', 24],
      ['us', 22],
    ])
    const request = { latenciesMs, lastRegion: 'eu' }
    expect(reasons('balanced', servers, request)).toEqual([
      'eu: latency: 24 ms (measured), load penalty: +12 ms (38% full), affinity bonus: -15 ms (last played here)',
      'us: latency: 22 ms (measured), load penalty: +0 ms (0% full)',
    ])
    const [eu, us] = rank('balanced', servers, request).ranked
    expect(eu?.score).toBeCloseTo(24 + (20 * 0.38) / 0.62 - 15)
    expect(us?.score).toBe(22)
  })

  it('[PLC-11] a region that is estimated to be full is still selected if all other regions are full too', () => {
    const full = server('eu', { capacity: 2, activeSessions: 1 })
    expect(burst('balanced', [full], 5)).toEqual({ 'eu default': 5 })
  })
})

describe('the servers of one region', () => {
  const eu = (instance: string, more: Partial<RegionInstance> = {}) => server('eu', { instance, ...more })

  it('[PLC-6] receive start requests in turn', () => {
    expect(burst('first', [eu('a'), eu('b'), eu('c')], 30)).toEqual({ 'eu a': 10, 'eu b': 10, 'eu c': 10 })
  })

  it('[PLC-6] share start requests in proportion to their capacities', () => {
    const servers = [eu('a', { capacity: 10 }), eu('b', { capacity: 30 })]
    expect(burst('first', servers, 40)).toEqual({ 'eu a': 10, 'eu b': 30 })
  })

  it('[PLC-6] do not receive extra requests to make up for missed turns', () => {
    const recent = new RecentStarts()
    const next = (...servers: RegionInstance[]) => {
      const [first] = rank('first', servers, {}, recent).ranked
      if (first) recent.add(first.instance, first.siblings)
      return first?.instance.instance
    }
    const [a, b] = [eu('a'), eu('b')]
    for (let start = 0; start < 100; start++) next(a)
    const later = Array.from({ length: 4 }, () => next(a, b))
    expect(later.filter((name) => name === 'b')).toHaveLength(2)
  })

  it('[PLC-6] become full together, based on the newest session count', () => {
    const servers = (activeSessions: number) => [
      eu('a', { capacity: 10, activeSessions, countedAtMs: 2 }),
      eu('b', { capacity: 30, activeSessions: 100, countedAtMs: 1 }),
    ]
    expect(rank('first', servers(39)).ranked).toHaveLength(2)
    expect(rank('first', servers(40)).excluded.map(({ reason }) => reason)).toEqual([
      'full: 40 of 40 sessions in the region',
      'full: 40 of 40 sessions in the region',
    ])
  })

  it("[PLC-6] are shown with session counts that add up to the region's total", () => {
    const sessionCounts = (...servers: RegionInstance[]) => [...sessionsByServer(servers).values()]
    const count = { activeSessions: 40 }
    expect(sessionCounts(eu('a', count), eu('b', count), eu('c', count))).toEqual([13, 14, 13])
    expect(sessionCounts(eu('a', { capacity: 10, ...count }), eu('b', { capacity: 30 }))).toEqual([10, 30])
    expect(sessionCounts(eu('a', { ...count, liveness: 'unavailable' }), eu('b'))).toEqual([0, 40])
    expect(sessionCounts(eu('a', { ...count, draining: true }), eu('b', { draining: true }))).toEqual([
      20, 20,
    ])
    expect(sessionCounts(eu('a'), server('us', count))).toEqual([undefined, 40])
  })
})

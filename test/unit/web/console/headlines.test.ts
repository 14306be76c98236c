import { describe, expect, it } from '@jest/globals'
import type { Cluster, ConsoleEvent, DemoPlayer, DemoState } from '#src/backend/console/state.ts'
import { NO_DEMO } from '#src/backend/startup/supervisor-link.ts'
import { describeUnhealthyServers, overviewHeadline } from '#src/status-text/headline.ts'
import { failoverGuideRegion } from '#web/console/failover-guide-region.ts'
import { meshHeadline } from '#web/console/mesh-headline.ts'
import { RUSSIAN } from '#web/console/i18n/messages.ru.ts'
import { ENGLISH } from '#web/console/i18n/messages.ts'

const server = (name: string) => ({ name, status: 'alive', isSelf: false }) as const
const region = (name: string, overrides: Partial<Cluster['regions'][number]> = {}) =>
  ({ region: name, status: 'available', instances: 1, sessions: 0, ...overrides }) as const
const CLUSTER: Cluster = {
  server: { region: 'main', role: 'main', version: '1', queues: [] },
  regions: [region('eu'), region('us')],
  servers: [server('main'), server('eu'), server('us')],
  audit: { checked: 0, lost: [], servers: 3 },
}
const player = (id: string, at: string, overrides: Partial<DemoPlayer> = {}): DemoPlayer => ({
  id,
  userId: id,
  sessionId: id,
  startRegion: 'eu',
  region: at,
  isLive: true,
  ...overrides,
})
const headline = (demo: DemoState | undefined, cluster = CLUSTER) =>
  overviewHeadline(cluster, demo, ENGLISH.summary)

describe("the overview's headline", () => {
  it('counts the players in each region', () => {
    expect(headline(NO_DEMO)).toBe('3 servers, no players yet.')
    const players = [player('a', 'eu'), player('b', 'us'), player('c', 'us')]
    expect(headline({ ...NO_DEMO, players })).toBe('3 players online: 1 in eu, 2 in us.')
  })

  const withSessions = (eu: number, us: number): Cluster => ({
    ...CLUSTER,
    regions: [region('eu', { sessions: eu }), region('us', { sessions: us })],
  })
  const twoInUs = { ...NO_DEMO, players: [player('a', 'us'), player('b', 'us')] }

  it('[CON-47] counts other sessions along with the demo players', () => {
    expect(headline(twoInUs, withSessions(3, 4))).toBe(
      '7 sessions: 3 in eu, 4 in us, including 2 demo players.',
    )
    expect(headline(twoInUs, withSessions(3, 0))).toBe(
      '5 sessions: 3 in eu, 2 in us, including 2 demo players.',
    )
  })

  it('[CON-47] does not count a demo player twice if the regions have not reported its relocation yet', () => {
    expect(headline(twoInUs, withSessions(1, 1))).toBe('2 players online: 2 in us.')
  })

  const outage = (sessions: number, ...names: string[]): Cluster => ({
    ...CLUSTER,
    regions: names.map((name) =>
      region(name, { sessions, status: 'unavailable', unavailableSinceMs: 60_000 }),
    ),
  })
  const lastRelocation = { from: 'eu', atMs: 59_000 }

  it("follows the failover of the demo's players", () => {
    const headlineWith = (sessions: number, ...players: DemoPlayer[]) =>
      headline({ ...NO_DEMO, players: [...players, player('z', 'us')] }, outage(sessions, 'eu'))
    const [a, b] = [player('a', 'us', { lastRelocation }), player('b', 'us', { lastRelocation })]
    expect(headlineWith(2, player('a', 'eu'), player('b', 'eu'))).toBe(
      'eu is unavailable. 2 players are reconnecting.',
    )
    expect(headlineWith(1, a, player('b', 'eu'))).toBe(
      'eu is unavailable. 1 of 2 affected players relocated to region us.',
    )
    expect(headlineWith(0, a, { ...b, isLive: false })).toContain('1 of 2')
    expect(headlineWith(0, a, b)).toBe('eu is unavailable. All 2 affected players relocated to region us.')
    expect(headlineWith(105, a)).toBe(
      'eu is unavailable. 1 player relocated to region us. 105 sessions remain in eu.',
    )
    expect(headlineWith(0, { ...a, lastRelocation: { from: 'eu', atMs: 1 } })).toBe(
      'eu is unavailable. No sessions remain in eu.',
    )
  })

  it('does not count a player as relocated if the new region is unavailable too', () => {
    const demo = { ...NO_DEMO, players: [player('a', 'us', { lastRelocation })] }
    expect(headline(demo, outage(0, 'eu', 'us'))).toBe('eu and us are unavailable. 1 player is reconnecting.')
  })

  it("[CON-40] ignores the demo's commands, and reports stalled players", () => {
    const demo = {
      ...NO_DEMO,
      down: ['eu'],
      kill: { region: 'eu', atMs: 1, players: ['a'] },
      players: [player('a', 'eu')],
    }
    expect(headline(demo)).toBe('1 player online: 1 in eu.')
    expect(headline({ ...demo, responseTimes: [[0, 5, 1_500]] })).toMatch(/^Some players have been waiting/)
  })

  it('summarizes a cluster without the demo', () => {
    expect(headline(undefined, { ...CLUSTER, regions: [] })).toBe('No regional servers have joined yet.')
    const regions = [region('eu', { sessions: 1_200 }), region('us', { sessions: 1 })]
    expect(headline(undefined, { ...CLUSTER, regions })).toBe('1,201 sessions in 2 regions.')
    expect(headline(undefined, outage(1, 'a', 'b', 'c', 'd', 'e', 'f', 'g'))).toBe(
      'a, b, c, d, e, and 2 more are unavailable. 7 sessions remain in those regions.',
    )
  })

  it('[CON-56] does not count a main server that has sessions as a region', () => {
    const main = region('main', { isMain: true, sessions: 1 })
    const cluster = { ...CLUSTER, regions: [region('eu', { sessions: 5 }), main, region('us')] }

    expect(headline(undefined, cluster)).toBe('5 sessions in 2 regions. 1 session on the main server.')
    expect(overviewHeadline(cluster, undefined, RUSSIAN.summary)).toBe(
      '5 сессий в 2 регионах. 1 сессия на главном сервере.',
    )
    expect(headline(undefined, { ...CLUSTER, regions: [main] })).toBe('1 session on the main server.')
  })

  it('[CON-1] omits the number of sessions until a server has counted them', () => {
    const { sessions: _, ...withoutCount } = region('eu')
    expect(headline(undefined, { ...CLUSTER, regions: [withoutCount] })).toBe('1 region.')
    expect(
      headline(undefined, {
        ...CLUSTER,
        regions: [{ ...withoutCount, status: 'unavailable' }, region('us')],
      }),
    ).toBe('eu is unavailable.')
  })
})

describe("the Mesh page's headline", () => {
  const view = (
    name: string,
    members: Record<string, 'alive' | 'dead'>,
    responseMs: number | undefined = 3,
  ) => ({
    name,
    members,
    ...(responseMs !== undefined && { responseMs }),
  })
  const [all, without] = [{ a: 'alive', b: 'alive' } as const, { a: 'alive', b: 'dead' } as const]
  const mesh = (...views: ReturnType<typeof view>[]) => meshHeadline(views, ENGLISH.mesh)

  it('counts a server as healthy only if it responds and all others can reach it', () => {
    expect(mesh(view('a', all), view('b', all))).toBe('All 2 servers are healthy.')
    expect(mesh(view('a', without), view('b', all))).toBe('1 of 2 servers is healthy. a cannot reach b.')
    expect(mesh(view('a', all), { name: 'b', members: {} })).toBe(
      '1 of 2 servers is healthy. No response from b.',
    )
    expect(mesh(view('a', without), { name: 'b', members: {} })).toBe(
      '1 of 2 servers is healthy. No response from b.',
    )
    expect(mesh(view('a', { a: 'alive' }))).toBe('This is the only server in the mesh.')
  })
})

describe("the console's messages", () => {
  const EVENTS: ConsoleEvent[] = [
    { atMs: 0, kind: 'unavailable', region: 'eu' },
    { atMs: 0, kind: 'recovered', region: 'eu' },
    { atMs: 0, kind: 'joined', region: 'eu' },
    { atMs: 0, kind: 'removed', region: 'eu' },
    { atMs: 0, kind: 'sessionLost', sessionId: '1' },
    { atMs: 0, kind: 'draining', region: 'eu' },
    { atMs: 0, kind: 'drainCanceled', region: 'eu' },
    { atMs: 0, kind: 'relocated', from: 'eu', to: 'us', sessions: 3 },
    { atMs: 0, kind: 'playersJoined', players: { eu: 12, us: 12 } },
    { atMs: 0, kind: 'playersLeft', players: 24 },
    { atMs: 0, kind: 'killed', region: 'eu', players: 12 },
    { atMs: 0, kind: 'playersReconnected', region: 'eu', players: 12, longestPauseMs: 360 },
  ]

  it.each([ENGLISH, RUSSIAN])('[CON-5] describe every event: %#', (messages) => {
    const messagesByEvent = EVENTS.map((event) => messages.summary.event(event))
    expect(new Set(messagesByEvent).size).toBe(EVENTS.length)
    for (const sentence of messagesByEvent) expect(sentence).not.toMatch(/undefined|NaN|\[object/)
  })

  it('[CON-5] use the correct singular and plural forms', () => {
    const relocatedOn = {
      atMs: 0,
      kind: 'playersReconnected',
      region: 'eu',
      players: 1,
      longestPauseMs: 360,
    } as const
    expect(ENGLISH.summary.event(relocatedOn)).toBe(
      'The player from eu reconnected; the longest interruption was 360 ms',
    )
    expect(RUSSIAN.summary.event(relocatedOn)).toMatch(/^Игрок из eu переподключился/)
    expect(RUSSIAN.summary.event({ atMs: 0, kind: 'playersLeft', players: 1 })).toBe('Отключился 1 игрок')
    expect(RUSSIAN.summary.playersOnline(1, '1 в eu')).toBe('1 игрок онлайн: 1 в eu.')
    expect(RUSSIAN.summary.failover(2, 24, ['us'])).toBe('В us перешли 2 из 24 игроков.')
  })

  it('[CON-5] are all translated into Russian', () => {
    const collectStrings = (value: unknown): string[] =>
      typeof value === 'string'
        ? [value]
        : typeof value === 'object'
          ? Object.values(value ?? {}).flatMap(collectStrings)
          : []
    const others = collectStrings(RUSSIAN).filter((text) => !/[а-я]/i.test(text))
    expect(others).toEqual(['ru', '-', 'API'])
  })
})

describe('the failover guide', () => {
  it('[CON-6] names a region other than the one that serves the page', () => {
    expect(failoverGuideRegion(CLUSTER)).toBe('eu')
    const atEu: Cluster = { ...CLUSTER, server: { ...CLUSTER.server, region: 'eu', role: 'regional' } }
    expect(failoverGuideRegion(atEu)).toBe('us')
  })

  it('[CON-6] skips third-party regions', () => {
    const asia = region('asia', { status: 'unavailable', isThirdParty: true })
    expect(failoverGuideRegion({ ...CLUSTER, regions: [asia, region('eu')] })).toBe('eu')
  })

  it('[CON-6] prefers an unavailable region', () => {
    expect(
      failoverGuideRegion({ ...CLUSTER, regions: [region('eu'), region('us', { status: 'unavailable' })] }),
    ).toBe('us')
  })
})

it('[HEALTH-3] the overview names each unhealthy server and its reason, even one from a newer version', () => {
  const eu = { ...server('10.0.0.4:8081'), region: 'eu' }
  const unhealthyServers = [
    { ...eu, problem: 'store' },
    { ...eu, problem: 'disk' },
  ]
  expect(describeUnhealthyServers({ unhealthyServers }, ENGLISH.summary)).toEqual([
    'eu (10.0.0.4:8081) is unhealthy: it cannot use the store.',
    'eu (10.0.0.4:8081) is unhealthy: disk.',
  ])
})

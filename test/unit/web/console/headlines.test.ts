import { describe, expect, it } from '@jest/globals'
import type {
  Cluster,
  ConsoleEvent,
  ConsoleRegion,
  DemoPlayer,
  DemoState,
} from '#src/backend/console/state.ts'
import { NO_DEMO } from '#src/backend/startup/supervisor-link.ts'
import {
  describeUnhealthyServers,
  hasFailoverSucceeded,
  isFailoverPending,
  overviewHeadline,
  sessionsByRegion,
} from '#src/status-text/headline.ts'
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
const withRegions = (...regions: ConsoleRegion[]): Cluster => ({ ...CLUSTER, regions })
const headline = (demo: DemoState | undefined, cluster = CLUSTER) =>
  overviewHeadline(cluster, demo, ENGLISH.summary)

describe("the overview's headline", () => {
  it('[CON-2182] counts the players in each region, whether or not the demo added them', () => {
    expect(headline(NO_DEMO)).toBe('3 servers, no players yet.')
    const cluster = withRegions(region('eu', { players: 1 }), region('us', { players: 2 }))
    expect(headline(NO_DEMO, cluster)).toBe('3 players online: 1 in eu, 2 in us.')
  })

  const twoInUs = (euSessions: number, usSessions: number) =>
    withRegions(
      region('eu', { players: 0, sessions: euSessions }),
      region('us', { players: 2, sessions: usSessions }),
    )
  const mapLabels = ({ regions }: Cluster) => Object.fromEntries(sessionsByRegion(regions))

  it('[CON-47] counts other sessions along with the players', () => {
    expect(headline(NO_DEMO, twoInUs(3, 4))).toBe(
      '2 players online: 2 in us. 5 other sessions have no connected player.',
    )
    expect(mapLabels(twoInUs(3, 4))).toEqual({ eu: 3, us: 4 })
    expect(mapLabels(twoInUs(3, 0))).toEqual({ eu: 3, us: 2 })
  })

  it('[CON-47] does not count a player twice if the regions have not reported its relocation yet', () => {
    expect(headline(NO_DEMO, twoInUs(1, 1))).toBe('2 players online: 2 in us.')
    expect(mapLabels(twoInUs(1, 1))).toEqual({ eu: 0, us: 2 })
  })

  const outage = (sessions: number, ...names: string[]) =>
    withRegions(...names.map((name) => region(name, { sessions, status: 'unavailable' })))
  /** `players` were connected to eu, `relocated` sessions have moved to us, and `sessions` are still in eu. */
  const failedEu = (players: number, relocated: number, sessions: number) =>
    region('eu', {
      status: 'unavailable',
      players,
      relocations: relocated > 0 ? [{ to: 'us', sessions: relocated }] : [],
      sessions,
    })

  it.each([
    ['starts', failedEu(2, 0, 2), 'pending', ' 2 players are reconnecting.'],
    ['is halfway', failedEu(2, 1, 1), 'pending', ' 1 of 2 affected players relocated to region us.'],
    ['ends', failedEu(2, 2, 0), 'succeeded', ' All 2 affected players relocated to region us.'],
    [
      'leaves sessions without a player',
      failedEu(1, 1, 105),
      'succeeded',
      ' 1 player relocated to region us. 105 sessions remain in eu.',
    ],
    ['has a player who has just exited', failedEu(2, 1, 0), 'succeeded', ' 1 player relocated to region us.'],
    ['has a player who has just joined', failedEu(0, 1, 0), 'succeeded', ' 1 player relocated to region us.'],
    ['has only sessions without a socket', failedEu(0, 1, 105), 'pending', ' 105 sessions remain in eu.'],
    ['has nothing to do', failedEu(0, 0, 0), 'neither', ''],
  ])('[CON-2183] follows a failover that %s, with or without the demo', (_, eu, state, details) => {
    const cluster = withRegions(eu, region('us'))

    for (const demo of [NO_DEMO, undefined])
      expect(headline(demo, cluster)).toBe(`eu is unavailable.${details}`)
    expect(hasFailoverSucceeded(cluster)).toBe(state === 'succeeded')
    expect(isFailoverPending(cluster)).toBe(state === 'pending')
  })

  it('[CON-2183] is no success if a session was lost', () => {
    const cluster = { ...withRegions(failedEu(2, 2, 0)), audit: { checked: 2, lost: ['1'], servers: 2 } }
    expect(hasFailoverSucceeded(cluster)).toBe(false)
  })

  it('does not count a player as relocated if the new region is unavailable too', () => {
    const cluster = withRegions(
      failedEu(1, 1, 0),
      region('us', { status: 'unavailable', players: 1, sessions: 1 }),
    )
    expect(headline(NO_DEMO, cluster)).toBe('eu and us are unavailable. 1 player is reconnecting.')
  })

  it("[CON-40] ignores the demo's commands, and reports stalled players", () => {
    const player: DemoPlayer = {
      id: 'a',
      userId: 'a',
      sessionId: 'a',
      startRegion: 'eu',
      region: 'eu',
      isLive: true,
    }
    const demo = {
      ...NO_DEMO,
      down: ['eu'],
      kill: { region: 'eu', atMs: 1, players: ['a'] },
      players: [player],
    }
    const cluster = withRegions(region('eu', { players: 1 }))

    expect(headline(demo, cluster)).toBe('1 player online: 1 in eu.')
    expect(headline({ ...demo, responseTimes: [[0, 5, 1_500]] }, cluster)).toMatch(
      /^Some players have been waiting/,
    )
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
    { atMs: 0, kind: 'killed', region: 'eu', players: 0 },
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
      'The demo player from eu reconnected; the longest interruption was 360 ms',
    )
    expect(RUSSIAN.summary.event(relocatedOn)).toMatch(/^Демоигрок из eu переподключился/)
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

  it('[CON-2182] prefers the region with the most players', () => {
    expect(failoverGuideRegion(withRegions(region('eu'), region('us', { players: 1 })))).toBe('us')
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

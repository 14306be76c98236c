import { describe, expect, it } from '@jest/globals'
import { ClusterStats, MAX_SERVERS } from '#src/backend/console/cluster-stats.ts'
import { SessionAudit } from '#src/backend/console/session-audit.ts'
import { SessionSample } from '#src/backend/console/session-sample.ts'
import type { Session } from '#src/backend/sessions/session.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import type { Metric } from '#src/backend/console/state.ts'
import { StoreMonitor } from '#src/backend/console/store-monitor.ts'
import { HISTORY_SLOTS, SLOT_MS, slotAt, TrafficRecorder } from '#src/backend/console/traffic-recorder.ts'
import { MAX_VALUE_BYTES } from '#src/mesh/wire/limits.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const MINUTE_MS = 60_000

/** Servers on virtual time that exchange their reports as JSON. */
function createCluster() {
  const { runtime, advance } = manualRuntime()
  const responders = new Map<string, (request: object) => unknown>()
  const mesh = {
    members: () =>
      [...responders.keys()].map((name) => ({
        name,
        address: name,
        status: 'alive' as const,
        isSelf: false,
      })),
    queryReports: async (_topic: string, request: object, name = '') => ({
      responses: new Map([[name, JSON.parse(JSON.stringify(responders.get(name)?.(request) ?? null))]]),
      silent: [],
    }),
  }
  const suspects = new Set<string>()
  const servers = () =>
    mesh
      .members()
      .map(({ name, status }) => ({ name, status: suspects.has(name) ? ('suspect' as const) : status }))
  const stored = new Map<string, Session>()
  const sessions = { find: async (id: string) => stored.get(id), wasDeleted: async () => false }
  function addServer(region: string, name = region) {
    const state = {
      isWatched: false,
      isStoreSaturated: false,
      activeSessions: 0,
      connectedPlayers: 0,
      checks: 0,
      check: () => runtime.sleep(3),
    }
    const traffic = new TrafficRecorder(runtime)
    const check = () => (state.checks++, state.check())
    const sample = new SessionSample(runtime)
    const start = (userId = 'ann') => {
      const sessionId = runtime.newId()
      const session = {
        sessionId,
        userId,
        region,
        startedAtMs: 0,
        status: 'active',
        epoch: 0,
        version: 1,
      } as const
      stored.set(sessionId, session)
      sample.record(session)
      return sessionId
    }
    const stats = new ClusterStats({
      sample,
      audit: new SessionAudit({ store: sessions, runtime, log: silentLogger }),
      region,
      mesh,
      servers,
      traffic,
      store: new StoreMonitor({ check }, { kind: 'embedded' }, state, runtime),
      activeSessions: () => state.activeSessions,
      connectedPlayers: () => state.connectedPlayers,
      matchStats: () => ({ matchesInPlay: 1 }),
      reportDiscard: () => {},
      runtime,
    })
    stats.start(() => state.isWatched)
    responders.set(name, (request) => stats.report(request))
    const series = (of: string, metric: Metric) =>
      stats.history().regions.find((one) => one.region === of)?.[metric] ?? []
    return { state, traffic, stats, series, start }
  }
  return { runtime, advance, responders, suspects, stored, addServer }
}

const nonZero = (values: readonly (number | null)[]) => values.filter(Boolean)

describe("a region's players", () => {
  it('[CON-648] are those of its servers that respond', async () => {
    const { addServer, advance, responders } = createCluster()
    const [first, second] = [addServer('eu', 'eu-1'), addServer('eu', 'eu-2')]
    first.state.isWatched = true
    first.state.connectedPlayers = 3
    second.state.connectedPlayers = 4
    await advance(2_000)
    expect(first.stats.playersByRegion([]).get('eu')?.players).toBe(7)

    responders.delete('eu-2')
    await advance(6_000)
    expect(first.stats.playersByRegion([]).get('eu')?.players).toBe(3)
  })

  it('[CON-2183] are remembered after it fails, with only the relocations since its last report', async () => {
    const { addServer, advance, responders } = createCluster()
    const [eu, { stats }] = [addServer('eu'), addServer('us')]
    eu.state.connectedPlayers = 3
    await advance(MINUTE_MS)
    stats.sessionsRelocated('eu', 'us', 50)
    await advance(MINUTE_MS)

    responders.delete('eu')
    stats.sessionsRelocated('eu', 'us', 1)
    await advance(MINUTE_MS)
    stats.sessionsRelocated('eu', 'us', 2)

    // If the region returns, those players have long been elsewhere.
    expect(stats.playersByRegion([]).get('eu')).toBeUndefined()
    expect(stats.playersByRegion(['eu']).get('eu')).toEqual({
      players: 3,
      relocations: [{ to: 'us', sessions: 3 }],
    })
  })
})

describe('the traffic history', () => {
  it('[CON-50] covers every region on every server, even if no console was open', async () => {
    const { addServer, advance } = createCluster()
    const [eu, us] = [addServer('eu'), addServer('us')]
    eu.traffic.sessionCreated()
    await advance(MINUTE_MS)
    us.traffic.sessionCreated()
    us.traffic.sessionCreated()
    await advance(MINUTE_MS)
    const late = addServer('asia')
    await advance(2_000)
    for (const { series } of [eu, us, late])
      expect([nonZero(series('eu', 'starts')), nonZero(series('us', 'starts'))]).toEqual([[1], [2]])
  })

  it('[CON-50] sums the start requests and errors of a region’s servers, but not their latencies or session counts', async () => {
    const { addServer, advance } = createCluster()
    const [first, second] = [addServer('eu', 'eu-1'), addServer('eu', 'eu-2')]
    for (const { traffic, state } of [first, second]) {
      traffic.sessionCreated()
      traffic.requestFinished('/game/start', 503, 0.1)
      state.activeSessions = 7
    }
    await advance(MINUTE_MS)
    expect(nonZero(first.series('eu', 'starts'))).toEqual([2])
    expect(nonZero(first.series('eu', 'errors'))).toEqual([2])
    expect(nonZero(first.series('eu', 'p95Ms'))).toEqual([expect.closeTo(105, -1.1)])
    expect(first.series('eu', 'activeSessions').at(-1)).toBe(7)
  })

  it('[CON-50] reports the 95th percentile, and ignores probes, WebSockets and client errors', async () => {
    const { addServer, advance } = createCluster()
    const { traffic, series } = addServer('eu')
    for (let ms = 0; ms < 100; ms++) traffic.requestFinished('/game/exit', 404, ms < 95 ? ms / 10_000 : 600)
    for (let count = 0; count < 100; count++) {
      traffic.requestFinished('/ready', 503, 5)
      traffic.requestFinished('/game/sessions/{session_id}/live', 101, 60)
    }
    await advance(MINUTE_MS)
    expect(series('eu', 'p95Ms').filter((ms) => ms !== null)).toEqual([expect.closeTo(9.9, 0)])
    expect(nonZero(series('eu', 'errors'))).toEqual([])
  })

  it('[CON-51] has a gap for an outage, and keeps the values from before a restart', async () => {
    const { addServer, advance, responders } = createCluster()
    const [main, eu] = [addServer('main'), addServer('eu')]
    eu.traffic.sessionCreated()
    await advance(MINUTE_MS)
    responders.delete('eu')
    await advance(MINUTE_MS)
    const shape = () =>
      main
        .series('eu', 'starts')
        .map((value) => value ?? '_')
        .join('')
    expect(shape()).toMatch(/^_+10+_{10,}$/)
    addServer('eu')
    await advance(MINUTE_MS)
    expect(shape()).toMatch(/^_+10+_{10,}0+_?$/)
  })

  it('[CON-51] drops samples and dead servers after 15 minutes, and fits a report in one mesh message', async () => {
    const { addServer, advance, responders } = createCluster()
    const [main] = [addServer('main'), addServer('eu')]
    main.state.activeSessions = 10_000_000
    main.traffic.sessionCreated()
    await advance(MINUTE_MS)
    responders.delete('eu')
    await advance(16 * MINUTE_MS)
    expect(main.stats.reports().map(({ name }) => name)).toEqual(['main'])
    expect(main.stats.reports()[0]?.report.samples.length).toBeLessThanOrEqual(HISTORY_SLOTS + 1)
    expect(main.series('main', 'starts')).toHaveLength(HISTORY_SLOTS)
    expect(nonZero(main.series('main', 'starts'))).toEqual([])
    const report = main.stats.report({ afterSlot: 0, isWatched: false })
    expect(JSON.stringify(report).length).toBeLessThan(MAX_VALUE_BYTES / 2)
  })

  it('[CON-51] ignores previous-version peers, invalid reports, repeated samples and samples from the future', async () => {
    const { addServer, advance, responders, runtime } = createCluster()
    const main = addServer('main')
    const slot = slotAt(runtime.wallNowMs())
    responders.set('old', () => undefined)
    responders.set('invalid', () => ({ region: 7, samples: [[slot, 1, 0, null, 0]] }))
    responders.set('eu', () => ({
      region: 'eu',
      samples: [
        [slot, -1],
        [slot + 1e6, 9, 0, null, 0],
        [slot, 5, 0, null, 0],
      ],
    }))
    await advance(MINUTE_MS)
    expect(main.stats.history().regions.map(({ region }) => region)).toEqual(['eu', 'main'])
    expect(nonZero(main.series('eu', 'starts'))).toEqual([5])
    expect(main.stats.report('invalid')).toEqual({})
  })

  it('[CON-51] keeps the reports of a limited number of servers', async () => {
    const { addServer, advance, responders } = createCluster()
    const main = addServer('main')
    for (let index = 0; index < 2 * MAX_SERVERS; index++)
      responders.set(`eu-${index}`, () => ({ region: 'eu', samples: [] }))
    await advance(2 * SLOT_MS)
    expect(main.stats.reports()).toHaveLength(MAX_SERVERS)
  })
})

describe('the store health', () => {
  it('[CON-52] is checked by every server, but only while a console is open', async () => {
    const { addServer, advance, responders } = createCluster()
    const [main, eu] = [addServer('main'), addServer('eu')]
    const latencies = () => main.stats.storeHealth().map(({ region, latencyMs }) => [region, latencyMs])
    await advance(MINUTE_MS)
    expect(main.state.checks + eu.state.checks).toBe(0)
    main.state.isWatched = true
    await advance(3_000)
    expect(latencies()).toEqual([
      ['eu', 3],
      ['main', 3],
    ])
    eu.state.check = () => new Promise(() => {})
    await advance(6_000)
    expect(latencies()).toEqual([
      ['eu', null],
      ['main', 3],
    ])
    responders.delete('eu')
    await advance(5_000)
    expect(latencies()).toEqual([['main', 3]])
  })

  it('[CON-52, CON-62] leaves out an unavailable server at once, and so does the count of matches', async () => {
    const { addServer, advance, suspects } = createCluster()
    const main = addServer('main')
    addServer('eu')
    main.state.isWatched = true
    await advance(3_000)
    expect(main.stats.matchStats().matchesInPlay).toBe(2)

    suspects.add('eu')
    expect(main.stats.storeHealth()).toMatchObject([{ region: 'main' }])
    expect(main.stats.matchStats().matchesInPlay).toBe(1)
    expect(main.stats.audit().servers).toBe(1)
  })

  it('[LOAD-6] includes which servers find the store overloaded', async () => {
    const { addServer, advance } = createCluster()
    const [main, eu] = [addServer('main'), addServer('eu')]
    main.state.isWatched = eu.state.isStoreSaturated = true
    await advance(3_000)
    expect(main.stats.storeHealth()).toMatchObject([
      { region: 'eu', isOverloaded: true },
      { region: 'main', isOverloaded: false },
    ])
  })
})

describe('the count of lost sessions', () => {
  it('[CON-44] covers the sessions of a server that crashed before the console was opened', async () => {
    const { addServer, advance, responders, stored } = createCluster()
    const [main, eu] = [addServer('main'), addServer('eu')]
    main.start()
    eu.start()
    await advance(MINUTE_MS)
    const lostId = eu.start()
    await advance(SLOT_MS + 1_000)
    responders.delete('eu')
    stored.delete(lostId)
    await advance(30 * MINUTE_MS)
    main.state.isWatched = true
    await advance(5_000)
    expect(main.stats.audit()).toEqual({ checked: 3, lost: [lostId], servers: 1 })
  })

  it('[CON-44] sends each session only for a short time, and fits the longest user IDs in a mesh message', async () => {
    const { addServer, advance, runtime } = createCluster()
    const eu = addServer('eu')
    for (let count = 0; count < 1_000; count++) eu.start('界'.repeat(128))
    const report = (afterSlot: number) => eu.stats.report({ afterSlot, isWatched: false })
    expect(report(0).sessions?.length).toBeGreaterThan(30)
    expect(Buffer.byteLength(JSON.stringify(report(0)))).toBeLessThan(MAX_VALUE_BYTES / 2)
    expect(report(slotAt(runtime.wallNowMs())).sessions).toEqual([])
    await advance(16 * MINUTE_MS)
    expect(report(0).sessions).toEqual([])
  })
})

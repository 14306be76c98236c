import { describe, expect, it } from '@jest/globals'
import { queueList, queueListView } from '#src/backend/schemas/queue.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { toParty } from '#src/backend/matchmaking/ticket.ts'
import { createMetrics } from '#src/backend/telemetry/metrics.ts'
import { within } from '#src/base/runtime-port.ts'
import { MAX_VALUE_BYTES } from '#src/mesh/wire/limits.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchmaking, NO_PEERS, testQueues } from '#support/memory-matches.ts'
import { requestContext } from '#support/request-context.ts'
import { ALLOCATOR, createCluster, host, player, READY } from '#support/backend/match-cluster.ts'

function createMonitoredCluster(queue: Partial<Queue> = {}) {
  const [main, regional] = [createMetrics('main'), createMetrics('eu')]
  const cluster = createCluster(queue, { main: main.matches, regional: regional.matches })
  return {
    ...cluster,
    /** Scrapes both servers. The result sums the series that have the name and the label value. */
    scrape: async () => {
      const lines = (await Promise.all([main.text(), regional.text()])).flatMap(({ text }) =>
        text.split('\n'),
      )
      return (name: string, labelValue = 'duel') =>
        lines
          .filter((line) => line.startsWith(`gamemesh_${name}{`) && line.includes(`"${labelValue}"`))
          .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
    },
    overview: async () => queueList.parse(queueListView(await cluster.regional.appDeps.queueOverview())),
  }
}

describe('matchmaking metrics', () => {
  it('[MATCH-80] count each ticket once by outcome, and measure the wait for a match', async () => {
    const { put, cancel, connect, play, advance, scrape } = createMonitoredCluster({ timeoutMs: 20_000 })
    await put('ann', 1)
    await put('ann', 1)
    await advance(3_000)
    const waiting = await scrape()
    expect([waiting('queue_size'), waiting('queue_oldest_wait_seconds')]).toEqual([1, 3])
    await play('bob')
    await put('cat')
    await cancel('cat', 1)
    await cancel('cat', 1)
    connect('dan')
    await put('dan')
    await advance(25_000)
    const sum = await scrape()
    const outcomes = ['created', 'matched', 'canceled', 'timed_out']
    expect(outcomes.map((outcome) => sum('tickets_total', outcome))).toEqual([4, 2, 1, 1])
    expect([sum('ticket_wait_seconds_bucket', '2'), sum('ticket_wait_seconds_bucket', '5')]).toEqual([1, 2])
    expect([sum('queue_size'), sum('queue_oldest_wait_seconds')]).toEqual([0, 0])
  })

  it('[MATCH-80] count a match once, with its failovers and allocator calls', async () => {
    const { play, faults, advance, allocation, scrape } = createMonitoredCluster({ allocator: ALLOCATOR })
    const match = await play('ann', 'bob')
    await match.update(host(allocation(1)), { stateVersion: 0, state: 1 })
    faults.allocate = async (_url, { epoch }, deadline) => {
      if (epoch === 2) throw new Error('no capacity')
      return epoch === 3 ? within(deadline, 'the call', new Promise<never>(() => {})) : READY
    }
    await match.report(undefined, 1)
    await advance(10_000)
    await match.end(host(allocation(4)), null)
    await match.end(host(allocation(4)), null)
    const sum = await scrape()
    expect(['ok', 'error', 'timeout'].map((outcome) => sum('allocator_calls_total', outcome))).toEqual([
      2, 1, 1,
    ])
    expect(['proposed', 'started', 'voided'].map((event) => sum('matches_total', event))).toEqual([1, 1, 0])
    expect([sum('match_failovers_total'), sum('matches_ended_total', 'finished')]).toEqual([1, 1])
    expect(sum('ticket_wait_seconds_count')).toBe(2)
  })

  it('[MATCH-80] use only the names of configured queues as labels', async () => {
    const metrics = createMetrics('main')
    const { receiveOffers } = memoryMatchmaking(manualRuntime().runtime, {
      queues: testQueues({}),
      metrics: metrics.matches,
    })
    const request = { queue: 'invented', skill: 0, pool: '', latenciesMs: {} }
    const offer = { userId: 'ann', version: 1, number: 1, createdAtMs: 0, expiresAtMs: 0, request }
    receiveOffers(JSON.stringify([{ offer, isWithdrawn: false }]))
    const { text } = await metrics.text()
    expect(new Set(text.match(/queue="[^"]*"/g))).toEqual(new Set(['queue="duel"', 'queue="(other)"']))
  })
})

// test/repository/deploy/alerts.promtool.yml checks how the alert responds to each of these patterns.
describe('the signals of a stalled queue', () => {
  type Cluster = ReturnType<typeof createMonitoredCluster>
  const party = toParty(['ann', 'bob', 'cat'])

  /** Returns the counters that grow between the third and sixth minute of a wait. */
  async function growingCounters({ connect, put, advance, scrape }: Cluster, userIds: string[], fields = {}) {
    for (const userId of userIds) {
      connect(userId)
      await put(userId, 1, fields)
    }
    await advance(180_000)
    const before = await scrape()
    await advance(180_000)
    const after = await scrape()
    const counters = {
      sent: ['offer_batches_total', 'sent'],
      received: ['offer_batches_total', 'received'],
      rounds: ['matcher_rounds_total', 'duel'],
      proposed: ['matches_total', 'proposed'],
      started: ['matches_total', 'started'],
    } as const
    return Object.entries(counters).flatMap(([key, [name, label]]) =>
      after(name, label) > before(name, label) ? key : [],
    )
  }
  const create = (queue: Partial<Queue> = {}) => createMonitoredCluster({ timeoutMs: 3_600_000, ...queue })

  it('[MATCH-80] a lone player or an incomplete party causes rounds, but no proposals', async () => {
    const healthy = ['sent', 'received', 'rounds']
    expect(await growingCounters(create(), ['ann'])).toEqual(healthy)
    expect(await growingCounters(create({ teamSize: 3 }), ['ann', 'bob'], { party })).toEqual(healthy)
  })

  it('[MATCH-80] lost offers are counted as sent but not as received', async () => {
    const cluster = create()
    cluster.faults.dropsOffers = true
    expect(await growingCounters(cluster, ['ann', 'bob'])).toEqual(['sent'])
  })

  it('[MATCH-80] a stopped matcher holds tickets but does not complete any rounds', async () => {
    const cluster = create()
    await Promise.all([cluster.main.stop(), cluster.advance(0)])
    expect(await growingCounters(cluster, ['ann', 'bob'])).toEqual(['sent', 'received'])
    expect((await cluster.scrape())('queue_size')).toBe(2)
  })

  it('[MATCH-80] while the allocator hangs, matches are proposed but do not start', async () => {
    const cluster = create({ allocator: ALLOCATOR, allocatorTimeoutMs: 10_000 })
    cluster.faults.allocate = (_url, _request, deadline) =>
      within(deadline, 'the call', new Promise(() => {}))
    expect(await growingCounters(cluster, ['ann', 'bob'])).toEqual(['sent', 'received', 'rounds', 'proposed'])
    const voided = (await cluster.scrape())('matches_total', 'voided')
    expect(voided).toBeGreaterThan(0)
    expect((await cluster.overview()).queues).toMatchObject([{ voided_matches: voided }])
  })
})

describe('the queue overview', () => {
  it('[MATCH-80] merges the statistics of all servers, and drops them after 15 minutes', async () => {
    const { put, connect, play, advance, overview } = createMonitoredCluster({ timeoutMs: 20_000 })
    connect('ann')
    await put('ann')
    await advance(25_000)
    await put('bob')
    await advance(4_000)
    const match = await play('cat')
    await match.end(player('cat'), null)
    await put('dan')
    await advance(1_000)
    const { queues, recent_matches: matches } = await overview()
    expect(queues).toEqual([
      {
        queue: 'duel',
        mode: 'shared_state',
        matcher: { name: 'main', region: 'main' },
        waiting: 1,
        oldest_wait_ms: 1_000,
        matched: 2,
        timed_out: 1,
        voided_matches: 0,
        mean_wait_ms: expect.closeTo(2_100, -2.7),
        max_wait_ms: expect.closeTo(4_100, -2.7),
      },
    ])
    expect(matches).toMatchObject([{ match_id: match.matchId, status: 'ended', players: 2, region: 'eu' }])
    await advance(14 * 60_000)
    expect((await overview()).queues).toMatchObject([{ matched: 2, timed_out: 1 }])
    await advance(2 * 60_000)
    expect((await overview()).queues).toMatchObject([{ matched: 0, timed_out: 0, mean_wait_ms: null }])
  })

  it('[MATCH-80] lists the 20 newest matches, even if older matches ended later', async () => {
    const { play, overview } = createMonitoredCluster()
    const matches = []
    for (let index = 0; index < 45; index++) matches.unshift(await play(`ann${index}`, `bob${index}`))
    for (const match of matches) await match.end({ kind: 'operator' }, null)
    expect((await overview()).recent_matches).toMatchObject(
      matches.slice(0, 20).map(({ matchId }) => ({ match_id: matchId, status: 'ended' })),
    )
  })

  it('[MATCH-80] reports an unknown size, not 0, if the matcher does not respond', async () => {
    const { faults, overview } = createMonitoredCluster()
    faults.dropsReports = true
    expect(await overview()).toMatchObject({
      queues: [{ matcher: { name: 'main' }, waiting: null }],
      unresponsive_servers: [{ name: 'main' }],
    })
  })

  it('[MATCH-80] names the server that has replaced a failed matcher', async () => {
    const { faults, overview } = createMonitoredCluster()
    faults.isMainAlive = false
    faults.dropsReports = true
    expect((await overview()).queues).toMatchObject([{ matcher: { name: 'regional' }, waiting: 0 }])
  })

  it('[MATCH-80] concurrent requests share one mesh query', async () => {
    let queries = 0
    const queryReports = () => (queries++, NO_PEERS.queryReports('queues', {}))
    const { appDeps } = memoryMatchmaking(
      manualRuntime().runtime,
      {},
      { discovery: { ...NO_PEERS, queryReports } },
    )
    await Promise.all([appDeps.queueOverview(), appDeps.queueOverview()])
    await appDeps.queueOverview()
    expect(queries).toBe(2)
  })

  it('[MATCH-80] the report for 100 busy queues fits in a mesh message', async () => {
    const { runtime, advance } = manualRuntime()
    const names = Array.from({ length: 100 }, (_, index) => String(index).padEnd(32, 'x'))
    const server = memoryMatchmaking(runtime, { queues: testQueues(...names.map((name) => ({ name }))) })
    server.start()
    for (const [index, queue] of [...names, ...names, ...names].entries())
      await server.appDeps.tickets.create(
        { userId: `user${index}`, request: { queue, skill: 0, pool: '', latenciesMs: {} } },
        requestContext(runtime),
      )
    await advance(1_000)
    expect(server.queueReport().matches).toHaveLength(20)
    // Production numbers have more digits, so leave room for them.
    expect(JSON.stringify(server.queueReport()).length).toBeLessThan(MAX_VALUE_BYTES * 0.7)
  })
})

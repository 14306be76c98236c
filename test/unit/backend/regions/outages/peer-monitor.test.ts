import { describe, expect, it } from '@jest/globals'
import type { MeshMember } from '#src/backend/regions/discovery/mesh-port.ts'
import type { ServerDescriptor, ServerLease } from '#src/backend/regions/discovery/server-registry.ts'
import { PeerLeases } from '#src/backend/regions/health/peer-leases.ts'
import type { Outage } from '#src/backend/regions/outages/outages.ts'
import { PeerMonitor } from '#src/backend/regions/outages/peer-monitor.ts'
import { monitorPeers, toLease } from '#support/failure-detection.ts'
import { idleLoad } from '#support/idle-load.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { NO_PEERS } from '#support/memory-matches.ts'
import { mainAndEu, Servers } from '#support/shared-store-servers.ts'

const IDLE = {
  discovery: NO_PEERS,
  load: idleLoad(),
  health: { clock: {} },
  outageMonitor: { restartedAtMs: -Infinity },
}

describe('a saturated server', () => {
  /** Returns the surges in the two minutes after the event, in seconds. */
  async function surgesAfter(event: string, isSaturatedAt: (second: number) => boolean): Promise<number[][]> {
    const { runtime, advance } = manualRuntime()
    const atMs = runtime.wallNowMs()
    const load = idleLoad()
    const outageMonitor = { restartedAtMs: event === 'restart' ? atMs : -Infinity }
    const { peerMonitor: peers, readLeases } = monitorPeers({
      ...IDLE,
      load,
      outageMonitor,
      runtime,
    })
    for (let second = 0; second < 120; second += 2) {
      load.sustainedSinceMs = isSaturatedAt(second)
        ? (load.sustainedSinceMs ?? runtime.wallNowMs())
        : undefined
      readLeases(event === 'failure' ? [{ runId: 'crashed', renewedAt: atMs }] : [])
      await advance(2_000)
    }
    return peers.pauses.map(({ startMs, endMs }) => [(startMs - atMs) / 1_000, (endMs - atMs) / 1_000])
  }

  describe.each(['restart', 'failure'])('after a %s', (event) => {
    it('[MATCH-1400] stops the clocks until it has caught up, and a later flood does not', async () => {
      expect(await surgesAfter(event, (second) => second <= 30 || second >= 34)).toEqual([[0, 30]])
      expect(await surgesAfter(event, (second) => second >= 6)).toEqual([])
    })

    it('[MATCH-1400] stops them for at most a minute', async () => {
      expect(await surgesAfter(event, () => true)).toEqual([[0, 60]])
    })
  })

  it('[MATCH-1400] stops no clock without a restart or a failure', async () => {
    expect(await surgesAfter('nothing', () => true)).toEqual([])
  })
})

describe.each([2, 4])('a saturated main server in a cluster of %i', (size) => {
  async function startCluster() {
    const world = new Servers()
    const [main, eu] = [world.start('main'), world.start('eu')]
    for (const name of ['us', 'asia'].slice(0, size - 2)) world.start(name)
    await world.play(10_000)
    main.load.sustainedSinceMs = main.runtime.wallNowMs()
    return { world, main, eu }
  }

  it.each([2_500, 4_500])(
    '[MATCH-1600] stops no clock while a flood blocks its peer for %i ms at a time',
    async (turnMs) => {
      const { world, main, eu } = await startCluster()
      let hasMissedRenewals = false
      while (world.scheduler.nowMs < 70_000) {
        eu.simProcess.pause()
        await world.play(turnMs)
        hasMissedRenewals ||= main.peerMonitor.isGone(eu.discovery.runId)
        eu.simProcess.resume()
        await world.play(1)
      }

      expect(hasMissedRenewals).toBe(true)
      expect(main.peerMonitor.pauses).toEqual([])
    },
  )

  it.each(['kill', 'pause'] as const)(
    "[MATCH-1600] stops the clocks before a failover's own pause ends, after a %s of its peer",
    async (fault) => {
      const { world, main, eu } = await startCluster()
      eu.simProcess[fault]()
      await world.play(12_500)
      expect(main.peerMonitor.isSurging).toBe(true)
    },
  )
})

describe('a slow peer', () => {
  /** The test decides the outcome of each ping. */
  function monitorSlowPeer() {
    const { runtime, advance } = manualRuntime()
    const pings: ((hasResponded: boolean) => void)[] = []
    const send = () => new Promise<boolean>((resolve) => pings.push(resolve))
    const discovery = { ...NO_PEERS, peerName: (runId: string) => runId, isSlow: () => true, send }
    const { peerMonitor: peers, readLeases } = monitorPeers({ ...IDLE, discovery, runtime })
    readLeases([{ runId: 'eu', renewedAt: runtime.wallNowMs() }])
    return { peers, pings, advance }
  }

  it('[LOAD-2332] delays a timer for at most 10 seconds', () => {
    const { peers } = monitorSlowPeer()
    expect([peers.isUnconfirmed('eu', 9_999), peers.isUnconfirmed('eu', 10_000)]).toEqual([true, false])
  })

  it('[LOAD-2332] stops delaying a timer once it has missed a ping', async () => {
    const { peers, pings, advance } = monitorSlowPeer()
    expect(peers.isUnconfirmed('eu', 400)).toBe(true)
    pings[0]?.(false)
    await advance(1)
    expect(peers.isUnconfirmed('eu', 401)).toBe(false)
  })

  it('[LOAD-2330] has not failed if a ping times out after it has responded to a later one', async () => {
    const { peers, pings, advance } = monitorSlowPeer()
    peers.check('eu')
    await advance(1_000)
    peers.check('eu')

    pings[1]?.(true)
    await advance(1)
    pings[0]?.(false)
    await advance(1)
    expect([pings.length, peers.failures('eu')]).toEqual([2, []])
  })
})

describe('on the real mesh', () => {
  /** Sends a message and a ping to `eu` twice a second, while `eu` reads its sockets only once per turn. */
  async function loadWithTurns(
    { world, main, eu }: Awaited<ReturnType<typeof mainAndEu>>,
    turns: number,
    turnMs = 1_500,
  ) {
    const { runId } = eu.discovery
    const name = eu.discovery.members().find(({ isSelf }) => isSelf)?.name ?? ''
    const seen = { timeouts: 0, failures: 0, unreachable: 0 }
    for (let turn = 0; turn < turns; turn++) {
      eu.simProcess.pause()
      for (let elapsedMs = 0; elapsedMs < turnMs; elapsedMs += 500) {
        void main.discovery.send(name, 'matches', '').then((isSent) => (seen.timeouts += Number(!isSent)))
        main.peerMonitor.check(runId)
        await world.play(500)
        seen.failures += main.peerMonitor.failures(runId).length
        seen.unreachable += Number(main.discovery.peerName(runId) === undefined)
      }
      eu.simProcess.resume()
      await world.play(100)
    }
    return seen
  }

  it('[LOAD-2330] a peer that has responded late misses no more messages, and does not count as failed', async () => {
    const cluster = await mainAndEu()
    await loadWithTurns(cluster, 2)
    expect(await loadWithTurns(cluster, 20)).toEqual({ timeouts: 0, failures: 0, unreachable: 0 })
  })

  it('[LOAD-2330] a peer that responds late keeps getting its messages while the mesh suspects it', async () => {
    const cluster = await mainAndEu()
    await loadWithTurns(cluster, 1)
    expect(await loadWithTurns(cluster, 3, 4_000)).toMatchObject({ timeouts: 0, unreachable: 0 })
  })

  it('[LOAD-2331] a peer that has caught up again fails a second after it freezes', async () => {
    const cluster = await mainAndEu()
    const { world, main, eu } = cluster
    await loadWithTurns(cluster, 2)
    await world.play(10_000)

    eu.simProcess.pause()
    main.peerMonitor.check(eu.discovery.runId)
    await world.play(1_010)
    expect(main.peerMonitor.failures(eu.discovery.runId)).toMatchObject([{ endMs: Infinity }])
  })
})

it('[MATCH-427] a server in a crash loop does not let overload stop the clocks for long', async () => {
  const { runtime, advance } = manualRuntime()
  const { peerMonitor: peers, readLeases } = monitorPeers({ ...IDLE, runtime })
  for (let seconds = 0; seconds < 300; seconds += 2) {
    const runId = `run-${Math.floor(seconds / 20)}`
    readLeases([{ runId, renewedAt: runtime.wallNowMs(), isShedding: true }])
    await advance(2_000)
  }
  expect(peers.pauses.map(({ startMs, endMs }) => endMs - startMs)).toEqual([60_000])
})

it('[MATCH-427] a surge ends even if a clock jump is reversed during it', async () => {
  const { runtime, advance, setClock } = manualRuntime()
  const load = { ...idleLoad(), isHighPriorityLate: true }
  const { peerMonitor: peers, readLeases } = monitorPeers({ ...IDLE, load, runtime })
  setClock(3_600_000)
  const lastRenewal = { runId: 'crashed', renewedAt: runtime.wallNowMs() }
  for (let renewal = 0; renewal < 3; renewal += 1) {
    readLeases([lastRenewal])
    await advance(2_000)
  }
  expect(peers.isSurging).toBe(true)

  load.isHighPriorityLate = false
  setClock(-3_600_000)
  readLeases([lastRenewal])

  expect(peers.isSurging).toBe(false)
  expect(peers.pauses).toEqual([])
})

/** Monitors `eu`, which has just renewed its first lease. The test decides what the mesh shows. */
function monitorEu(fields: Partial<ServerDescriptor> = {}, leaseAgeMs = 0) {
  const { runtime, advance, setClock } = manualRuntime()
  const startMs = runtime.wallNowMs()
  const descriptor = { ...toLease({ runId: 'eu', renewedAt: 0 }).descriptor, ...fields }
  const eu = {
    name: 'eu',
    address: 'eu',
    isSelf: false,
    status: 'alive' as MeshMember['status'],
    descriptor,
    isSlow: false,
    responds: true,
    pings: 0,
  }
  const discovery = {
    runId: 'main',
    peerRunIds: ['eu'],
    members: () => [eu],
    peerName: (runId: string) => (runId !== 'main' && eu.status === 'alive' ? runId : undefined),
    isSlow: () => eu.isSlow,
    async send(_name: string, _topic: string, _message: string, timeoutMs = eu.isSlow ? 8_000 : 1_000) {
      eu.pings += 1
      if (eu.responds) return true
      return runtime.sleep(timeoutMs).then(() => false)
    },
  }
  const load = idleLoad()
  const clock: { pause?: Outage } = {}
  const outageMonitor = { restartedAtMs: -Infinity }
  const peerLeases = new PeerLeases(runtime)
  const peers = new PeerMonitor({ discovery, peerLeases, load, health: { clock }, outageMonitor, runtime })

  const firstLease = { ...toLease({ runId: 'eu', renewedAt: startMs - leaseAgeMs }), descriptor }
  let lease = firstLease
  async function read(times: number, renewal?: Partial<ServerLease>) {
    for (let count = 0; count < times; count++) {
      await advance(2_000)
      if (renewal) lease = { ...firstLease, renewedAt: runtime.wallNowMs(), ...renewal }
      peerLeases.record([lease])
      peers.update()
      await advance(0)
    }
  }
  peerLeases.record([lease])
  peers.update()

  const seconds = (intervals: readonly Outage[]) =>
    intervals.map((interval) => [interval.startMs, interval.endMs].map((ms) => (ms - startMs) / 1_000))
  return {
    peers,
    eu,
    discovery,
    load,
    clock,
    runtime,
    advance,
    setClock,
    restart: () => (outageMonitor.restartedAtMs = runtime.wallNowMs()),
    /** Each renewal takes 2 seconds, whether `eu` makes it or misses it. */
    renew: (times: number, renewal: Partial<ServerLease> = {}) => read(times, renewal),
    miss: (times: number) => read(times),
    failures: () => seconds(peers.failures('eu')),
    surges: () => seconds(peers.pauses),
  }
}

describe('a failure of a peer', () => {
  it('lasts from its last renewal until the next one, if it has missed two', async () => {
    const { renew, miss, failures } = monitorEu()
    await miss(1)
    expect(failures()).toEqual([])
    await miss(1)
    expect(failures()).toEqual([[0, Infinity]])
    await renew(1)
    await miss(2)
    expect(failures()).toEqual([
      [0, 6],
      [6, Infinity],
    ])
  })

  it('shows sooner if the peer misses one renewal and a ping', async () => {
    const { eu, miss, advance, failures } = monitorEu()
    eu.responds = false
    await miss(1)
    await advance(1_000)
    expect(failures()).toEqual([[0, Infinity]])
  })

  it('shows at once if the peer is not in the mesh', async () => {
    const { peers, eu, advance, failures } = monitorEu()
    eu.status = 'dead'
    peers.check('eu')
    await advance(0)
    expect([failures(), eu.pings]).toEqual([[[0, Infinity]], 0])
  })

  it('is withdrawn by a renewal, and missed pings count again only after a response', async () => {
    const { peers, eu, renew, advance, failures } = monitorEu()
    eu.responds = false
    peers.check('eu')
    await renew(1)
    await advance(1_000)
    expect(failures()).toEqual([])

    eu.responds = true
    await renew(1)
    eu.responds = false
    await advance(1_000)
    peers.check('eu')
    await advance(1_000)
    expect(failures()).toEqual([[5, Infinity]])
  })

  it.each([
    [4_000, []],
    [4_001, [[-4.001, Infinity]]],
  ])('is assumed for a silent peer whose first lease is too old (%i ms)', (ageMs, expected) => {
    expect(monitorEu({}, ageMs).failures().flat()).toEqual(expected.flat())
  })

  it('can have begun at any time if the run has no lease and is not in the mesh', () => {
    const { peers, eu } = monitorEu()
    expect([peers.failures('unknown'), peers.isCutOff('unknown')]).toEqual([[], false])
    peers.check('unknown')
    eu.status = 'dead'
    expect([peers.failures('unknown'), peers.failures('main')]).toEqual([
      [{ startMs: 0, endMs: Infinity }],
      [],
    ])
    expect([peers.isCutOff('unknown'), peers.isBlocked('unknown'), eu.pings]).toEqual([true, false, 0])
  })
})

describe('a ping', () => {
  it('is shared by all checks of one second', async () => {
    const { peers, eu, advance } = monitorEu()
    const counts: number[] = []
    for (const ms of [0, 999, 1]) {
      await advance(ms)
      peers.check('eu')
      counts.push(eu.pings)
    }
    expect(counts).toEqual([1, 1, 2])
  })

  it('is not sent to a peer that renews its lease and has no queues', async () => {
    const { peers, eu, renew } = monitorEu()
    await renew(10)
    expect([eu.pings, peers.isBlocked('eu')]).toEqual([0, false])
  })

  it('is not sent for the timers of a peer that is gone', async () => {
    const { peers, eu, miss, advance } = monitorEu()
    await miss(2)
    await advance(1_000)
    Object.assign(eu, { pings: 0, isSlow: true })
    peers.check('eu')
    expect([peers.isUnconfirmed('eu', 0), peers.isUnconfirmed('unknown', 0), eu.pings]).toEqual([
      false,
      false,
      0,
    ])
  })

  it('[LOAD-2332] confirms a slow peer only for the time before it was sent', async () => {
    const { peers, eu, advance } = monitorEu()
    expect(peers.isUnconfirmed('eu', 0)).toBe(false)
    eu.isSlow = true
    expect(peers.isUnconfirmed('eu', 0)).toBe(true)
    await advance(500)
    expect([peers.isUnconfirmed('eu', 500), peers.isUnconfirmed('eu', 499)]).toEqual([false, true])
    eu.isSlow = false
    expect(peers.isUnconfirmed('eu', 499)).toBe(false)
  })

  it.each([true, false])(
    '[LOAD-2332] that is in flight delays a timer only if the peer was slow when it was sent: %s',
    async (wasSlow) => {
      const { peers, eu, advance } = monitorEu()
      peers.check('eu')
      await advance(1_000)
      Object.assign(eu, { isSlow: wasSlow, responds: false })
      peers.check('eu')
      eu.isSlow = false
      expect(peers.isUnconfirmed('eu', 0)).toBe(wasSlow)
    },
  )
})

describe('a peer that keeps renewing its lease', () => {
  it('[LOAD-23] is cut off after two renewals outside the mesh, until it returns', async () => {
    const { peers, eu, renew, miss } = monitorEu()
    const isCutOffAfter = async (status: MeshMember['status'], step: () => Promise<void>) => {
      eu.status = status
      await step()
      return peers.isCutOff('eu')
    }
    expect(await isCutOffAfter('dead', () => renew(1))).toBe(false)
    expect(await isCutOffAfter('dead', () => miss(1))).toBe(false)
    expect(await isCutOffAfter('dead', () => renew(1))).toBe(true)
    expect(await isCutOffAfter('alive', () => renew(0))).toBe(false)
    await renew(1)
    expect(await isCutOffAfter('dead', () => renew(1))).toBe(false)
  })

  it('is pinged after every third renewal if it has queues', async () => {
    const { peers, eu, renew } = monitorEu({ queueDigests: {} })
    await renew(12)
    expect([eu.pings, peers.isBlocked('eu')]).toEqual([4, false])
  })

  it.each(['alive', 'dead'] as const)(
    'is blocked after eight renewals without a response while it is %s in the mesh, but not after a failure',
    async (status) => {
      const { peers, eu, renew, miss } = monitorEu({ queueDigests: {} })
      Object.assign(eu, { status, responds: status === 'dead' })
      await renew(7)
      expect(peers.isBlocked('eu')).toBe(false)
      await renew(1)
      expect(peers.isBlocked('eu')).toBe(true)

      await miss(2)
      await renew(1)
      expect(peers.isBlocked('eu')).toBe(false)
    },
  )
})

describe('a surge', () => {
  it('[MATCH-427] starts 7 seconds before a lease shows it, and lasts while the leases do', async () => {
    const { peers, restart, renew, surges } = monitorEu()
    restart()
    await renew(4)
    await renew(2, { isShedding: true })
    expect([surges(), peers.isSurging, peers.needsSurge]).toEqual([[[3, 12]], true, false])
    await renew(1)
    expect([surges(), peers.isSurging]).toEqual([[[3, 12]], false])
  })

  it("[MATCH-427] is not started by a failed peer's last lease", async () => {
    const { renew, miss, surges } = monitorEu()
    await renew(1, { isShedding: true })
    await miss(5)
    expect(surges()).toEqual([])
  })

  it('[MATCH-427] starts without the leases, is extended every 4 seconds, and ends 7 seconds later', async () => {
    const { peers, load, restart, advance, surges } = monitorEu()
    restart()
    const ends: unknown[] = []
    for (const [ms, isLate] of [
      [1_000, false],
      [1_000, true],
      [3_999, true],
      [1, true],
    ] as const) {
      await advance(ms)
      load.isHighPriorityLate = isLate
      peers.checkOwnLoad()
      ends.push(surges()[0]?.[1])
    }
    expect(ends).toEqual([undefined, 2, 2, 6])

    await advance(6_999)
    expect(peers.isSurging).toBe(true)
    await advance(1)
    expect(peers.isSurging).toBe(false)
  })

  it.each([
    [60_000, 1],
    [60_001, 0],
    [-60_001, 0],
  ])('[MATCH-427] %i ms after a restart is recorded %i times', (ms, count) => {
    const { peers, load, restart, setClock } = monitorEu()
    restart()
    setClock(ms)
    load.isHighPriorityLate = true
    peers.checkOwnLoad()
    expect(peers.pauses).toHaveLength(count)
  })

  it('[MATCH-427] of a whole minute allows no other one for 10 minutes', async () => {
    const { peers, load, restart, renew } = monitorEu()
    load.isHighPriorityLate = true
    restart()
    await renew(30 + 298)
    restart()
    await renew(1)
    expect(peers.pauses).toHaveLength(1)
    await renew(1)
    expect(peers.pauses).toHaveLength(2)
  })

  it('[MATCH-1400] for a saturated event loop is needed from 5 to 60 seconds after a restart', async () => {
    const { peers, load, restart, runtime, advance } = monitorEu()
    restart()
    load.sustainedSinceMs = runtime.wallNowMs()
    const needs: boolean[] = []
    for (const ms of [5_000, 1, 54_999, 1]) {
      await advance(ms)
      needs.push(peers.needsSurge)
    }
    expect(needs).toEqual([false, true, true, false])
  })

  it.each([
    ['alive', undefined, []],
    ['suspect', undefined, []],
    ['dead', undefined, [[0, 10]]],
    ['alive', 'store', [[0, 10]]],
  ] as const)(
    '[MATCH-1600] depends on whether the peer that stopped renewing is %s, with the problem %s',
    async (status, problem, expected) => {
      const { eu, load, runtime, miss, surges } = monitorEu(problem && { problem })
      eu.status = status
      load.sustainedSinceMs = runtime.wallNowMs()
      await miss(4)
      expect(surges()).toEqual([])
      await miss(1)
      expect(surges()).toEqual(expected)
    },
  )
})

it("[HEALTH-20] a jump of the cluster's time pauses every match", () => {
  const { peers, clock } = monitorEu()
  clock.pause = { startMs: 1, endMs: 2 }
  expect(peers.pauses).toEqual([{ startMs: 1, endMs: 2, isJump: true }])
})

describe('the summary, which makes the matches check their clocks', () => {
  type Monitor = ReturnType<typeof monitorEu>

  it.each<[string, (monitor: Monitor) => unknown]>([
    ['a peer joins the mesh', ({ discovery }) => discovery.peerRunIds.push('us')],
    ['a peer stops renewing', ({ miss }) => miss(2)],
    ['the time jumps', ({ clock }) => (clock.pause = { startMs: 1, endMs: 2 })],
    [
      'a peer is cut off',
      ({ eu, renew }) => {
        eu.status = 'dead'
        return renew(2)
      },
    ],
    [
      'a peer was briefly silent',
      ({ peers, eu, renew }) => {
        eu.responds = false
        peers.check('eu')
        return renew(1)
      },
    ],
  ])('changes if %s', async (_title, change) => {
    const monitor = monitorEu()
    const { summary } = monitor.peers
    await monitor.renew(1)
    expect(monitor.peers.summary).toBe(summary)
    await change(monitor)
    expect(monitor.peers.summary).not.toBe(summary)
  })

  it('changes when a surge ends', async () => {
    const { peers, load, restart, renew } = monitorEu()
    restart()
    load.isHighPriorityLate = true
    await renew(1)
    const { summary } = peers
    load.isHighPriorityLate = false
    await renew(1)
    expect(peers.summary).not.toBe(summary)
  })
})

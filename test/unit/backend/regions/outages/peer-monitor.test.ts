import { describe, expect, it } from '@jest/globals'
import { monitorPeers } from '#support/failure-detection.ts'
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

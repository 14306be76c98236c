import { describe, expect, it, jest } from '@jest/globals'
import { OutageMonitor } from '#src/backend/regions/outages/outage-monitor.ts'
import { addOutage, inheritOutages, wasUnaffected } from '#src/backend/regions/outages/outages.ts'
import { type Deadline, within } from '#src/base/runtime-port.ts'
import { idleLoad } from '#support/idle-load.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { recordingLogger } from '#support/recording-logger.ts'

const seconds = (start: number, end: number) => ({ startMs: start * 1_000, endMs: end * 1_000 })

const hang = (deadline: Deadline) => within(deadline, 'the probe', new Promise<void>(() => {}))

async function startMonitor(stoppedMs?: number) {
  const { runtime, advance, setClock } = manualRuntime()
  const loop = { totalMs: 0, isLoopSaturated: false, longTurnMs: jest.fn((): number => loop.totalMs) }
  const store = { check: async (_deadline: Deadline) => {} }
  const { log, lines } = recordingLogger()
  const monitor = new OutageMonitor({ store, load: loop, runtime, log })
  if (stoppedMs) monitor.lastRenewal = { renewedAt: runtime.wallNowMs() - stoppedMs, outages: [] }
  monitor.start()
  await advance(0)
  return { monitor, store, loop, lines, runtime, advance, freeze: setClock }
}

describe('the outage monitor', () => {
  it.each([
    [3_000, false],
    [7_000, true],
  ])('[LOAD-1743] reports a lost store within %i ms (saturated: %s)', async (ms, isLoopSaturated) => {
    const { monitor, store, loop, advance } = await startMonitor()
    loop.isLoopSaturated = isLoopSaturated
    store.check = hang
    await advance(2_000)
    expect(monitor.hasLostStore).toBe(false)

    // A flood hides the outage itself.
    if (isLoopSaturated) loop.totalMs += ms
    await advance(ms - 2_000)
    expect(monitor.hasLostStore).toBe(true)
  })

  it('[LOAD-1743] does not report a lost store after one long stall of a saturated server', async () => {
    const { monitor, loop, freeze } = await startMonitor()
    loop.isLoopSaturated = true
    freeze(10_000)
    expect(monitor.hasLostStore).toBe(false)
  })

  it('[MATCH-207] counts a freeze, unless the server spent it working', async () => {
    const { monitor, loop, freeze } = await startMonitor()
    freeze(10_000)
    loop.totalMs += 10_000
    expect(monitor.isInOutage).toBe(false)
    freeze(3_000)
    expect(monitor.isInOutage).toBe(true)
  })

  it.each([
    ['a healthy store', 4_000, false],
    ['a stalled store', Infinity, true],
  ])(
    '[MATCH-207] recognizes %s while each turn of the event loop takes a second',
    async (_name, latencyMs, isOutage) => {
      const { monitor, store, loop, runtime, advance } = await startMonitor()
      const { outages } = monitor
      store.check = (deadline) =>
        latencyMs === Infinity ? hang(deadline) : within(deadline, 'the probe', runtime.sleep(latencyMs))
      for (let turn = 0; turn < 30; turn++) {
        loop.totalMs += 750
        await advance(1_000)
      }
      expect(monitor.outages.at(-1)?.endMs !== outages.at(-1)?.endMs).toBe(isOutage)
    },
  )

  it('[HEALTH-1] reports a link that keeps losing every third probe, but not at once', async () => {
    const { monitor, store, advance } = await startMonitor()
    let probes = 0
    store.check = async (deadline) => (++probes % 3 === 0 ? hang(deadline) : undefined)
    const seen: boolean[] = []
    for (let second = 0; second < 25; second++) {
      await advance(1_000)
      seen.push(monitor.isFlapping)
    }
    expect(seen.indexOf(true)).toBeGreaterThan(10)
  })

  it('[MATCH-200] does not count a store that stays slow', async () => {
    const { monitor, store, runtime, advance } = await startMonitor()
    store.check = () => runtime.sleep(2_500)
    await advance(5_000)
    const { outages } = monitor
    await advance(60_000)
    expect(monitor.outages).toEqual(outages)
  })

  it.each([20_000, 21_000, 22_000])(
    '[MATCH-205] notices a recovery within a second after %d ms of lost probes',
    async (ms) => {
      const { monitor, store, advance } = await startMonitor()
      store.check = hang
      await advance(ms)
      store.check = async () => {}
      await advance(1_000)
      expect(monitor.isInOutage).toBe(false)
    },
  )

  it('[MATCH-203] recognizes a local outage before it has ended, and does not publish it', async () => {
    const { monitor, store, runtime, advance } = await startMonitor()
    monitor.recordPeers([])
    store.check = hang
    await advance(10_000)
    monitor.recordPeers([{ renewedAt: runtime.wallNowMs(), outages: [] }])
    expect(monitor.outages.at(-1)).toMatchObject({ endMs: runtime.wallNowMs(), isLocal: true })
    expect(monitor.published).toEqual([])
  })

  it('[MATCH-202] assumes only the time since the last renewal, even before it has read the leases', async () => {
    const { monitor, runtime } = await startMonitor(8_000)
    expect(monitor.outages).toEqual([{ startMs: runtime.wallNowMs() - 8_000, endMs: runtime.wallNowMs() }])
  })

  it('[MATCH-202] assumes an outage until it has read the registry, and does not publish the assumption', async () => {
    const { monitor, runtime } = await startMonitor()
    expect(monitor.outages).toEqual([{ startMs: 0, endMs: runtime.wallNowMs() }])
    expect(monitor.published).toBeUndefined()

    monitor.recordPeers([{ renewedAt: runtime.wallNowMs(), outages: [seconds(10, 20)] }])
    expect(monitor.published).toEqual([seconds(10, 20)])
  })
})

describe('the probes', () => {
  it('are sent every 500 to 1,000 ms, until the monitor stops', async () => {
    const { monitor, store, runtime, advance } = await startMonitor()
    const timesMs = [runtime.monotonicNowMs()]
    store.check = async () => void timesMs.push(runtime.monotonicNowMs())
    await advance(60_000)
    monitor.stop()
    await advance(10_000)

    const gapsMs = timesMs.slice(1).map((atMs, index) => atMs - (timesMs[index] ?? 0))
    expect([Math.min(...gapsMs), Math.max(...gapsMs)].map((ms) => Math.round(ms / 100))).toEqual([5, 10])
    expect(timesMs.at(-1)).toBeLessThanOrEqual(60_000)
  })

  it.each([
    [0, 3_000],
    [1_000, 7_000],
    [60_000, 30_000],
  ])('[MATCH-207] after %i ms of long turns have %i ms', async (longTurnMs, timeoutMs) => {
    const { store, loop, advance } = await startMonitor()
    loop.totalMs = 500
    await advance(1_000)

    const timeoutsMs: number[] = []
    store.check = async (deadline) => void timeoutsMs.push(deadline.remainingMs())
    loop.totalMs += longTurnMs
    await advance(1_000)
    expect(timeoutsMs[0]).toBeCloseTo(timeoutMs)
  })

  it('show a responding store for 1.2 seconds, and an outage after 3', async () => {
    const { monitor, freeze } = await startMonitor()
    const stateAfter = (ms: number) => {
      freeze(ms)
      return [monitor.isStoreResponding, monitor.isInOutage]
    }
    expect([1_199, 1, 1_799, 1].map(stateAfter)).toEqual([
      [true, false],
      [false, false],
      [false, false],
      [false, true],
    ])
  })

  it('[LOAD-1743] of a saturated server show a lost store once seven in a row have had no response', async () => {
    const { monitor, store, loop, advance } = await startMonitor()
    loop.isLoopSaturated = true
    await advance(10_000)
    const seen: boolean[] = []
    store.check = (deadline) => {
      seen.push(monitor.hasLostStore)
      return hang(deadline)
    }
    await advance(10_000)
    expect(seen.indexOf(true) + 1).toBe(7)
  })

  it.each([
    [5, 0, false],
    [6, 0, true],
    [6, 4_000, true],
    [6, 6_000, false],
  ])(
    '[HEALTH-1] of which %i fail, at least %i ms apart, are flapping: %s',
    async (count, gapMs, isFlapping) => {
      const { monitor, store, lines, runtime, advance } = await startMonitor()
      const timesMs: number[] = []
      store.check = async () => {
        const nowMs = runtime.monotonicNowMs()
        if (timesMs.length === count || nowMs - (timesMs.at(-1) ?? -Infinity) < gapMs) return
        timesMs.push(nowMs)
        throw new Error('lost')
      }
      for (let step = 0; step < 600 && timesMs.length < count; step++) await advance(100)
      await advance(1_800)
      expect(monitor.isFlapping).toBe(isFlapping)
      await advance(200)
      expect(monitor.isFlapping).toBe(false)
      expect(lines.filter((line) => line.includes('failed to probe'))).toHaveLength(count)
    },
  )
})

describe('the record of outages', () => {
  /** Starts a monitor next to a peer, and then lets the store stall for 10 seconds. */
  async function recoverFromOutage() {
    const started = await startMonitor()
    const { monitor, runtime, freeze, advance } = started
    monitor.recordPeers([{ renewedAt: runtime.wallNowMs(), outages: [] }])
    freeze(10_000)
    await advance(1_000)
    return started
  }

  it('[MATCH-200] keeps an outage that has ended, and logs it once', async () => {
    const { monitor, lines, advance } = await recoverFromOutage()
    await advance(5_000)
    expect([monitor.isInOutage, monitor.published?.length]).toEqual([false, 1])
    expect(lines).toEqual([expect.stringMatching(/"outage_ms":1\d{4}\b.*were paused/)])
  })

  it('[MATCH-203] marks an ended outage as local once a lease shows that a peer kept working', async () => {
    const { monitor, runtime } = await recoverFromOutage()
    monitor.recordPeers([{ renewedAt: runtime.wallNowMs(), outages: [] }])
    expect(monitor.outages).toMatchObject([{ isLocal: true }])
  })

  it('drops an outage that lies in the future after the clock was set back', async () => {
    const { monitor, freeze, advance } = await recoverFromOutage()
    freeze(-5_000)
    await advance(1_000)
    expect(monitor.outages).toHaveLength(1)
    freeze(-60_000)
    await advance(1_000)
    expect(monitor.outages).toEqual([])
  })

  it('changes its phase when an outage begins or ends, and every 3 seconds in between', async () => {
    const { monitor, freeze, advance } = await startMonitor()
    let { phase } = monitor
    const hasChanged = () => phase !== (phase = monitor.phase)
    const changes = [2_999, 1, 2_999, 1, 3_000].map((ms) => {
      freeze(ms)
      return hasChanged()
    })
    expect(changes).toEqual([false, true, false, true, true])
    await advance(1_000)
    expect(hasChanged()).toBe(true)
    await advance(10_000)
    expect(hasChanged()).toBe(false)
  })

  it('[MATCH-207] measures the long turns only when they can matter, and anew after each success', async () => {
    const { monitor, loop, freeze, advance } = await startMonitor()
    loop.longTurnMs.mockClear()
    freeze(10_000)
    loop.totalMs += 10_000
    expect([monitor.isInOutage, monitor.isInOutage]).toEqual([false, false])
    expect(loop.longTurnMs).toHaveBeenCalledTimes(1)

    await advance(1_000)
    freeze(3_000)
    expect(monitor.isInOutage).toBe(true)
  })

  it("[MATCH-427] shows a restart, but not the cluster's first start", async () => {
    const [first, restarted] = [await startMonitor(), await startMonitor()]
    const nowMs = restarted.runtime.wallNowMs()
    first.monitor.recordPeers([])
    restarted.monitor.recordPeers([], { renewedAt: nowMs - 60_000, outages: [] })
    expect([first.monitor.restartedAtMs, restarted.monitor.restartedAtMs]).toEqual([-Infinity, nowMs])
  })

  it('[MATCH-202] starts over with the first read of the leases, which shows that the store works', async () => {
    const { monitor, runtime, freeze } = await startMonitor()
    freeze(10_000)
    monitor.recordPeers([{ renewedAt: runtime.wallNowMs(), outages: [] }])
    expect(monitor.outages).toEqual([])
  })

  it('begins when the monitor starts, even if no probe ever succeeds', async () => {
    const { runtime, advance } = manualRuntime()
    const store = { check: hang }
    const monitor = new OutageMonitor({ store, load: idleLoad(), runtime, log: recordingLogger().log })
    monitor.recordPeers([])
    expect([monitor.outages, monitor.isStoreResponding]).toEqual([[], false])

    monitor.start()
    await advance(3_000)
    expect(monitor.isInOutage).toBe(true)
  })
})

describe('a new server', () => {
  const stale = { renewedAt: 90_000, outages: [seconds(10, 20)] }
  const live = { renewedAt: 99_000, outages: [seconds(30, 40)] }
  const ahead = { renewedAt: 900_000, outages: [seconds(50, 850)] }

  it.each([
    ['on an empty store', [], undefined, [seconds(0, 100)]],
    ['whose peers have died', [stale], stale, [seconds(10, 20), seconds(90, 100)]],
    ['after all leases have expired', [], stale, [seconds(10, 20), seconds(90, 100)]],
    ['that was restarted within a second', [], live, [seconds(30, 40), seconds(99, 100)]],
    ['with a live peer', [stale, live], live, [seconds(30, 40)]],
    ['with a peer whose clock has jumped', [ahead], ahead, []],
    ['after a server whose clock had jumped', [], ahead, [{ ...seconds(0, 100), isJump: true }]],
  ])('[MATCH-202] %s knows when no server was working', (_name, peers, lastRenewal, outages) => {
    expect(inheritOutages(peers, lastRenewal, 100_000)).toEqual(outages)
  })
})

describe('an outage', () => {
  it('[MATCH-201] absorbs the next one while the store flaps', () => {
    expect([seconds(10, 14), seconds(16, 20), seconds(30, 34)].reduce(addOutage, [])).toEqual([
      seconds(10, 20),
      seconds(30, 34),
    ])
  })

  it('[MATCH-203] is local only if a peer was working at its end, and had no outage during it', () => {
    const outage = seconds(100, 200)
    expect(wasUnaffected({ renewedAt: 199_000, outages: [seconds(10, 20)] }, outage)).toBe(true)
    expect(wasUnaffected({ renewedAt: 199_000, outages: [seconds(150, 160)] }, outage)).toBe(false)
    expect(wasUnaffected({ renewedAt: 150_000, outages: [] }, outage)).toBe(false)
    expect(wasUnaffected({ renewedAt: 102_000, outages: [] }, seconds(100, 104))).toBe(false)
  })
})

import { describe, expect, it } from '@jest/globals'
import { OutageMonitor } from '#src/backend/regions/outages/outage-monitor.ts'
import { addOutage, inheritOutages, wasUnaffected } from '#src/backend/regions/outages/outages.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { type Deadline, within } from '#src/base/runtime-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const seconds = (start: number, end: number) => ({ startMs: start * 1_000, endMs: end * 1_000 })

const hang = (deadline: Deadline) => within(deadline, 'the probe', new Promise<void>(() => {}))

async function startMonitor(stoppedMs?: number) {
  const { runtime, advance, setClock } = manualRuntime()
  const loop = { longTurnMs: 0, isLoopSaturated: false }
  const store = { check: async (_deadline: Deadline) => {} }
  const monitor = new OutageMonitor({
    store,
    load: {
      longTurnMs: () => loop.longTurnMs,
      get isLoopSaturated() {
        return loop.isLoopSaturated
      },
    },
    runtime,
    log: silentLogger,
  })
  if (stoppedMs) monitor.lastRenewal = { renewedAt: runtime.wallNowMs() - stoppedMs, outages: [] }
  monitor.start()
  await advance(0)
  return { monitor, store, loop, runtime, advance, freeze: setClock }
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
    if (isLoopSaturated) loop.longTurnMs += ms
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
    loop.longTurnMs += 10_000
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
        loop.longTurnMs += 750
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

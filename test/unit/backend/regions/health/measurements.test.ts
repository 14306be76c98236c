import { describe, expect, it } from '@jest/globals'
import { Measurements } from '#src/backend/regions/health/measurements.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const WORKING = { isInOutage: false, isFlapping: false }
const OUTAGE = { ...WORKING, isInOutage: true }

function startMeasuring() {
  const { runtime, advance } = manualRuntime()
  let workMs = 0
  const load = { sustainedAtMs: -Infinity, idleMs: () => runtime.monotonicNowMs() - workMs }
  const measured = new Measurements(runtime, load)
  return {
    measured,
    advance,
    saturate: () => (load.sustainedAtMs = runtime.monotonicNowMs()),
    /** Makes a registry call, during which the event loop is first idle and then works. */
    call: (idleMs = 0, workingMs = 0) =>
      measured.timeCall(async () => {
        await advance(idleMs + workingMs)
        workMs += workingMs
      }),
    fail: () => expect(measured.timeCall(() => Promise.reject(new Error('down')))).rejects.toThrow('down'),
    tickAfter: async (ms: number, probes = WORKING) => {
      await advance(ms)
      measured.tick(probes)
      return measured.takeFailures()
    },
  }
}

describe('a registry call', () => {
  it('[HEALTH-1] that fails counts once', async () => {
    const { measured, fail } = startMeasuring()
    await fail()
    expect([measured.takeFailures(), measured.takeFailures()]).toEqual([['store'], []])
  })

  it.each([
    [1_000, 0, []],
    [1_001, 0, ['slow']],
    [1_000, 5_000, []],
  ])('[HEALTH-1] with %i ms of waiting and %i ms of work counts as %j', async (idleMs, workMs, failures) => {
    const { measured, call } = startMeasuring()
    expect([await call(idleMs, workMs), measured.takeFailures()]).toEqual([failures.length === 0, failures])
  })
})

describe('a tick', () => {
  it.each(['isInOutage', 'isFlapping'])("[HEALTH-1] counts the probes' %s as a failure", async (state) => {
    const { tickAfter } = startMeasuring()
    expect(await tickAfter(1_000)).toEqual([])
    expect(await tickAfter(1_000, { ...WORKING, [state]: true })).toEqual(['store'])
  })

  it('[HEALTH-1] that is over a second late shows a freeze, unless it is the first', async () => {
    const { tickAfter } = startMeasuring()
    expect([await tickAfter(5_000), await tickAfter(2_000), await tickAfter(2_001)]).toEqual([
      [],
      [],
      ['slow'],
    ])
  })

  it('does not count the outage that a freeze causes for the next 6 seconds', async () => {
    const { tickAfter } = startMeasuring()
    await tickAfter(0)
    expect(await tickAfter(60_000, OUTAGE)).toEqual(['slow'])
    for (const ms of [2_000, 2_000, 1_999]) expect(await tickAfter(ms, OUTAGE)).toEqual([])
    expect(await tickAfter(1, OUTAGE)).toEqual(['store'])
  })
})

describe('sustained saturation', () => {
  it('[HEALTH-2] excuses the failures of the next 6 seconds', async () => {
    const { measured, saturate, fail, advance } = startMeasuring()
    saturate()
    await advance(5_999)
    await fail()
    expect(measured.takeFailures()).toEqual([])
    await advance(1)
    await fail()
    expect(measured.takeFailures()).toEqual(['store'])
  })

  it('[HEALTH-1] excuses an outage for five ticks in a row', async () => {
    const { saturate, tickAfter } = startMeasuring()
    const counts: number[] = []
    for (const probes of [OUTAGE, WORKING, ...Array.from({ length: 6 }, () => OUTAGE)]) {
      saturate()
      counts.push((await tickAfter(1_000, probes)).length)
    }
    expect(counts).toEqual([0, 0, 0, 0, 0, 0, 0, 1])
  })
})

describe('a server has run without trouble', () => {
  type Server = ReturnType<typeof startMeasuring>

  async function startWithoutTrouble(): Promise<Server> {
    const server = startMeasuring()
    await server.advance(10_000)
    await server.call(500)
    expect(server.measured.hasRunWithoutTrouble).toBe(true)
    return server
  }

  it.each<[string, (server: Server) => Promise<unknown>]>([
    ['a failed call', ({ fail }) => fail()],
    ['a call of over half a second, even if the server was working', ({ call }) => call(0, 501)],
    ['a failure that its load excuses', ({ saturate, tickAfter }) => (saturate(), tickAfter(0, OUTAGE))],
  ])('[HEALTH-2] only 10 seconds after %s', async (_title, cause) => {
    const server = await startWithoutTrouble()
    await cause(server)
    await server.call()
    await server.advance(9_999)
    expect(server.measured.hasRunWithoutTrouble).toBe(false)
    await server.advance(1)
    expect(server.measured.hasRunWithoutTrouble).toBe(true)
  })

  it('[HEALTH-2] only 10 seconds after its start', async () => {
    const { measured, call, advance } = startMeasuring()
    await call()
    await advance(9_999)
    expect(measured.hasRunWithoutTrouble).toBe(false)
  })

  it('[HEALTH-2] only if its last call has succeeded', async () => {
    const [newServer, oldServer] = [startMeasuring(), await startWithoutTrouble()]
    await oldServer.fail()
    for (const { measured, advance } of [newServer, oldServer]) {
      await advance(60_000)
      expect(measured.hasRunWithoutTrouble).toBe(false)
    }
  })

  it('[HEALTH-2] only until a call has been in flight for half a second', async () => {
    const { measured, advance } = await startWithoutTrouble()
    void measured.timeCall(() => new Promise(() => {}))
    await advance(500)
    expect(measured.hasRunWithoutTrouble).toBe(true)
    await advance(1)
    expect(measured.hasRunWithoutTrouble).toBe(false)
  })
})

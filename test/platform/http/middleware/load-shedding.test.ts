import { describe, expect, it } from '@jest/globals'
import type { Response } from 'express'
import { serveInMemory, type SimRequest } from '../../../simulation/world/sim-http.ts'
import type { RequestLocals } from '../../../../src/platform/http/locals.ts'
import {
  LoadShedder,
  MAX_QUEUE_LENGTH,
  MIN_IN_FLIGHT_LIMIT,
} from '../../../../src/platform/http/middleware/load-shedding.ts'
import { testApp, testDeps, TIMEOUT_MS } from '../test-app.ts'

const OVERLOADED = {
  status: 503,
  headers: { 'retry-after': '1' },
  body: expect.stringContaining('"code":"overloaded"'),
}

/** A server on which each turn of the event loop takes `turnMs`. Its store responds when the test calls `finishAll`. */
function createServer(turnMs = 1) {
  const deps = testDeps()
  const runtime = { ...deps.runtime, sleep: () => deps.runtime.sleep(turnMs) }
  const shedder = new LoadShedder({ ...deps, runtime })
  const started: { id: unknown; remainingMs: number }[] = []
  const inFlight: Response[] = []
  const { app } = testApp((routes) => {
    routes.get('/health', (_req, res) => void res.json({}))
    routes.use((req, res, next) => {
      res.locals.isForwarded = req.path === '/forwarded'
      next()
    })
    routes.get('/:id', shedder.middleware, (req, res) => {
      started.push({ id: req.params['id'], remainingMs: res.locals.context.deadline.remainingMs() })
      inFlight.push(res)
    })
  }, deps)
  const server = serveInMemory(app)
  const get = (target: string, extra?: Partial<SimRequest>) =>
    server.handle({ method: 'GET', target, headers: {}, ...extra })
  let sent = 0
  const send = (count: number) => Array.from({ length: count }, () => get(`/${sent++}`))
  const finishAll = (status = 200) => {
    for (const res of inFlight.splice(0)) res.status(status).end()
  }
  return { ...deps, shedder, get, send, started, finishAll }
}

describe('the queue', () => {
  it('[HTTP-44] starts 16 requests per event loop turn, in arrival order', async () => {
    const { advance, send, started } = createServer()
    void send(40)
    await advance(1)
    expect(started).toHaveLength(16)
    await advance(1)
    void send(1)
    await advance(0)
    expect(started).toHaveLength(32)
    await advance(1)
    expect(started.map(({ id }) => id)).toEqual([...Array(41).keys()].map(String))
  })

  it('[HTTP-44] does not delay later requests once it is empty', async () => {
    const { advance, send, started } = createServer()
    void send(32)
    await advance(2)
    void send(16)
    await advance(1)
    expect(started).toHaveLength(48)
  })

  it('[HTTP-44] starts 1% of a long queue per turn, but skips a turn that accepted a connection', async () => {
    const { shedder, advance, send, started } = createServer()
    void send(3_000)
    shedder.connectionAccepted()
    await advance(1)
    expect(started).toHaveLength(0)
    await advance(1)
    expect(started).toHaveLength(30)
  })

  it('[HTTP-44] shrinks even if every turn accepts a connection', async () => {
    const { shedder, advance, send, started } = createServer()
    void send(2_000)
    const counts = []
    for (let turn = 0; turn < 30; turn++) {
      shedder.connectionAccepted()
      await advance(1)
      counts.push(started.length)
    }
    expect(counts).toEqual([...Array(14).fill(0), ...Array(15).fill(16), 32])
  })

  it('[HTTP-44] does not delay a health probe or a forwarded request', async () => {
    const { advance, get, send, started } = createServer()
    void send(100)
    expect(await get('/health')).toMatchObject({ status: 200 })
    void get('/forwarded')
    await advance(2)
    expect(started.map(({ id }) => id)).toContain('forwarded')
  })

  it('[HTTP-44] counts queue time toward the deadline, and rejects a request after half of the deadline', async () => {
    const { advance, send, started } = createServer(2_000)
    const responses = send(17)
    await advance(4_000)
    expect(started).toHaveLength(16)
    expect(started.at(-1)?.remainingMs).toBe(TIMEOUT_MS - 2_000)
    expect(await responses.at(-1)).toMatchObject(OVERLOADED)
  })

  it.each(['/1', '/forwarded'])(
    '[HTTP-44] does not start %s if its client has disconnected',
    async (path) => {
      const { advance, get, started, logLines } = createServer(100)
      let disconnect: (() => void) | undefined
      void get(path, { onDisconnect: (callback) => (disconnect = callback) })
      await advance(50)
      disconnect?.()
      await advance(500)
      expect(started).toEqual([])
      expect(logLines()).toMatchObject([{ status: 499, ms: 50 }])
    },
  )

  it('[HTTP-44] rejects a request immediately when the queue is full', async () => {
    const { send } = createServer()
    expect(await send(MAX_QUEUE_LENGTH + 1).at(-1)).toMatchObject(OVERLOADED)
  })
})

describe('the in-flight limit', () => {
  async function createFullServer() {
    const server = createServer()
    void server.send(MIN_IN_FLIGHT_LIMIT)
    await server.advance(100)
    expect(server.started).toHaveLength(MIN_IN_FLIGHT_LIMIT)
    return server
  }

  it('[HTTP-44] rejects further requests immediately, logs one warning, and does not affect other routes', async () => {
    const { send, get, logLines } = await createFullServer()
    expect(await Promise.all(send(3))).toMatchObject([OVERLOADED, OVERLOADED, OVERLOADED])
    expect(logLines().filter(({ level }) => level !== 'debug')).toMatchObject([{ level: 'warn' }])
    expect(await get('/health')).toMatchObject({ status: 200 })
  })

  it('[HTTP-44] also applies to forwarded requests', async () => {
    const { get, advance } = await createFullServer()
    const response = get('/forwarded')
    await advance(2)
    expect(await response).toMatchObject(OVERLOADED)
  })

  it.each([
    [200, (MIN_IN_FLIGHT_LIMIT * TIMEOUT_MS) / 4 / 1_000],
    [503, MIN_IN_FLIGHT_LIMIT],
  ])(
    '[HTTP-44] after 1,000 responses with status %d in one second, allows %d requests in flight',
    async (status, limit) => {
      const { send, advance, started, finishAll } = await createFullServer()
      finishAll(status)
      await advance(900)
      started.length = 0
      void send(1_500)
      await advance(200)
      expect(started).toHaveLength(limit)
    },
  )

  it('[HTTP-44] keeps an overloaded store near its best throughput, with no late responses', () => {
    expect(simulateOverload(false).onTime).toBeLessThan(300)
    const { onTime, late } = simulateOverload(true)
    expect(onTime).toBeGreaterThan(0.8 * 1_000 * STARTS_PER_MS)
    expect(late).toBe(0)
  })
})

const STARTS_PER_MS = 1.3
/** A rejection takes about 35 µs of CPU time, and a start on Cassandra about 1.5 ms. */
const STARTS_PER_REJECTION = 1 / 40

/**
 * Models 10,000 clients that call a store with a fixed throughput, minus the cost of rejections. Clients honor `Retry-After`, and
 * retry after a timeout while the store still works on the old request. Returns the responses per second after a warm-up.
 */
function simulateOverload(shedsLoad: boolean): { onTime: number; late: number } {
  let nowMs = 0
  let capacity = 0
  const deps = testDeps()
  const shedder = new LoadShedder({ ...deps, runtime: { ...deps.runtime, monotonicNowMs: () => nowMs } })
  const timers: Array<Array<() => void>> = []
  const after = (ms: number, callback: () => void) => void (timers[nowMs + ms] ??= []).push(callback)
  const storeQueue: Array<() => void> = []
  const responses = { onTime: 0, late: 0 }

  function send(): void {
    let release: ((succeeded: boolean) => void) | undefined
    try {
      if (shedsLoad) release = shedder.acquire({} as RequestLocals)
    } catch {
      capacity -= STARTS_PER_REJECTION
      return after(1_000, send)
    }
    let isWaiting = true
    const sendNext = () => {
      if (isWaiting) after(1, send)
      isWaiting = false
    }
    after(TIMEOUT_MS, sendNext)
    storeQueue.push(() => {
      release?.(isWaiting)
      if (nowMs >= 10_000) responses[isWaiting ? 'onTime' : 'late'] += 1
      sendNext()
    })
  }

  for (let client = 0; client < 10_000; client++) after(client % 1_000, send)
  for (let done = 0; nowMs < 40_000; nowMs++) {
    capacity = Math.min(capacity + STARTS_PER_MS, 10 * STARTS_PER_MS)
    for (const callback of timers[nowMs] ?? []) callback()
    for (; capacity >= 1 && done < storeQueue.length; capacity--) storeQueue[done++]?.()
  }
  return { onTime: responses.onTime / 30, late: responses.late / 30 }
}

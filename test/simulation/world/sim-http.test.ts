import { createHook } from 'node:async_hooks'
import { describe, expect, it } from '@jest/globals'
import type { RequestHandler } from 'express'
import { silentLogger } from '#src/base/logger-port.ts'
import { seededStream } from '#src/base/rng.ts'
import { GOOD_LINKS, Links } from '#src/lab/simulator/world/links.ts'
import { RealTimeGuard } from '#support/simulation/world/real-time-guard.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimClock } from '#support/simulation/world/sim-clock.ts'
import { acceptSimSocket, serveInMemory } from '#support/simulation/world/sim-http.ts'
import { SimNetwork } from '#support/simulation/world/sim-network.ts'
import { SimProcess, simRuntime } from '#support/simulation/world/sim-process.ts'
import { Tally, Trace } from '#src/lab/simulator/world/trace.ts'
import { createExpressApp, createRouter, notFound } from '#src/platform/http/express.ts'
import { jsonBody } from '#src/platform/http/middleware/body.ts'
import { errorHandler } from '#src/platform/http/middleware/error-handler.ts'
import { LoadShedder } from '#src/backend/admission/load-shedder.ts'
import { requestContext } from '#src/platform/http/middleware/request-context.ts'

const ORIGIN = 'http://server:8080'
const JSON_HEADERS = { 'content-type': 'application/json' }
const WORK_MS = 1_000
const QUEUE_MS = 500
const TIMEOUT_MS = 60_000

const acceptSocket = () => ({ message() {}, pong() {}, closed() {} })

/** An app with the production middleware in a simulated process. `steps` records how far `POST /work` gets. */
function simulatedServer() {
  const scheduler = new Scheduler()
  const server = new SimProcess('server', scheduler)
  const runtime = simRuntime({ scheduler, seed: 1, simProcess: server, clock: new SimClock(scheduler) })
  const deps = { runtime, log: silentLogger, requestTimeoutMs: TIMEOUT_MS }
  const shedder = new LoadShedder({ ...deps, runtime: { ...runtime, sleep: () => runtime.sleep(QUEUE_MS) } })
  const steps: string[] = []
  const queue: RequestHandler = (req, res, next) => {
    steps.push('queued')
    return shedder.middleware(req, res, next)
  }
  const router = createRouter()
    .post('/work', jsonBody({ maxBytes: 100 }), queue, async (req, res) => {
      const { signal } = res.locals.context.deadline
      signal.addEventListener('abort', () => steps.push('aborted'))
      steps.push('started')
      await runtime.sleep(WORK_MS, signal)
      signal.throwIfAborted()
      steps.push('finished')
      res.status(201).json({ body: req.body, query: req.query })
    })
    .get('/socket', (req, res) => acceptSimSocket(req, res, acceptSocket))
  // When the last layer of a router calls `next`, Express continues with setImmediate.
  const passThrough = createRouter().use((_req, _res, next) => next())
  const app = createExpressApp().use(
    requestContext(deps),
    passThrough,
    router,
    notFound('no'),
    errorHandler(runtime),
  )
  const http = serveInMemory(app)

  const network = new SimNetwork({
    scheduler,
    links: new Links(seededStream(1, 'links'), GOOD_LINKS),
    random: seededStream(1, 'network'),
    trace: new Trace(() => scheduler.nowMs),
    injectedFaults: new Tally(),
  })
  network.listen(ORIGIN, server, http)
  const client = new SimProcess('client', scheduler)
  const controller = new AbortController()
  const results: unknown[] = []
  const post = (path: string, body = '{}') => {
    const request = { method: 'POST', url: ORIGIN + path, headers: JSON_HEADERS, body } as const
    network
      .client(client)
      .send({ ...request, signal: controller.signal, maxResponseBytes: 1_000 })
      .then((response) => results.push(response))
      .catch((error: unknown) => results.push(error))
  }

  /** Runs `start` and then advances virtual time, under the same guard as the fleet. */
  async function run(untilMs: number, start = () => {}) {
    const guard = new RealTimeGuard()
    guard.watch()
    try {
      start()
      await scheduler.runUntil(untilMs)
    } finally {
      expect(guard.end()).toEqual([])
    }
  }
  return { server, client, controller, network, http, steps, results, post, run }
}

describe('an Express app in the simulation', () => {
  it('[SIM-14] receives the query and body, and returns the status, headers and body', async () => {
    const { post, run, results, steps } = simulatedServer()
    await run(2 * TIMEOUT_MS, () => post('/work?a=1', '{"name":"Jürgen"}'))
    expect(results).toMatchObject([
      {
        status: 201,
        headers: { 'content-type': 'application/json; charset=utf-8' },
        body: '{"body":{"name":"Jürgen"},"query":{"a":"1"}}',
      },
    ])
    expect(steps).toEqual(['queued', 'started', 'finished'])
  })

  it('[SIM-14] accepts WebSockets', async () => {
    const { http, run } = simulatedServer()
    const events: unknown[] = []
    const get = (target: string) =>
      void http
        .handle({ method: 'GET', target, headers: {} })
        .then(({ status, accept }) => events.push(accept ? [status, accept] : status))
    await run(WORK_MS, () => get('/socket'))
    expect(events).toEqual([[101, acceptSocket]])
  })

  it.each([
    ['/work', '{}', 201],
    ['/work', '{', 400],
    ['/work', ' '.repeat(101), 413],
    ['/missing', '{}', 404],
  ])('[SIM-14] runs without real timers or ticks (case %#)', async (path, body, status) => {
    const { post, run, results } = simulatedServer()
    const stacks: string[] = []
    const hook = createHook({
      init(_id, type) {
        const { stack = '' } = new Error(type)
        const isFromApp = /node_modules.(express|router|body-parser|raw-body|on-finished).|sim-http\.ts/.test(
          stack,
        )
        if (['TickObject', 'Immediate', 'Timeout'].includes(type) && isFromApp) stacks.push(stack)
      },
    })
    hook.enable()
    await run(TIMEOUT_MS, () => post(path, body)).finally(() => hook.disable())
    expect(results).toMatchObject([{ status }])
    expect(stacks).toEqual([])
  })

  const STAGES = [
    ['in the queue', QUEUE_MS / 2, ['queued']],
    ['in its handler', QUEUE_MS + WORK_MS / 2, ['queued', 'started']],
  ] as const

  it.each(STAGES)(
    '[SIM-14] never resumes a request %s after the process is killed',
    async (_stage, atMs, before) => {
      const { post, run, server, steps, results } = simulatedServer()
      await run(atMs, () => post('/work'))
      await run(2 * TIMEOUT_MS, () => server.kill())
      expect(steps).toEqual(before)
      expect(results).toMatchObject([{ stateChanged: 'unknown' }])
    },
  )

  it.each(STAGES)(
    '[SIM-14] resumes a request %s only after the process is unfrozen',
    async (_stage, atMs, before) => {
      const { post, run, server, steps, results } = simulatedServer()
      await run(atMs, () => post('/work'))
      await run(TIMEOUT_MS / 4, () => server.pause())
      expect([steps, results]).toEqual([before, []])
      await run(TIMEOUT_MS, () => server.resume())
      expect(results).toMatchObject([{ status: 201 }])
    },
  )

  it('[SIM-14] drops a queued request whose client has disconnected', async () => {
    const { post, run, controller, steps, network } = simulatedServer()
    await run(QUEUE_MS / 4, () => post('/work'))
    await run(TIMEOUT_MS / 2, () => controller.abort())
    expect(steps).toEqual(['queued'])
    expect(network.inProgress.size).toBe(0)
  })

  it.each(['disconnects', 'is killed'])('[SIM-14] cancels the deadline when the client %s', async (how) => {
    const { post, run, controller, client, steps, network } = simulatedServer()
    await run(QUEUE_MS + WORK_MS / 2, () => post('/work'))
    await run(TIMEOUT_MS / 2, () => (how === 'disconnects' ? controller.abort() : client.kill()))
    expect(steps).toEqual(['queued', 'started', 'aborted'])
    expect(network.inProgress.size).toBe(0)
  })

  it('[SIM-14] notices a disconnect only after the process is unfrozen', async () => {
    const { post, run, controller, server, steps } = simulatedServer()
    await run(QUEUE_MS + WORK_MS / 4, () => post('/work'))
    await run(TIMEOUT_MS / 4, () => {
      server.pause()
      controller.abort()
    })
    expect(steps).toEqual(['queued', 'started'])
    await run(TIMEOUT_MS / 2, () => server.resume())
    expect(steps).toEqual(['queued', 'started', 'aborted'])
  })
})

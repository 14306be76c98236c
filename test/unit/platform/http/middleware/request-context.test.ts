import { afterEach, describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { type Deadline, within } from '#src/base/runtime-port.ts'
import { Wire } from '#support/e2e/http-wire.ts'
import { eventually } from '#support/eventually.ts'
import { closeServers, serve, testApp, testDeps, TIMEOUT_MS } from '../test-app.ts'

afterEach(closeServers)

function createServer() {
  const deps = testDeps()
  const started = Promise.withResolvers<Deadline>()
  const server = testApp((app) => {
    app.get('/context', (_req, res) => {
      const { requestId, trace, log, deadline } = res.locals.context
      log.child({ part: 'handler' }).info('working')
      started.resolve(deadline)
      res.json({ requestId, trace })
    })
    app.get('/hang', async (_req, res) => {
      const { deadline } = res.locals.context
      started.resolve(deadline)
      await within(deadline, 'the store', new Promise(() => {}))
    })
    app.get('/slow-upload', async (_req, res) => {
      await deps.advance(1_000)
      res.json(res.locals.context.deadline.remainingMs())
    })
  }, deps)
  const get = (headers: Record<string, string>) =>
    request(server.app).get('/context').set(headers).expect(200)
  return { ...server, get, started: started.promise }
}

describe('the request ID', () => {
  it('[HTTP-15] is echoed, logged and propagated if it is well formed', async () => {
    const { get, logLines } = createServer()
    const { body } = await get({ 'x-request-id': 'client.id-1' }).expect('x-request-id', 'client.id-1')
    expect(body.requestId).toBe('client.id-1')
    expect(logLines()).toMatchObject([
      { message: 'working', part: 'handler', request_id: 'client.id-1' },
      { message: 'request', request_id: 'client.id-1' },
    ])
  })

  it.each(['', 'a b', 'a\tb', 'x'.repeat(129), 'ü', 'a, b', '<script>'])(
    '[HTTP-15] is replaced if it is malformed: %j',
    async (id) => {
      await createServer()
        .get({ 'x-request-id': id })
        .expect('x-request-id', /^[0-9a-f-]{36}$/)
    },
  )

  it('[HTTP-15] is part of every problem document', async () => {
    const { body } = await request(createServer().app).get('/nothing').set('x-request-id', 'r1')
    expect(body.request_id).toBe('r1')
  })
})

describe('the trace context', () => {
  const traceparent = '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01'
  const trace = async (headers: Record<string, string>) => (await createServer().get(headers)).body.trace

  it('[HTTP-15] is propagated if it is well formed', async () => {
    const headers = { traceparent, tracestate: 'vendor=1' }
    expect(await trace(headers)).toEqual(headers)
  })

  it.each([
    { traceparent: traceparent.replace('00-', 'ff-') },
    { traceparent: traceparent.toUpperCase() },
    { traceparent: `00-${'0'.repeat(32)}-00f067aa0ba902b7-01` },
    { traceparent: `${traceparent}, ${traceparent}` },
    { tracestate: 'vendor=1' },
  ])('[HTTP-15] is dropped if it is malformed: %j', async (headers) => {
    expect(await trace(headers)).toBeUndefined()
  })

  it('[HTTP-15] keeps its traceparent if only the tracestate is malformed', async () => {
    expect(await trace({ traceparent, tracestate: 'ü' })).toEqual({ traceparent })
  })
})

describe('the deadline', () => {
  it('[HTTP-17] starts when the handler first reads it', async () => {
    await request(createServer().app).get('/slow-upload').expect(200, String(TIMEOUT_MS))
  })

  it('[HTTP-17] produces a 503 response with Retry-After when it expires', async () => {
    const { app, started, advance } = createServer()
    const [response] = await Promise.all([request(app).get('/hang'), started.then(() => advance(TIMEOUT_MS))])
    expect(response).toMatchObject({
      status: 503,
      headers: { 'retry-after': '1' },
      body: { code: 'deadline_exceeded' },
    })
  })

  it('[HTTP-18] is canceled when the client disconnects, which is logged as 499 and not as a failure', async () => {
    const { app, started, logLines } = createServer()
    const wire = new Wire(await serve(app)).write('GET /hang HTTP/1.1\r\nHost: x\r\n\r\n')
    const { signal } = await started
    wire.socket.destroy()
    await eventually('the signal aborts', () => signal.aborted)
    expect(logLines()).toMatchObject([{ level: 'info', message: 'request', status: 499 }])
  })

  it('does not fire after the response has been sent', async () => {
    const { get, started, advance } = createServer()
    const [{ signal }] = await Promise.all([started, get({})])
    await advance(2 * TIMEOUT_MS)
    expect(signal.aborted).toBe(false)
  })
})

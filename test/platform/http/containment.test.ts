import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import { connect, type Socket } from 'node:net'
import { afterEach, describe, expect, it } from '@jest/globals'
import type { Access } from '../../../src/backend/auth/access.ts'
import { type Application, createApplication } from '../../../src/platform/http/application.ts'
import { takingBatches } from '../../../src/backend/api/batched-starts.ts'
import { createExpressListener } from '../../../src/backend/app.ts'
import { listen, type ListenOptions } from '../../../src/platform/http/listen.ts'
import { BodyBudget, createRequestListener } from '../../../src/platform/http/request-listener.ts'
import type { Route } from '../../../src/platform/http/router.ts'
import { START_BATCH_PATH } from '../../../src/backend/api/schemas/start-batch.ts'
import { systemRuntime } from '../../../src/platform/system-runtime.ts'
import { eventually } from '../../contract/mesh-transport/test-node.ts'
import { recordingLogger } from '../../support/recording-logger.ts'

const bug = (): never => {
  throw new TypeError('planted bug')
}

const cleanups: Array<() => unknown> = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup()
})

const route = (path: string, handle: Route['handle']): Route => ({
  method: 'GET',
  path,
  callers: 'everyone',
  handle,
})

const ROUTES = [
  route('/ok', () => ({ status: 204 })),
  route('/metrics-fail', () => ({ status: 204 })),
  route('/invalid-header', () => ({ status: 204, headers: { location: 'planted\nbug' } })),
  route('/stream', () => ({ status: 200, stream: bug })),
  route('/abandoned', ({ context, raw }) => {
    context.deadline.onEnd(bug)
    ;(raw.connection as Socket).destroy()
    return new Promise(() => {})
  }),
]

type Listener = (application: Application) => RequestListener
const plain: Listener = (application) => createRequestListener(application, new BodyBudget(1_024))
const express: Listener = (application) => createExpressListener(application, [])

const get = (path: string, headers = '') => `GET ${path} HTTP/1.1\r\nhost: localhost\r\n${headers}\r\n`

/** Sends `request` on one connection, and checks that it is closed, the error is logged, and an older connection still works. */
async function expectContained(request: string, listener: Listener, options: Partial<ListenOptions> = {}) {
  const { log, lines } = recordingLogger()
  const application = createApplication({
    routes: ROUTES,
    runtime: systemRuntime({ log }),
    log,
    requestTimeoutMs: 60_000,
    events: { requestFinished: (path) => (path === '/metrics-fail' ? bug() : undefined) },
  })
  const server = await listen(listener(application), { host: '127.0.0.1', port: 0, log, ...options })
  const open = () => connect(server.port, '127.0.0.1').on('error', () => {})
  const bystander = open()
  cleanups.push(
    () => server.close(0),
    () => bystander.destroy(),
  )
  const expectServed = async () => {
    bystander.write(get('/ok'))
    expect(String(await once(bystander, 'data'))).toMatch(/^HTTP\/1.1 204/)
  }
  await expectServed()
  const victim = open().resume()
  victim.write(request)
  await new Promise((resolve) => victim.once('close', resolve))
  await expectServed()
  const errors = () => lines.map((line) => JSON.parse(line)).filter(({ level }) => level === 'error')
  await eventually(() => errors().length > 0)
  expect(errors()).toMatchObject([{ stack: expect.stringMatching(/^TypeError.*\n +at /) }])
}

describe.each([
  ['without Express', plain],
  ['with Express', express],
])('an exception outside a route, %s', (_name, listener) => {
  it.each(['/metrics-fail', '/invalid-header', '/stream', '/abandoned'])(
    '[BUG-13] closes only the connection of %s',
    (path) => expectContained(get(path), listener),
  )
})

describe('an exception in the HTTP server', () => {
  const UPGRADE = get('/upgrade', 'connection: upgrade\r\nupgrade: websocket\r\n')
  const throwing: Listener = (application) => (request, response) =>
    request.url === '/ok' ? plain(application)(request, response) : bug()

  it('[BUG-13] closes only the connection whose request listener threw', () =>
    expectContained(get('/other'), throwing))

  it('[BUG-13] closes only the connection whose upgrade threw', () =>
    expectContained(UPGRADE, throwing, { takesUpgrade: () => true }))

  it('[BUG-13] closes only the connection whose upgrade check threw', () =>
    expectContained(UPGRADE, plain, { takesUpgrade: bug }))

  it('[BUG-13] closes only the connection that was being accepted', () => {
    let connections = 0
    return expectContained('', plain, { onConnection: () => (++connections === 2 ? bug() : undefined) })
  })

  it('[BUG-13] closes only the connection of a batch in which a start threw', () => {
    const access = { identify: () => ({ kind: 'main' }) } as unknown as Access
    const batching: Listener = (application) => {
      const handle: Application['handle'] = async (raw) =>
        raw.target === '/game/start' ? bug() : application.handle(raw)
      return express(takingBatches({ ...application, handle }, access))
    }
    const body = '{}\n{"user_id":"ann"}\n'
    const head = `POST ${START_BATCH_PATH} HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n\r\n`
    return expectContained(head + body, batching)
  })
})

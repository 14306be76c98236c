import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import { connect } from 'node:net'
import { afterEach, describe, expect, it } from '@jest/globals'
import { listen, type ListenOptions } from '#src/platform/http/listen.ts'
import { RequestRejectedError } from '#src/platform/http/problems.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { eventually } from '#support/eventually.ts'
import { testApp, testDeps } from './test-app.ts'

const bug = (): never => {
  throw new TypeError('planted bug')
}

const cleanups: Array<() => unknown> = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup()
})

function createServer() {
  const deps = testDeps()
  const events = { requestFinished: (path: unknown) => (path === '/metrics-fail' ? bug() : undefined) }
  return testApp(
    (app) => {
      app.get('/ok', (_req, res) => void res.sendStatus(204))
      app.get('/metrics-fail', (_req, res) => void res.set('connection', 'close').sendStatus(204))
      app.get('/invalid-header', () => {
        throw new RequestRejectedError('forbidden', 'no', { headers: { location: 'planted\nbug' } })
      })
      app.get('/stream', (_req, res) => res.write('half') && bug())
      app.get('/abandoned', (req, res) => {
        res.locals.context.deadline.onAbort(bug)
        req.socket.destroy()
      })
    },
    { ...deps, events, runtime: systemRuntime({ log: deps.log }) },
  )
}

const get = (path: string, headers = '') => `GET ${path} HTTP/1.1\r\nhost: localhost\r\n${headers}\r\n`

/**
 * Sends `request` on one connection, and checks that it is closed, the error is logged, and an older
 * connection still works.
 */
async function expectContained(request: string, options: Partial<ListenOptions> = {}) {
  const { app, log, logLines } = createServer()
  const listener: RequestListener = (req, res) => (req.url === '/throw' ? bug() : app(req, res))
  const server = await listen(listener, { host: '127.0.0.1', port: 0, log, ...options })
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
  const errors = () => logLines().filter(({ level }) => level === 'error')
  await eventually('the error is logged', () => errors().length > 0)
  expect(errors()).toMatchObject([{ stack: expect.stringMatching(/^TypeError.*\n +at /) }])
}

describe('an exception that cannot become a response', () => {
  it.each(['/metrics-fail', '/invalid-header', '/stream', '/abandoned'])(
    '[BUG-2] affects only the connection that requested %s',
    (path) => expectContained(get(path)),
  )
})

describe('an exception in the HTTP server', () => {
  const UPGRADE = 'connection: upgrade\r\nupgrade: websocket\r\n'

  it('[BUG-2] closes only the connection whose request listener threw', () => expectContained(get('/throw')))

  it('[BUG-2] closes only the connection whose pipelined request threw', () =>
    expectContained(get('/ok') + get('/throw')))

  it('[BUG-2] closes only the connection whose upgrade threw', () =>
    expectContained(get('/throw', UPGRADE), { shouldUpgrade: () => true }))

  it('[BUG-2] closes only the connection whose upgrade check threw', () =>
    expectContained(get('/ok', UPGRADE), { shouldUpgrade: bug }))

  it('[BUG-2] closes only the connection that was being accepted', () => {
    let connections = 0
    return expectContained('', { onConnection: () => (++connections === 2 ? bug() : undefined) })
  })
})

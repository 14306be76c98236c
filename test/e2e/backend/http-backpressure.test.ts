import { expect, it } from '@jest/globals'
import { createApplication } from '../../../src/platform/http/application.ts'
import { listen } from '../../../src/platform/http/listen.ts'
import type { ClientConnection } from '../../../src/platform/http/messages.ts'
import { BodyBudget, createRequestListener } from '../../../src/platform/http/request-listener.ts'
import { LONG_QUEUE, RequestPacer } from '../../../src/platform/http/request-pacer.ts'
import type { Route } from '../../../src/platform/http/router.ts'
import { systemRuntime } from '../../../src/platform/system-runtime.ts'
import { recordingLog } from '../../backend/api/fixture.ts'
import { Wire } from '../http-wire.ts'

const REQUEST =
  'POST /store HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}'
/** No pause ends by its time while the test runs. */
const TIMEOUT_MS = 600_000

/** A server with a long queue and room for one connection. A request waits unread on that connection. */
async function serverWithPausedConnection() {
  const runtime = systemRuntime()
  const log = recordingLog([])
  const pacer = new RequestPacer(runtime, TIMEOUT_MS)
  let connection: ClientConnection | undefined
  const route: Route = {
    method: 'POST',
    path: '/store',
    takes: 'object',
    callers: 'everyone',
    usesStore: true,
    handle({ raw }) {
      connection = raw.connection
      return { status: 200, body: {} }
    },
  }
  const application = createApplication({
    routes: [route],
    runtime,
    log,
    pacer,
    requestTimeoutMs: TIMEOUT_MS,
  })
  const listener = createRequestListener(application, new BodyBudget(1024))
  const server = await listen(listener, { host: '127.0.0.1', port: 0, log, bounds: { maxConnections: 1 } })
  const wire = new Wire(server.port)
  const others = Array.from({ length: 2 * LONG_QUEUE }, async () => {
    while (!wire.socket.destroyed) await pacer.waitForTurn()
  })
  const close = async () => {
    wire.socket.destroy()
    await Promise.all([server.close(0), ...others])
  }
  await wire.write(REQUEST).answers()
  await new Promise((resolve) => wire.socket.write(REQUEST, resolve))
  return { server, pacer, wire, connection, close }
}

it('[HTTP-52] a server that stops answers the request that waits unread on a paused connection', async () => {
  const { server, pacer, wire, connection, close } = await serverWithPausedConnection()
  try {
    expect(connection?.isPaused?.()).toBe(true)
    await pacer.stopPausing()
    await server.close(TIMEOUT_MS)
    expect(await wire.answers(2)).toMatchObject([{ status: 200 }, { status: 200 }])
  } finally {
    await close()
  }
})

it('[HTTP-51] a paused connection gives its place to a new one at the limit of connections', async () => {
  const { server, connection, close } = await serverWithPausedConnection()
  const newcomer = new Wire(server.port)
  try {
    expect(connection?.isPaused?.()).toBe(true)
    expect(await newcomer.write(REQUEST).answers()).toMatchObject([{ status: 200 }])
    expect(connection?.writable).toBe(false)
  } finally {
    newcomer.socket.destroy()
    await close()
  }
})

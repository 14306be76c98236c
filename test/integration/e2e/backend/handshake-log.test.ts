import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { createApp } from '#src/backend/app.ts'
import { acceptWebSocket } from '#src/backend/live/web-sockets.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { type HttpServer, listen } from '#src/platform/http/listen.ts'
import { RequestRejectedError } from '#src/platform/http/problems.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { EXPIRED_ID, FakeDeps, type LogLine, recordingLog, SESSION_ID } from '#support/backend/api-fixture.ts'
import { eventually } from '#support/eventually.ts'
import { Wire } from '#support/e2e/http-wire.ts'

const STOPPING_ID = '00000000-0000-4000-8000-000000000503'

let lines: LogLine[]
let server: HttpServer
let loggedStatuses: number[]

beforeEach(async () => {
  loggedStatuses = []
  lines = []
  const deps = new FakeDeps().appDeps(systemRuntime())
  const app = createApp({
    ...deps,
    acceptWebSocket,
    log: recordingLog(lines),
    events: { requestFinished: (_route, _method, status) => loggedStatuses.push(status) },
    feeds: {
      access: { needsToken: () => false },
      async admit(id) {
        if (id === STOPPING_ID) throw new RequestRejectedError('shutting_down', 'Connect to another server.')
        if (id !== SESSION_ID) throw new RequestRejectedError('overloaded', 'Try another server.')
        return () => ({ message() {}, pong() {}, closed() {} })
      },
    },
  })
  server = await listen(app, { host: '127.0.0.1', port: 0, log: silentLogger, shouldUpgrade: () => true })
})

afterEach(() => server.close(0))

function handshake(sessionId: string, key = `${'A'.repeat(22)}==`): Wire {
  return new Wire(server.port).write(
    `GET /game/sessions/${sessionId}/live HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n`,
    `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${key}\r\n\r\n`,
  )
}

it.each([
  ['an invalid session ID', 400, () => handshake('x')],
  ['no feed available', 503, () => handshake(EXPIRED_ID)],
  ['a malformed key', 400, () => handshake(SESSION_ID, 'short')],
])('[TEL-3] a handshake with %s gets a problem document and is logged', async (_name, status, send) => {
  const [response] = await send().responses()
  expect(response).toMatchObject({
    status,
    headers: { 'content-type': expect.stringContaining('problem') },
  })
  await eventually('the log line', () => loggedStatuses[0])
  expect(loggedStatuses).toEqual([status])
})

it('[HTTP-1402] a stopping server logs a rejected handshake only at the debug level', async () => {
  await handshake(STOPPING_ID).responses()
  await eventually('the log line', () => loggedStatuses[0])
  expect(lines).toMatchObject([{ level: 'debug' }])
})

it('[TEL-3] an open WebSocket is logged once', async () => {
  const wire = handshake(SESSION_ID)
  await eventually('the handshake', () => wire.received.includes(' 101 '))
  expect(loggedStatuses).toEqual([101])
  wire.socket.destroy()
})

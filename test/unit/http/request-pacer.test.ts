import { describe, expect, it } from '@jest/globals'
import { createApplication } from '../../../src/http/application.ts'
import { MAX_WAITING_REQUESTS, RequestPacer } from '../../../src/http/request-pacer.ts'
import type { Route } from '../../../src/http/router.ts'
import { FORWARDED_HEADER } from '../../../src/http/schema/headers.ts'
import { manualRuntime } from '../../support/manual-runtime.ts'
import { JSON_HEADERS, type LogLine, recordingLog, send } from './fixture.ts'

const TIMEOUT_MS = 5_000

/** A server on which each turn of the event loop takes `turnMs`. */
function busyServer(turnMs: number) {
  const { runtime, advance } = manualRuntime()
  const pacer = new RequestPacer({ ...runtime, sleep: () => runtime.sleep(turnMs) })
  const begun: { body: unknown; remainingMs: number }[] = []
  const lines: LogLine[] = []
  const routes: Route[] = [
    { method: 'GET', path: '/health', callers: 'everyone', handle: () => ({ status: 200 }) },
    {
      method: 'POST',
      path: '/store',
      takes: 'value',
      callers: 'everyone',
      usesStore: true,
      handle({ body, context }) {
        begun.push({ body, remainingMs: context.deadline.remainingMs() })
        return { status: 200 }
      },
    },
  ]
  const log = recordingLog(lines)
  const application = createApplication({ routes, runtime, log, pacer, requestTimeoutMs: TIMEOUT_MS })
  let sent = 0
  const ask = (count: number, connection = {}) =>
    Promise.all(
      Array.from({ length: count }, () =>
        send(application, 'POST', '/store', { connection, headers: JSON_HEADERS, body: String(sent++) }),
      ),
    )
  return { application, pacer, advance, ask, begun, lines }
}

describe('requests that arrive faster than the server begins them', () => {
  it('[HTTP-49] begin 16 in each turn, in the order of their arrival', async () => {
    const { advance, ask, begun } = busyServer(1)
    void ask(40)
    await advance(0)
    expect(begun).toHaveLength(16)
    await advance(1)
    void ask(1)
    await advance(0)
    expect(begun).toHaveLength(32)
    await advance(1)
    expect(begun.map(({ body }) => body)).toEqual([...Array(41).keys()])
  })

  it('[HTTP-49] leave no wait behind for later ones', async () => {
    const { advance, ask } = busyServer(1)
    void ask(32)
    await advance(2)
    expect(await ask(16)).toHaveLength(16)
  })

  it('[HTTP-49] begin a hundredth of a long queue, but only four after a new connection', async () => {
    const { pacer, advance, ask, begun } = busyServer(1)
    void ask(16 + 4 + 3_000)
    pacer.connected()
    await advance(1)
    expect(begun).toHaveLength(16 + 4)
    await advance(1)
    expect(begun).toHaveLength(16 + 4 + 30)
  })

  it('[HTTP-49] do not delay a health probe or a forwarded start', async () => {
    const { application, ask } = busyServer(1)
    void ask(100)
    expect(await send(application, 'GET', '/health', { connection: {} })).toMatchObject({ status: 200 })
    const forwarded = { connection: {}, headers: { [FORWARDED_HEADER]: 'main' } }
    expect(await send(application, 'POST', '/store', forwarded)).toMatchObject({ status: 200 })
  })

  it('[HTTP-50] wait inside their deadline, and are refused after half of it', async () => {
    const { advance, ask, begun } = busyServer(2_000)
    const answers = ask(33)
    await advance(4_000)
    expect(begun).toHaveLength(32)
    expect(begun.at(-1)?.remainingMs).toBe(3_000)
    expect((await answers).at(-1)).toMatchObject({ status: 503, json: { code: 'overloaded' } })
  })

  it('[HTTP-50] do not begin if the client has left meanwhile, and are logged with their wait', async () => {
    const { advance, ask, begun, lines } = busyServer(100)
    const connection = { writable: true }
    void ask(17, connection)
    await advance(50)
    connection.writable = false
    await advance(50)
    expect(lines.at(-1)).toMatchObject({ status: 499, ms: 100 })
    expect(begun).toHaveLength(16)
  })

  it('[HTTP-50] are refused at once when the queue is full', async () => {
    const { ask } = busyServer(1)
    void ask(16 + MAX_WAITING_REQUESTS)
    expect(await ask(1)).toMatchObject([{ status: 503, json: { code: 'overloaded' } }])
  })
})

import { PassThrough } from 'node:stream'
import { describe, expect, it } from '@jest/globals'
import type { Authenticator } from '../../../src/platform/http/check-caller.ts'
import { createApplication } from '../../../src/platform/http/application.ts'
import {
  LONG_QUEUE,
  MAX_AHEAD_OF_PIPELINED,
  MAX_WAITING_REQUESTS,
  RequestPacer,
} from '../../../src/platform/http/request-pacer.ts'
import type { Route } from '../../../src/platform/http/router.ts'
import { FORWARDED_HEADER } from '../../../src/platform/http/headers.ts'
import { manualRuntime } from '../../support/manual-runtime.ts'
import { JSON_HEADERS, type LogLine, recordingLog, send } from '../../backend/api/fixture.ts'

const TIMEOUT_MS = 5_000

/** A server on which each turn of the event loop takes `turnMs`. */
function busyServer(turnMs: number, access?: Authenticator) {
  const { runtime, advance } = manualRuntime()
  const pacer = new RequestPacer({ ...runtime, sleep: () => runtime.sleep(turnMs) }, TIMEOUT_MS)
  const begun: { body: unknown; remainingMs: number }[] = []
  const lines: LogLine[] = []
  const routes: Route[] = [
    { method: 'GET', path: '/health', callers: 'everyone', handle: () => ({ status: 200 }) },
    {
      method: 'POST',
      path: '/store',
      takes: 'value',
      callers: ['player'],
      usesStore: true,
      handle({ body, context }) {
        begun.push({ body, remainingMs: context.deadline.remainingMs() })
        return { status: 200 }
      },
    },
  ]
  const log = recordingLog(lines)
  const application = createApplication({
    routes,
    runtime,
    log,
    pacer,
    requestTimeoutMs: TIMEOUT_MS,
    ...(access && { access }),
  })
  let sent = 0
  const ask = (count: number, connection?: object) =>
    Promise.all(
      Array.from({ length: count }, () =>
        send(application, 'POST', '/store', {
          ...(connection && { connection }),
          headers: JSON_HEADERS,
          body: String(sent++),
        }),
      ),
    )
  return { application, pacer, advance, ask, begun, lines }
}

describe('requests that arrive faster than the server begins them', () => {
  it('[HTTP-49] begin 16 in each turn, in the order of their arrival', async () => {
    const { advance, ask, begun } = busyServer(1)
    void ask(40)
    await advance(1)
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
    const later = ask(16)
    await advance(1)
    expect(await later).toHaveLength(16)
  })

  it('[HTTP-49] begin a hundredth of a long queue, but none in a turn with a new connection', async () => {
    const { pacer, advance, ask, begun } = busyServer(1)
    void ask(3_000)
    pacer.connected()
    await advance(1)
    expect(begun).toHaveLength(0)
    await advance(1)
    expect(begun).toHaveLength(30)
  })

  it('[HTTP-49] begin faster than new connections arrive, if these come in every turn', async () => {
    const { pacer, advance, ask, begun } = busyServer(1)
    void ask(3_000)
    const counts = []
    for (let turn = 0; turn < 30; turn++) {
      pacer.connected()
      await advance(1)
      counts.push(begun.length)
    }
    expect(counts).toEqual([...Array(14).fill(0), ...Array(15).fill(16), 32])
  })

  it('[HTTP-49] do not delay a health probe or a forwarded start', async () => {
    const { application, ask } = busyServer(1)
    void ask(100)
    expect(await send(application, 'GET', '/health', { connection: {} })).toMatchObject({ status: 200 })
    const forwarded = { connection: {}, headers: { [FORWARDED_HEADER]: 'main' } }
    expect(await send(application, 'POST', '/store', forwarded)).toMatchObject({ status: 200 })
  })

  it.each([
    { queued: 999, isHeld: false },
    { queued: 1_000, isHeld: true },
  ])(
    '[HTTP-48] hold a client that insists if they will fill the store: $queued wait',
    async ({ queued, isHeld }) => {
      const { application, advance, ask } = busyServer(1)
      const connection = {}
      void ask(MAX_AHEAD_OF_PIPELINED)
      const refused = await send(application, 'POST', '/store', { connection, isPipelined: true })
      expect(refused.headers['retry-after']).toBe('1')
      await advance(100)
      void ask(queued)
      let isAnswered = false
      const again = ask(1, connection).finally(() => (isAnswered = true))
      await advance(899)
      expect(isAnswered).toBe(!isHeld)
      await advance(2)
      expect(await again).toMatchObject([{ status: 200 }])
    },
  )

  it('[HTTP-50] wait inside their deadline, and are refused after half of it', async () => {
    const { advance, ask, begun } = busyServer(2_000)
    const answers = ask(17)
    await advance(4_000)
    expect(begun).toHaveLength(16)
    expect(begun.at(-1)?.remainingMs).toBe(3_000)
    expect((await answers).at(-1)).toMatchObject({ status: 503, json: { code: 'overloaded' } })
  })

  it('[HTTP-50] do not begin if the client has left meanwhile, and are logged with their wait', async () => {
    const { advance, ask, begun, lines } = busyServer(100)
    const connection = { writable: true }
    void ask(1, connection)
    await advance(50)
    connection.writable = false
    await advance(50)
    expect(lines.at(-1)).toMatchObject({ status: 499, ms: 100 })
    expect(begun).toEqual([])
  })

  it('[HTTP-50] are refused at once when the queue is full', async () => {
    const { ask } = busyServer(1)
    void ask(MAX_WAITING_REQUESTS)
    expect(await ask(1)).toMatchObject([{ status: 503, json: { code: 'overloaded' } }])
  })

  it('[HTTP-50] cannot fill the queue by pipelining', async () => {
    const { application, advance, ask } = busyServer(1)
    void ask(MAX_AHEAD_OF_PIPELINED)
    expect(await send(application, 'POST', '/store', { isPipelined: true })).toMatchObject({ status: 503 })
    const other = ask(1)
    await advance(100)
    expect(await other).toMatchObject([{ status: 200 }])
  })

  it('[HTTP-49] wait also if a player marks them as forwarded', async () => {
    const { application, advance, begun } = busyServer(1, {
      isProtected: true,
      identify: () => ({ kind: 'player', userId: 'alice', untilMs: Infinity }),
      canForward: () => false,
    })
    void send(application, 'POST', '/store', { headers: { [FORWARDED_HEADER]: 'main' } })
    await advance(0)
    expect(begun).toHaveLength(0)
    await advance(1)
    expect(begun).toHaveLength(1)
  })
})

/** A connection whose request was answered in the first turn, after which `waiting` others are left. */
async function answeredBefore(waiting: number) {
  const server = busyServer(50)
  const connection = new PassThrough()
  void server.ask(1, connection)
  void server.ask(15 + waiting)
  await server.advance(50)
  return { ...server, connection }
}

describe('a connection whose request is answered', () => {
  it('[HTTP-51] is read on while the queue is short', async () => {
    const { connection } = await answeredBefore(LONG_QUEUE - 1)
    expect(connection.isPaused()).toBe(false)
  })

  it('[HTTP-51] is paused until a long queue has begun, inside the deadline of its next request', async () => {
    const { connection, advance, ask, begun } = await answeredBefore(LONG_QUEUE)
    await advance(750)
    expect(connection.isPaused()).toBe(true)
    await advance(50)
    expect(connection.isPaused()).toBe(false)
    void ask(1, connection)
    await advance(50)
    expect(begun.at(-1)?.remainingMs).toBe(TIMEOUT_MS - 850)
  })

  it('[HTTP-51] loses no time of a request that arrives after the pause', async () => {
    const { connection, advance, ask, begun } = await answeredBefore(LONG_QUEUE)
    await advance(1_000)
    void ask(1, connection)
    await advance(50)
    expect(begun.at(-1)?.remainingMs).toBe(TIMEOUT_MS - 50)
  })

  it('[HTTP-51] is resumed after a quarter of the request timeout, however long the queue is', async () => {
    const { connection, advance } = await answeredBefore(1_000)
    await advance(TIMEOUT_MS / 4 - 50)
    expect(connection.isPaused()).toBe(true)
    await advance(50)
    expect(connection.isPaused()).toBe(false)
  })
})

import { setTimeout } from 'node:timers/promises'
import { describe, expect, it } from '@jest/globals'
import type { Request, Response } from 'express'
import { serveInMemory, type SimRequest } from '#support/simulation/world/sim-http.ts'
import { hasDisconnected, LoadShedder } from '#src/backend/admission/load-shedder.ts'
import type { RequestLocals } from '#src/platform/http/locals.ts'
import { listen } from '#src/platform/http/listen.ts'
import { testApp, testDeps, TIMEOUT_MS } from '../../platform/http/test-app.ts'

const MAX_DOWNLOAD_WAIT_MS = 30_000
const MAX_DOWNLOADS_UNDER_LOAD = 16
const MAX_QUEUE_LENGTH = 10_000
const MAX_SOCKETS_PER_TURN = 96
const OVERLOADED = {
  status: 503,
  headers: { 'retry-after': '1' },
  body: expect.stringMatching(/"code":"overloaded".*"limit":"request_queue"/),
}
const DOWNLOAD_SHED = {
  ...OVERLOADED,
  body: expect.stringMatching(/"code":"overloaded".*"limit":"download_queue"/),
}

/** A server on which each turn of the event loop takes `turnMs`. Its routes never respond. */
function createServer(turnMs = 1) {
  const deps = testDeps()
  const runtime = { ...deps.runtime, sleep: () => deps.runtime.sleep(turnMs) }
  const shedder = new LoadShedder({ ...deps, runtime })
  const started: { id: unknown; remainingMs: number }[] = []
  const downloads: Response[] = []
  const { app } = testApp((routes) => {
    routes.get('/health', (_req, res) => void res.json({}))
    routes.get('/low', shedder.lowPriorityMiddleware, (_req, res) => void res.json(started.length))
    routes.get(
      '/file',
      shedder.downloadMiddleware,
      shedder.downloadMiddleware,
      (_req, res) => void downloads.push(res),
    )
    routes.get('/high', (_req, res) =>
      shedder.admitMove(() => false, { hasPriority: true }).then(() => res.json(started.length)),
    )
    routes.use((req, res, next) => {
      res.locals.isForwarded = req.path === '/forwarded'
      next()
    })
    routes.get('/:id', shedder.middleware, (req, res) => {
      started.push({ id: req.params['id'], remainingMs: res.locals.context.deadline.remainingMs() })
    })
  }, deps)
  const server = serveInMemory(app)
  const get = (target: string, extra?: Partial<SimRequest>) =>
    server.handle({ method: 'GET', target, headers: {}, ...extra })
  let sent = 0
  const send = (count: number) => Array.from({ length: count }, () => get(`/${sent++}`))
  return { ...deps, shedder, get, send, started, downloads }
}

it('[HTTP-1401] admits sockets in batches and in order, however long they wait', async () => {
  const { shedder, advance } = createServer(1_000)
  const sockets = Array.from({ length: 3_000 }, (_, id) => ({ id }))
  const admitted: object[] = []
  for (const socket of sockets) void shedder.admitSocket(socket).then(() => admitted.push(socket))

  await advance(1_000)
  expect(admitted).toHaveLength(MAX_SOCKETS_PER_TURN)
  await advance(300_000)
  expect(admitted).toEqual(sockets)
})

it.each([
  [20, 16],
  [600, 50],
])('[HTTP-1401] of %i waiting sockets, admits %i in one turn', async (waiting, expected) => {
  const { shedder, advance } = createServer()
  let admitted = 0
  for (let count = 0; count < waiting; count++) void shedder.admitSocket({}).then(() => (admitted += 1))

  await advance(1)
  expect(admitted).toBe(expected)
})

it('counts a client as disconnected as soon as its socket is, although the response closes later', () => {
  expect(hasDisconnected({ socket: { writable: false } } as Request, { closed: false } as Response)).toBe(
    true,
  )
})

it('drops a forwarded request whose disconnect takes two turns to show', async () => {
  const { shedder, advance } = createServer(100)
  let isDisconnected = false
  const outcome = shedder.admit({ isForwarded: true } as RequestLocals, () => isDisconnected).catch(Object)
  await advance(150)
  isDisconnected = true
  await advance(50)

  expect(await outcome).toMatchObject({ code: 'overloaded' })
})

describe('a move', () => {
  function createMover() {
    const server = createServer()
    const outcomes: string[] = []
    const move = (hasPriority: boolean, isDisconnected = false) =>
      void server.shedder
        .admitMove(() => isDisconnected, { hasPriority })
        .then(
          () => outcomes.push('admitted'),
          ({ code }) => outcomes.push(code),
        )
    return { ...server, move, outcomes }
  }

  it('waits behind the backlog unless it has priority', async () => {
    const { advance, send, move, outcomes } = createMover()
    void send(32)
    await advance(0)
    move(false)

    await advance(2)
    expect(outcomes).toEqual([])
    await advance(1)
    expect(outcomes).toEqual(['admitted'])
  })

  it('is rejected if its sender had left before it was read', async () => {
    const { advance, move, outcomes } = createMover()
    move(true, true)

    await advance(1)
    expect(outcomes).toEqual(['overloaded'])
  })

  it('is rejected at once if its queue is full', async () => {
    const { shedder, advance, move, outcomes } = createMover()
    for (let count = 0; count < MAX_QUEUE_LENGTH; count++) void shedder.admitTimer()
    move(true)

    await advance(0)
    expect(outcomes).toEqual(['overloaded'])
  })
})

describe('the queue', () => {
  it('starts a high-priority request ahead of a backlog, and keeps working on the backlog', async () => {
    const { advance, get, send, started } = createServer()
    void send(100)
    const [first] = Array.from({ length: 100 }, () => get('/high'))
    await advance(1)
    expect([(await first)?.status, started.length]).toEqual([200, 16])
  })

  it('starts high-priority requests while every turn accepts a connection', async () => {
    const { shedder, advance, get } = createServer()
    let responses = 0
    for (let count = 0; count < 100; count++) void get('/high').then(() => (responses += 1))
    for (let turn = 0; turn < 8; turn++) {
      shedder.connectionAccepted()
      await advance(1)
    }
    expect(responses).toBe(100)
  })

  it('keeps starting requests while every turn accepts many connections', async () => {
    const { shedder, advance, send, started } = createServer()
    void send(100)
    for (let turn = 0; turn < 8; turn++) {
      for (let count = 0; count < 32; count++) shedder.connectionAccepted()
      await advance(1)
    }
    expect(started).toHaveLength(100)
  })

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
    const { send, logLines } = createServer()
    expect(await Promise.all(send(MAX_QUEUE_LENGTH + 2).slice(-2))).toMatchObject([OVERLOADED, OVERLOADED])
    expect(logLines().filter(({ level }) => level !== 'debug')).toEqual([])
  })
})

describe('a low-priority request', () => {
  it('[MATCH-783] waits for the turn that empties the queue, even if it arrived first', async () => {
    const { advance, get, send, started } = createServer()
    const response = get('/low')
    void send(40)
    await advance(3)

    expect(await response).toMatchObject({ status: 200, body: '32' })
    expect(started).toHaveLength(40)
  })

  it('[MATCH-783] is shed under a load at which the other requests still start', async () => {
    const { advance, get, send, started } = createServer(500)
    const response = get('/low')
    void send(64)
    await advance(2_000)

    expect(await response).toMatchObject(OVERLOADED)
    expect(started).toHaveLength(64)
  })

  it('is shed after a quarter of its timeout, although the backlog lasts longer', async () => {
    const { shedder, advance, get } = createServer(TIMEOUT_MS / 4)
    for (let count = 0; count < 100; count++) void shedder.admitTimer()

    expect(await Promise.race([get('/low'), advance(TIMEOUT_MS / 2)])).toMatchObject(OVERLOADED)
  })

  it('starts with at most 15 others in one turn', async () => {
    const { shedder, advance } = createServer()
    let admitted = 0
    for (let count = 0; count < 40; count++) void shedder.admitWhenIdle().then(() => (admitted += 1))

    await advance(1)
    expect(admitted).toBe(16)
  })

  it('is shed at once if its queue is full', async () => {
    const { shedder, advance, get } = createServer()
    for (let count = 0; count < MAX_QUEUE_LENGTH; count++) void shedder.admitWhenIdle()

    expect(await Promise.race([get('/low'), advance(0)])).toMatchObject(OVERLOADED)
  })
})

describe('a flood of downloads', () => {
  /** The server also has a backlog of moves or timers, which lasts for 100 turns. */
  function floodServer(turnMs = 1) {
    const server = createServer(turnMs)
    const progress = { moves: 0 }
    for (let count = 0; count < 1_600; count++)
      void server.shedder.admitTimer().then(() => (progress.moves += 1))
    const responses = Array.from({ length: 100 }, () => server.get('/file'))
    return { ...server, progress, responses }
  }

  it('[LOAD-2351] runs only a few at a time, and takes no place from moves or API requests', async () => {
    const { advance, send, started, downloads, progress } = floodServer()
    void send(160)
    await advance(10)
    expect([progress.moves, started.length, downloads.length]).toEqual([160, 160, MAX_DOWNLOADS_UNDER_LOAD])

    downloads[0]?.end()
    await advance(10)
    expect(downloads).toHaveLength(MAX_DOWNLOADS_UNDER_LOAD + 1)
  })

  it('[LOAD-2351] is not limited once the backlog is gone', async () => {
    const { advance, downloads } = floodServer()
    await advance(110)
    expect(downloads).toHaveLength(100)
  })

  it.each([
    ['in the middle of a file', 'writableNeedDrain'],
    ['at the end of a file', 'writableEnded'],
  ])('[LOAD-2350] does not wait for clients that have stopped reading %s', async (_where, flag) => {
    const { advance, downloads } = floodServer()
    await advance(1)
    for (const res of downloads) Object.defineProperty(res, flag, { value: true })
    await advance(10)
    expect(downloads).toHaveLength(2 * MAX_DOWNLOADS_UNDER_LOAD)
  })

  it('[LOAD-2351] stays limited in the turns that accept connections', async () => {
    const { shedder, advance, downloads } = floodServer()
    for (let turn = 0; turn < 5; turn++) {
      shedder.connectionAccepted()
      await advance(1)
    }
    expect(downloads).toHaveLength(MAX_DOWNLOADS_UNDER_LOAD)
  })

  it('[LOAD-2351] is shed at once if its queue is full', async () => {
    const { get, advance } = createServer(100)
    const responses = Array.from({ length: MAX_QUEUE_LENGTH + 1 }, () => get('/file'))
    expect(await Promise.race([responses.at(-1), advance(50)])).toMatchObject(DOWNLOAD_SHED)
  })

  it('[LOAD-2351] is shed after 30 seconds', async () => {
    const { advance, responses } = floodServer(1_000)
    const waitForLast = (ms: number) => Promise.race([responses.at(-1), advance(ms)])

    expect(await waitForLast(MAX_DOWNLOAD_WAIT_MS - 1)).toBeUndefined()
    expect(await waitForLast(6_001)).toMatchObject(DOWNLOAD_SHED)
  })
})

describe('a download', () => {
  it('starts with at most 15 others in one turn, even on an idle server', async () => {
    const { advance, get, downloads } = createServer()
    for (let count = 0; count < 40; count++) void get('/file')

    await advance(1)
    expect(downloads).toHaveLength(16)
  })

  it('frees its place if its client disconnects in the middle of the file', async () => {
    const { shedder, advance, get, downloads } = createServer()
    for (let count = 0; count < 100; count++) void shedder.admitTimer()
    for (let count = 0; count < 20; count++) void get('/file')
    await advance(2)

    downloads[0]?.destroy()
    await advance(2)
    expect(downloads).toHaveLength(MAX_DOWNLOADS_UNDER_LOAD + 1)
  })

  it('[LOAD-2350] starts in a turn that accepts a connection, however long that turn is', async () => {
    const { shedder, advance, get, downloads } = createServer(TIMEOUT_MS)
    void get('/file')
    shedder.connectionAccepted()
    await advance(TIMEOUT_MS)
    expect(downloads).toHaveLength(1)
  })

  it('[LOAD-2351] keeps its connection while it waits, and can stall for only the usual time afterward', async () => {
    const stalledMs = 200
    const deps = testDeps()
    const runtime = { ...deps.runtime, sleep: () => setTimeout(2 * stalledMs) }
    const shedder = new LoadShedder({ ...deps, runtime })
    const { app } = testApp((routes) => {
      routes.get('/file', shedder.downloadMiddleware, (req, res) => void res.json(req.socket.timeout))
    })
    const server = await listen(app, { host: '127.0.0.1', port: 0, log: deps.log, limits: { stalledMs } })

    try {
      const response = await fetch(`http://127.0.0.1:${server.port}/file`)
      expect(await response.json()).toBe(stalledMs)
    } finally {
      await server.close(0)
    }
  })

  it('does not start if its client has disconnected', async () => {
    const { advance, get, downloads, logLines } = createServer(100)
    let disconnect: (() => void) | undefined
    void get('/file', { onDisconnect: (callback) => (disconnect = callback) })
    await advance(50)
    disconnect?.()
    await advance(500)
    expect(downloads).toHaveLength(0)
    expect(logLines()).toMatchObject([{ status: 499 }])
  })
})

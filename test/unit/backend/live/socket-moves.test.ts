import { describe, expect, it, jest } from '@jest/globals'
import { MAX_MOVE_WAIT_MS } from '#src/backend/admission/deadlines.ts'
import type { Caller } from '#src/platform/http/callers.ts'
import type { RequestLocals } from '#src/platform/http/locals.ts'
import { REQUESTS_PER_TURN } from '#src/backend/admission/load-shedder.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'
import { bearer } from '#support/backend/api-fixture.ts'
import {
  ALICE,
  BOB,
  GAME_SERVER,
  MALLORY,
  matchServer,
  OPERATOR,
  READER,
} from '#support/backend/match-fixture.ts'
import { Client } from '#support/backend/feeds-fixture.ts'

const ROUTE = '/game/matches/{match_id}/moves'

/** Starts a match with rules between alice and bob. */
async function startMatch(queue = 'secrets', cluster: 'protected' | 'open' = 'protected') {
  const server = matchServer(cluster)
  const path = await server.startMatch(queue)
  const matchId = path.split('/').at(-1)

  async function connect(userId: string, token: string | undefined) {
    const { body } = await server.send(OPERATOR, 'POST /game/start', { user_id: userId })
    const { accept } = await serveInMemory(server.app).handle({
      method: 'GET',
      target: `/game/sessions/${body.session_id}/live`,
      headers: { host: 'localhost', ...bearer(token) },
      isUpgrade: true,
    })
    const client = new Client()
    client.listener = accept?.(client)
    await server.advance(100)
    client.rawMessages.length = 0

    /** Sends a move, and returns the messages that have arrived since the last call. */
    const move = async (fields: object = {}) => {
      client.say({ type: 'move', match_id: matchId, update_id: 'one', state_version: 1, move: 1, ...fields })
      await server.advance(0)
      return client.rawMessages.splice(0)
    }
    return Object.assign(client, { move })
  }

  const post = (token: string, fields: object = {}) =>
    server.send(token, `POST ${path}/moves`, { update_id: 'one', state_version: 1, move: 1, ...fields })
  const readEvents = async () => (await server.send(OPERATOR, `GET ${path}`)).body.state.events
  return { ...server, path, matchId, connect, post, readEvents }
}

describe('a move on the socket', () => {
  it('[LIVE-707] sends each player the new view once, and then the response', async () => {
    const { connect, matchId } = await startMatch()
    const [alice, bob] = [await connect('alice', ALICE), await connect('bob', BOB)]

    const stateMessage = {
      type: 'state',
      match_id: matchId,
      version: expect.any(Number),
      state_version: 2,
      state: { events: ['start', 'move alice'], secret: expect.any(Number) },
      now_ms: expect.any(Number),
      resumes_in_ms: 0,
    }
    expect(await alice.move()).toEqual([
      { ...stateMessage, applied_update_ids: ['one'] },
      { type: 'move_applied', update_id: 'one' },
    ])
    expect(bob.rawMessages).toEqual([stateMessage])
  })

  it('[LIVE-707] keeps its response behind the state in the backlog, even after a newer state', async () => {
    const { connect, post, advance } = await startMatch()
    const alice = await connect('alice', ALICE)
    alice.unsentBytes = Infinity
    await alice.move()
    await post(BOB).expect(200)

    alice.unsentBytes = 0
    await advance(1_000)
    expect(alice.rawMessages).toMatchObject([
      { type: 'match', match: { state: { events: ['start', 'move alice', 'move bob'] } } },
      { type: 'move_applied' },
    ])
    expect(alice.rawMessages[1]).not.toHaveProperty('match')
  })

  it('[LIVE-708] is applied once if it is also sent over HTTP, in either order', async () => {
    const { connect, post, readEvents } = await startMatch()
    const alice = await connect('alice', ALICE)

    await alice.move({ update_id: 'one' })
    await post(ALICE, { update_id: 'one' }).expect(200)
    await post(ALICE, { update_id: 'two' }).expect(200)
    expect((await alice.move({ update_id: 'two' })).at(-1)).toEqual({
      type: 'move_applied',
      update_id: 'two',
    })
    expect(await readEvents()).toEqual(['start', 'move alice', 'move alice'])
  })

  it.each([
    ['illegal_move', { move: 'illegal' }],
    ['rules_failed', { move: 'throw' }],
    ['invalid_request', { move: undefined }],
    ['invalid_request', { move: '__proto__' }],
    ['invalid_request', { move: 'x'.repeat(3_000) }],
    ['invalid_request', { state_version: 99 }],
    ['invalid_request', { color: 'red' }],
    ['invalid_request', { move: 'x'.repeat(7_000) }],
  ])('[LIVE-706] fails with %s like a request, and leaves the socket open (%#)', async (code, fields) => {
    const { connect, post, readEvents } = await startMatch()
    const alice = await connect('alice', ALICE)

    const { body } = await post(ALICE, fields)
    expect(body.code).toBe(code)
    expect(await alice.move(fields)).toMatchObject([
      { type: 'move_failed', update_id: 'one', problem: { ...body, request_id: expect.any(String) } },
    ])
    expect([alice.closed, await readEvents()]).toEqual([undefined, ['start']])
  })

  it.each([undefined, '', 7, 'x'.repeat(65)])(
    '[LIVE-706] closes the socket if its update_id is %j',
    async (updateId) => {
      const { connect } = await startMatch()
      const alice = await connect('alice', ALICE)
      await alice.move({ update_id: updateId })
      expect(alice.closed).toMatchObject({ code: 4400, reason: expect.stringContaining('update_id') })
    },
  )

  it.each([
    ['a stranger', 'mallory', MALLORY, {}, 'match_not_found'],
    ['a stranger in the name of a member', 'mallory', MALLORY, { user_id: 'alice' }, 'invalid_request'],
    ['a read-only operator', 'alice', READER, {}, 'forbidden'],
    ['a game server', 'alice', GAME_SERVER, {}, 'forbidden'],
  ])('[LIVE-706] is not accepted from %s', async (_title, userId, token, fields, code) => {
    const { connect, readEvents } = await startMatch()
    const messages = await (await connect(userId, token)).move(fields)
    expect(messages).toMatchObject([{ type: 'move_failed', problem: { code } }])
    expect(JSON.stringify(messages)).not.toContain('secret')
    expect(await readEvents()).toEqual(['start'])
  })

  it.each([
    ['an operator', 'protected', OPERATOR],
    ['anyone, if authentication is off,', 'open', undefined],
  ] as const)("[LIVE-706] from %s is made for the session's player", async (_title, cluster, token) => {
    const { connect, readEvents } = await startMatch('secrets', cluster)
    await (await connect('bob', token)).move()
    expect(await readEvents()).toEqual(['start', 'move bob'])
  })

  it('[LIVE-706] shares the limit of five moves per second with HTTP', async () => {
    const { connect, post } = await startMatch()
    const alice = await connect('alice', ALICE)
    for (let count = 0; count < 3; count++) await post(ALICE, { move: 'illegal' }).expect(422)
    for (let count = 0; count < 2; count++) await alice.move({ move: 'illegal' })

    expect(await alice.move()).toMatchObject([
      { problem: { code: 'rate_limited', limit: 'player_moves' }, retry_after: 1 },
    ])
    await post(ALICE).expect(429)
  })

  it("[LIVE-706] closes the socket once the player's rate limit is used up", async () => {
    const { connect } = await startMatch()
    const alice = await connect('alice', ALICE)
    for (let count = 0; count <= 100; count++) await alice.move({ move: 'illegal' })
    expect(alice.closed).toMatchObject({ code: 4429 })
  })

  it('[LIVE-706] that exceeds five per second is rejected after the requests that are waiting', async () => {
    const { connect, matchId, appDeps, advance } = await startMatch()
    const alice = await connect('alice', ALICE)
    const move = { type: 'move', match_id: matchId, state_version: 1, move: 'illegal' }
    const countRejections = () => alice.rawMessages.filter((message) => message['retry_after']).length
    for (let count = 0; count < 90; count++) alice.say({ ...move, update_id: `move ${count}` })

    const beforeRequest = appDeps.loadShedder.admit({} as RequestLocals, () => false).then(countRejections)
    await advance(100)
    expect([await beforeRequest, countRejections(), alice.closed]).toEqual([0, 85, undefined])
  })

  it('[LIVE-706] is dropped if the server reads it together with the close frame', async () => {
    const { connect, readEvents } = await startMatch()
    const alice = await connect('alice', ALICE)
    const moved = alice.move()
    alice.isOpen = false
    await moved
    expect(await readEvents()).toEqual(['start'])
  })

  it('[LIVE-706] has the priority of a move in the store, like a request', async () => {
    const { connect, post, store } = await startMatch()
    const alice = await connect('alice', ALICE)
    const write = jest.spyOn(store, 'compareAndSet')

    await alice.move()
    await post(BOB).expect(200)
    expect(write.mock.calls.map((args) => args[4].priority)).toEqual(['move', 'move'])
  })

  it('[LIVE-706] fails when its deadline expires', async () => {
    const { connect, store, advance } = await startMatch()
    const alice = await connect('alice', ALICE)
    store.compareAndSet = () => new Promise(() => {})

    await alice.move()
    const keepAlive = () => alice.listener?.pong()
    for (let ms = 0; ms < MAX_MOVE_WAIT_MS; ms += 10_000) await advance(10_000).then(keepAlive)
    expect(alice.rawMessages.at(-1)).toMatchObject({ type: 'move_failed', problem: { status: 503 } })
  })

  it('[LIVE-706] is counted in the metrics of the HTTP route', async () => {
    const { connect, send } = await startMatch()
    const alice = await connect('alice', ALICE)
    await alice.move()
    await alice.move({ move: 'illegal', update_id: 'two' })

    const lines = (await send(OPERATOR, 'GET /metrics')).text.split('\n')
    const counts = lines.filter((line) => line.includes('_count{') && line.includes(ROUTE))
    expect(counts).toEqual([expect.stringMatching(/"200".* 1$/), expect.stringMatching(/"422".* 1$/)])
  })
})

describe('a move on an overloaded server', () => {
  const LONG_WAIT_MS = 12_000
  const APPLIED = { type: 'move_applied', update_id: 'one' }

  /** Each connection waits until it is recorded in the match, because that write would take a waiting move along. */
  async function startQuietMatch() {
    const server = await startMatch()
    async function connect(userId: string, token: string) {
      const client = await server.connect(userId, token)
      await server.advance(1_500)
      client.rawMessages.length = 0
      return client
    }
    return { ...server, connect }
  }

  type QuietMatch = Awaited<ReturnType<typeof startQuietMatch>>

  function delayWrites({ store, runtime }: QuietMatch, delayMs: number): void {
    const compareAndSet = store.compareAndSet.bind(store)
    store.compareAndSet = (...args) =>
      args[0] === 'matches'
        ? runtime.sleep(delayMs).then(() => compareAndSet(...args))
        : compareAndSet(...args)
  }

  /** The load shedder starts 16 moves per turn of the event loop, and these take turns until the wait is over. */
  function fillShedder({ appDeps, runtime }: QuietMatch): void {
    const turnMs = 1_000
    const sleep = runtime.sleep.bind(runtime)
    jest.spyOn(runtime, 'sleep').mockImplementation((ms, signal) => sleep(ms || turnMs, signal))
    for (let count = 0; count < (REQUESTS_PER_TURN * LONG_WAIT_MS) / turnMs; count++)
      void appDeps.loadShedder.admitTimer()
  }

  it('[LOAD-1740] waits for as long as it takes, and is applied', async () => {
    const server = await startQuietMatch()
    const alice = await server.connect('alice', ALICE)
    fillShedder(server)

    await alice.move()
    await server.advance(LONG_WAIT_MS - 1_000)
    expect(alice.rawMessages).toEqual([])
    await server.advance(3_000)
    expect(alice.rawMessages.at(-1)).toEqual(APPLIED)
  })

  it('[LOAD-1740] is applied even if its sender disconnects meanwhile', async () => {
    const server = await startQuietMatch()
    const [alice, bob] = [await server.connect('alice', ALICE), await server.connect('bob', BOB)]
    fillShedder(server)

    await alice.move()
    await server.advance(2_000)
    alice.isOpen = false
    await server.advance(LONG_WAIT_MS)
    expect(bob.rawMessages.at(-1)).toMatchObject({ state: { events: ['start', 'move alice'] } })
  })

  it('[LOAD-1741] keeps only its newest four copies waiting, so the last resend gets the outcome', async () => {
    const server = await startQuietMatch()
    const alice = await server.connect('alice', ALICE)
    delayWrites(server, LONG_WAIT_MS)
    await alice.move()

    const move = { type: 'move', match_id: server.matchId, update_id: 'one', state_version: 1, move: 1 }
    const caller = { kind: 'player', userId: 'alice' } as Caller
    const copy = { text: JSON.stringify(move), caller, userId: 'alice', address: '', isClosed: () => false }
    const outcomes = Array<unknown>(20).fill('waiting')
    for (const index of outcomes.keys()) {
      void server.appDeps.moves
        .handleMessage(copy)
        .then(
          (outcome) => (outcomes[index] = 'match' in outcome ? 'applied' : outcome.problem.document.limit),
        )
      await server.advance(250)
    }
    expect(outcomes).toEqual([...Array(16).fill('pending_changes'), ...Array(4).fill('waiting')])

    await server.advance(LONG_WAIT_MS)
    expect([alice.rawMessages.at(-1), outcomes.slice(16)]).toEqual([APPLIED, Array(4).fill('applied')])
    expect(await server.readEvents()).toEqual(['start', 'move alice'])
  })

  /** Returns the match's events at the moment when the server has stopped, after which its store would close. */
  async function stopServer(server: QuietMatch) {
    const { store, matchId = '', runtime, advance } = server
    const startMs = runtime.monotonicNowMs()
    const stopped = server.stop().then(async () => {
      const row = await store.read('matches', matchId, 'serial', runtime.deadline(1_000))
      const { events } = JSON.parse(JSON.parse(row?.data ?? '').stateJson)
      return { events, seconds: Math.round((runtime.monotonicNowMs() - startMs) / 1_000) }
    })
    await advance(2 * MAX_MOVE_WAIT_MS)
    return stopped
  }

  it('[LOAD-2650] is applied before a shutdown closes its socket, although its turn has ended meanwhile', async () => {
    const server = await startQuietMatch()
    const [alice, bob] = [await server.connect('alice', ALICE), await server.connect('bob', BOB)]
    await bob.move({ move: { outcome: { timerAtMs: server.nowMs() + 5_000 } } })
    fillShedder(server)
    await alice.move()
    await server.advance(6_000)

    const { events } = await stopServer(server)
    expect(events.slice(2, 3)).toEqual(['move alice'])
    expect(alice.rawMessages).toContainEqual(APPLIED)
  })

  it('[LOAD-2650] is also applied if it arrives while a shutdown waits for an earlier one', async () => {
    const server = await startQuietMatch()
    const [alice, bob] = [await server.connect('alice', ALICE), await server.connect('bob', BOB)]
    delayWrites(server, 1_500)
    await alice.move()
    void server.runtime
      .sleep(1_000)
      .then(() =>
        bob.say({ type: 'move', match_id: server.matchId, update_id: 'two', state_version: 2, move: 1 }),
      )

    expect(await stopServer(server)).toEqual({ events: ['start', 'move alice', 'move bob'], seconds: 3 })
  })

  it('[LOAD-2650] can then wait for the rest of the time limit', async () => {
    const server = await startQuietMatch()
    const [alice, bob] = [await server.connect('alice', ALICE), await server.connect('bob', BOB)]
    delayWrites(server, 1_500)
    await alice.move()
    void server.runtime.sleep(1_000).then(() => {
      delayWrites(server, 5_000)
      bob.say({ type: 'move', match_id: server.matchId, update_id: 'two', state_version: 2, move: 1 })
    })

    expect(await stopServer(server)).toEqual({ events: ['start', 'move alice', 'move bob'], seconds: 8 })
  })

  it('[LOAD-2650] delays a shutdown for no longer than SHUTDOWN_TIMEOUT_SECONDS', async () => {
    const server = await startQuietMatch()
    const alice = await server.connect('alice', ALICE)
    delayWrites(server, 50_000)
    await alice.move()

    expect(await stopServer(server)).toEqual({ events: ['start'], seconds: 10 })
  })

  it('[LOAD-1740] is not applied to a later state once its sender has disconnected', async () => {
    const { connect, post, store, runtime, advance, readEvents } = await startQuietMatch()
    const alice = await connect('alice', ALICE)
    const compareAndSet = store.compareAndSet.bind(store)
    jest
      .spyOn(store, 'compareAndSet')
      .mockImplementationOnce((...args) => runtime.sleep(LONG_WAIT_MS).then(() => compareAndSet(...args)))

    await alice.move()
    await advance(3_000)
    alice.isOpen = false
    await post(BOB).expect(200)
    await advance(LONG_WAIT_MS)
    expect(await readEvents()).toEqual(['start', 'move bob'])
  })

  it('[LOAD-1740] is not delayed for long by 100 guests who flood a slow store with moves', async () => {
    const { connect, appDeps, store, runtime, advance } = await startQuietMatch()
    const alice = await connect('alice', ALICE)
    // The store serves 200 reads per second.
    let freeAtMs = 0
    const read = store.read.bind(store)
    store.read = async (...args) => {
      freeAtMs = Math.max(freeAtMs, runtime.monotonicNowMs()) + 5
      await runtime.sleep(freeAtMs - runtime.monotonicNowMs())
      return read(...args)
    }
    const moveAsGuest = (userId: string) => {
      const move = { type: 'move', match_id: runtime.newId(), update_id: 'one', state_version: 1, move: 1 }
      const caller = { kind: 'player', userId } as Caller
      return appDeps.moves.handleMessage({
        text: JSON.stringify(move),
        caller,
        userId,
        address: '',
        isClosed: () => false,
      })
    }

    for (let step = 0; step < 30; step++) {
      for (let guest = 0; guest < 100; guest++) void moveAsGuest(`guest ${guest}`)
      await advance(200)
    }
    await alice.move()
    await advance(2_000)
    expect(alice.rawMessages).toContainEqual(APPLIED)
  })

  it.each([
    ['in time is applied before the timer', 1_000, ['move alice']],
    ['late cannot overtake the timer', 3_000, ['timer', 'move alice']],
  ])('[LOAD-1744] that arrives %s', async (_title, delayMs, events) => {
    const server = await startQuietMatch()
    const [alice, bob] = [await server.connect('alice', ALICE), await server.connect('bob', BOB)]
    await bob.move({ move: { outcome: { timerAtMs: server.nowMs() + 2_000 } } })
    fillShedder(server)

    await server.advance(delayMs)
    await alice.move({ move: { outcome: { timerAtMs: null } } })
    await server.advance(LONG_WAIT_MS + 2_000)
    expect(bob.rawMessages.at(-1)).toMatchObject({ state: { events: ['start', 'move bob', ...events] } })
  })

  it('[LOAD-1741] causes no poll of its match while it waits', async () => {
    const server = await startQuietMatch()
    const alice = await server.connect('alice', ALICE)
    fillShedder(server)
    const read = jest.spyOn(server.store, 'read')

    await alice.move()
    await server.advance(LONG_WAIT_MS - 1_000)
    expect(read.mock.calls.filter(([table]) => table === 'matches')).toEqual([])
  })

  it('[LOAD-1741] shares its work with a copy, and both get the response', async () => {
    const { connect, store, runtime, advance } = await startQuietMatch()
    const [alice, otherTab] = [await connect('alice', ALICE), await connect('alice', ALICE)]
    const compareAndSet = store.compareAndSet.bind(store)
    const read = jest.spyOn(store, 'read')
    const write = jest
      .spyOn(store, 'compareAndSet')
      .mockImplementation((...args) => runtime.sleep(2_500).then(() => compareAndSet(...args)))

    await alice.move()
    await otherTab.move()
    await advance(2_600)
    expect([alice.rawMessages.at(-1), otherTab.rawMessages.at(-1)]).toEqual([APPLIED, APPLIED])
    const calls = [...write.mock.calls, ...read.mock.calls].filter(([table]) => table === 'matches')
    expect(calls).toHaveLength(1)
  })

  it('[LOAD-1743] fails after 3 seconds if the server has lost the store', async () => {
    const { connect, store, advance } = await startQuietMatch()
    const alice = await connect('alice', ALICE)
    store.compareAndSet = store.check = () => new Promise<never>(() => {})
    const responses = () => alice.rawMessages.filter(({ type }) => type === 'move_failed')

    await alice.move()
    await advance(2_900)
    expect(responses()).toEqual([])
    await advance(100)
    expect(responses()).toMatchObject([{ problem: { code: 'outcome_unknown' }, retry_after: 1 }])
  })
})

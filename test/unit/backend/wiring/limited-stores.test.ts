import { describe, expect, it, jest } from '@jest/globals'
import { SessionIdTakenError } from '#src/backend/sessions/errors.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { INITIAL_LIMIT } from '#src/backend/admission/adaptive-limit.ts'
import { createMetrics } from '#src/backend/telemetry/metrics.ts'
import type { ComposeDeps } from '#src/backend/wiring/deps.ts'
import { limitStores } from '#src/backend/wiring/limited-stores.ts'
import type { ByteBudget } from '#src/base/byte-budget.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { type Deadline, type DeadlineOptions, within } from '#src/base/runtime-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchPorts } from '#support/memory-matches.ts'
import { memoryPlayers } from '#support/memory-players.ts'
import { memorySessionStore } from '#support/memory-session-store.ts'
import { get, post, SESSION_ID } from '#support/backend/api-fixture.ts'
import { newMain } from '#support/backend/composed-main.ts'

const stuck = () => new Promise<never>(() => {})
const abandonable = (_ids: unknown, deadline: Deadline) => within(deadline, 'reading', stuck())

function limited(change: Partial<SessionStore>, otherDeps: Partial<ComposeDeps> = {}) {
  const { runtime, advance } = manualRuntime()
  const reported: [string, string][] = []
  const metrics = createMetrics('eu')
  metrics.storeOperationFinished = (operation, outcome) => void reported.push([operation, outcome])
  const deps: Partial<ComposeDeps> = {
    config: { sessionSettings: DEFAULT_SESSION_SETTINGS } as ComposeDeps['config'],
    store: Object.assign(memorySessionStore(runtime), change),
    players: Object.assign(memoryPlayers(), { write: stuck, read: abandonable }),
    matchmaking: memoryMatchPorts(),
    metrics,
    runtime,
    log: silentLogger,
    ...otherDeps,
  }
  const limitedDeps = limitStores(deps as ComposeDeps)
  const deadline = (options?: DeadlineOptions) => runtime.deadline(5_000, options)

  /** Takes every slot until the returned function is called. */
  function fillSlots(): () => void {
    const { promise, resolve } = Promise.withResolvers<void>()
    for (let index = 0; index < INITIAL_LIMIT; index++)
      void limitedDeps.storeLimit.run('filler', 'normal', deadline(), () => promise)
    return resolve
  }
  return { ...limitedDeps, reported, advance, deadline, fillSlots }
}

describe('a store call', () => {
  it("returns the store's result and records the outcome", async () => {
    const { store, reported, deadline } = limited({})
    expect(await store.find('unknown', 0, deadline())).toBeUndefined()
    expect(reported).toEqual([['find', 'ok']])
  })

  it.each([
    ['unavailable', new StoreUnavailableError('gone')],
    ['unknown', new OutcomeUnknownError('lost')],
    ['rejected', new SessionIdTakenError('taken')],
  ])('records an error as %s, and rethrows it unchanged', async (outcome, error) => {
    const { store, reported, deadline } = limited({ find: () => Promise.reject(error) })
    await expect(store.find('any', 0, deadline())).rejects.toBe(error)
    expect(reported).toEqual([['find', outcome]])
  })

  it('[HEALTH-4] is not sent while the server may not decide anything', async () => {
    const { store, health, reported, deadline } = limited({})
    jest.spyOn(health, 'mayDecide', 'get').mockReturnValue(false)
    await expect(store.find('any', 0, deadline())).rejects.toThrow(StoreUnavailableError)
    expect(reported).toEqual([])
  })

  it("[LOAD-2] does not wait for one user's flood of starts, exits and scores", async () => {
    const { store, players, reported, advance, deadline } = limited({ start: stuck, exit: stuck })
    const start = {
      sessionId: SESSION_ID,
      userId: 'eve',
      region: 'eu',
      nowMs: 0,
      idFrom: 'here',
      mayRepeat: false,
    } as const
    for (let index = 0; index < INITIAL_LIMIT; index++) {
      void store.start(start, deadline())
      void store.exit(SESSION_ID, 0, deadline(), 'eve')
      void store.exit(SESSION_ID, 0, deadline())
      void players.write('eve', { score: 1n, metadata: 'keep' }, 0n, deadline())
    }
    await advance(0)
    void store.find('any', 0, deadline())
    await advance(0)
    expect(reported).toEqual([['find', 'ok']])
  })

  it('[LOAD-26] keeps its slot after a reader disconnects, but not beyond its deadline', async () => {
    const { players, storeLimit, advance, deadline } = limited({})
    const request = deadline()
    players.read(['eve'], request).catch(() => {})
    request.cancel('the client disconnected')

    await advance(4_000)
    expect(storeLimit.inFlight).toBe(1)
    await advance(1_000)
    expect(storeLimit.inFlight).toBe(0)
  })

  it('[LOAD-26] keeps its slot after a player abandons a list of sessions', async () => {
    const { store, storeLimit, advance, deadline } = limited({ listByUser: abandonable })
    const request = deadline()
    store.listByUser({ userId: 'eve', limit: 200, nowMs: 0 }, request).catch(() => {})
    request.cancel('the client disconnected')

    await advance(4_000)
    expect(storeLimit.inFlight).toBe(1)
  })

  it('[LOAD-2, SITE-2] for a keep-alive overtakes other calls, and carries the time at which it is sent', async () => {
    const slow = Promise.withResolvers<undefined>()
    const sent: unknown[] = []
    const { store, advance, deadline } = limited({
      find: () => slow.promise,
      countActive: async () => sent.push('count'),
      keepAlive: async (_sessionId, nowMs) => void sent.push(nowMs),
    })
    for (let index = 0; index < INITIAL_LIMIT; index++) void store.find('any', 0, deadline())
    const calls = [store.countActive('eu', deadline()), store.keepAlive('any', 7_000, deadline())]
    await advance(2_000)
    slow.resolve(undefined)
    await Promise.all(calls)
    expect(sent).toEqual([9_000, 'count'])
  })
})

describe('while every slot is taken', () => {
  type Call = (stores: ReturnType<typeof limited>, deadline: Deadline) => Promise<unknown> | undefined
  const ANY = {} as never

  it.each<[string, string, Call]>([
    ['a keep-alive', 'high', ({ store }, deadline) => store.keepAlive('any', 0, deadline)],
    ['a relocation', 'high', ({ store }, deadline) => store.relocate('any', ANY, deadline)],
    ['a read', 'normal', ({ store }, deadline) => store.find('any', 0, deadline)],
    [
      'a read for a move',
      'move',
      ({ store, deadline }) => store.find('any', 0, deadline({ priority: 'move' })),
    ],
    ['a count', 'low', ({ store }, deadline) => store.countActive('eu', deadline)],
    ['a list of regions', 'low', ({ store }, deadline) => store.activeRegions(deadline)],
    ['the expiry of sessions', 'low', ({ store }, deadline) => store.expireDue(ANY, deadline)],
    ['the deletion of sessions', 'low', ({ store }, deadline) => store.deleteEnded(ANY, deadline)],
    ["an audit's read", 'low', ({ auditStore }, deadline) => auditStore?.find('any', 0, deadline)],
    ["an audit's check", 'low', ({ auditStore }, deadline) => auditStore?.wasDeleted(ANY, deadline)],
  ])('[LOAD-2] %s waits with the priority %s', (_title, priority, call) => {
    const stores = limited({}, { auditStore: ANY })
    stores.fillSlots()
    void call(stores, stores.deadline())

    expect(stores.storeLimit.count('queued')).toContainEqual([priority, 1])
  })

  it('[LOAD-4] the checks of the store do not wait', async () => {
    const { store, matchmaking, advance, deadline, fillSlots } = limited({})
    fillSlots()
    const checks = Promise.all([store.check(deadline()), matchmaking.store.check(deadline())])

    expect(await Promise.race([checks, advance(0)])).toHaveLength(2)
  })

  it('a server that has become unhealthy rejects new calls at once, and sends none that were waiting', async () => {
    let isLocked = false
    const { store, reported, advance, deadline, fillSlots } = limited({}, { isLocked: () => isLocked })
    const freeSlots = fillSlots()
    const find = () => store.find('any', 0, deadline()).catch((error: unknown) => error)
    const waiting = find()

    isLocked = true
    expect(await Promise.race([find(), advance(0)])).toBeInstanceOf(StoreUnavailableError)
    freeSlots()
    expect([await waiting, reported]).toEqual([expect.any(StoreUnavailableError), []])
  })

  it("a match's row is completed when its write is sent, so that it can include the wait", async () => {
    const { matchmaking, advance, deadline, fillSlots } = limited({})
    const freeSlots = fillSlots()
    let data = 'when queued'
    const row = { version: 1, data, dataWhenSent: () => data }
    void matchmaking.store.compareAndSet('matches', 'id', undefined, row, deadline())

    data = 'when sent'
    freeSlots()
    await advance(0)
    expect(await matchmaking.store.read('matches', 'id', 'local', deadline())).toMatchObject({ data })
  })
})

describe('the store limit', () => {
  it.each([
    [false, 3],
    [true, 1],
  ])(
    "under the policy `allow`, if a user's three starts may repeat (%s), runs %i",
    async (mayRepeat, count) => {
      const config = {
        sessionSettings: { ...DEFAULT_SESSION_SETTINGS, policy: 'allow' },
      } as ComposeDeps['config']
      const { store, storeLimit, advance, deadline } = limited({ start: stuck }, { config })
      const start = { sessionId: SESSION_ID, userId: 'eve', region: 'eu', nowMs: 0, idFrom: 'here' } as const
      for (let index = 0; index < 3; index++) void store.start({ ...start, mayRepeat }, deadline())

      await advance(0)
      expect(storeLimit.inFlight).toBe(count)
    },
  )

  it('frees the slot of a canceled call that is not a read', async () => {
    const { store, storeLimit, advance, deadline } = limited({ countActive: abandonable })
    const request = deadline()
    store.countActive('eu', request).catch(() => {})
    request.cancel('the client disconnected')

    await advance(0)
    expect(storeLimit.inFlight).toBe(0)
  })

  it('[LOAD-1] distinguishes serial reads from local ones, and learns from the checks', async () => {
    const { matchmaking, storeLimit, reported, deadline } = limited({})
    const probe = jest.spyOn(storeLimit, 'probe')
    for (const level of ['local', 'serial'] as const)
      await matchmaking.store.read('matches', 'id', level, deadline())
    await matchmaking.store.check(deadline())

    expect(reported.map(([operation]) => operation)).toEqual(['read_matches', 'read_matches_serial'])
    expect(probe).toHaveBeenCalledTimes(1)
  })

  it('[LOAD-1] does not fall after slow calls if the event loop was never idle', async () => {
    const find = (): Promise<undefined> => runtime.sleep(1_000).then(() => undefined)
    const { store, matchmaking, storeLimit, runtime, advance, deadline } = limited(
      { find },
      { idleMs: () => 0 },
    )
    await matchmaking.store.check(deadline())
    for (let index = 0; index < 10; index++) void store.find('any', 0, deadline())

    await advance(1_000)
    expect(storeLimit.current).toBe(INITIAL_LIMIT)
  })
})

it("[LOAD-1911] a read of players is paid from its deadline's byte budget", async () => {
  const { players, deadline } = limited({})
  const budget = { transfer: () => Promise.reject(new Error('used up')) } as unknown as ByteBudget

  await expect(players.readProtectedMetadata('ann', deadline({ budget }))).rejects.toThrow('used up')
})

it('[LOAD-3, LOAD-4, LOAD-6, LOAD-2391] a server whose store is overloaded responds with 503, stays ready and reports the overload', async () => {
  const { app, appDeps, store, advance, lines } = newMain()
  store.find = () => new Promise(() => {})
  const { runtime, log, sessions } = appDeps
  for (let index = 0; index < INITIAL_LIMIT; index++)
    void sessions.find(SESSION_ID, { requestId: 'stuck', log, deadline: runtime.deadline(60_000) })
  const metrics = async () => (await get(app, '/metrics')).text

  const start = post(app, '/game/start', { user_id: 'ann' }).then((response) => response)
  while (!/^gamemesh_store_calls_queued\{priority="normal".*\} 1$/m.test(await metrics()));
  expect((await get(app, '/ready')).status).toBe(200)
  await advance(5_000)

  expect(await start).toMatchObject({
    status: 503,
    headers: { 'retry-after': '1' },
    body: { code: 'overloaded', limit: 'store_queue' },
  })
  const text = await metrics()
  expect(text).toContain('gamemesh_store_calls_shed_total{priority="normal",server_region="main"} 1')
  expect(text).toContain('gamemesh_limit_rejections_total{limit="store_queue",server_region="main"} 1')
  expect(text).toContain('gamemesh_limit_rejections_total{limit="newcomers",server_region="main"} 0')
  expect(text).toContain(`gamemesh_store_limit{server_region="main"} ${INITIAL_LIMIT}`)
  expect(text).toContain(`gamemesh_store_calls_in_flight{server_region="main"} ${INITIAL_LIMIT}`)
  expect(lines.filter(({ level }) => level !== 'debug')).toMatchObject([
    { level: 'warn' },
    { level: 'warn', limit: 'store_queue', user_id: 'ann' },
  ])
})

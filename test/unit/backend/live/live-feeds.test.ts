import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { ANONYMOUS, type Caller } from '#src/platform/http/callers.ts'
import { RequestRejectedError } from '#src/platform/http/problems.ts'
import { NO_ROW } from '#src/backend/players/player-row.ts'
import { PlayerService } from '#src/backend/players/player-service.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryPlayers } from '#support/memory-players.ts'
import { type Client, createFeeds, OPERATOR, USER } from '#support/backend/feeds-fixture.ts'

const regions = (client: Client) =>
  client.take('session').map(({ region, version }) => `${String(region)} ${String(version)}`)
const scores = (client: Client) =>
  client
    .take('players')
    .flatMap(({ players }) => players as { id: string; score: number }[])
    .map(({ id, score }) => `${id} ${score}`)

describe('a live feed', () => {
  it('[LIVE-2] starts with the current state, and sends each newer state once', async () => {
    const { connect, relocate, feeds, sessionId, advance } = await createFeeds()
    const client = await connect()
    expect(client.take('session')).toEqual([
      expect.objectContaining({ version: 1, session_id: sessionId, region: 'eu', url: 'http://eu' }),
    ])
    await relocate('us')
    feeds.sessions.changed(sessionId, 2)
    feeds.sessions.changed(sessionId, 2)
    await advance(0)
    expect(regions(client)).toEqual(['us 2'])
  })

  it('[LIVE-2] never sends an older state after a newer one', async () => {
    const { connect, relocate, feeds, find, advance } = await createFeeds()
    const client = await connect()
    const before = await find()
    await relocate('us')
    const after = await find()
    if (!before || !after) throw new Error('the session is there')
    feeds.sessions.update(after)
    feeds.sessions.update(before)
    await advance(60_000)
    expect(regions(client)).toEqual(['eu 1', 'us 2'])
  })

  it('[LIVE-2] skips a version that the client already has, but ignores a claimed version from the future', async () => {
    const { connect } = await createFeeds()
    expect(regions(await connect({ after: 1 }))).toEqual([])
    expect(regions(await connect({ after: 99 }))).toEqual(['eu 1'])
  })

  it("[LIVE-2] sends a new client the latest known state, even if that client's own read was older", async () => {
    let isSlow = false
    const { connect, relocate, feeds, find, store, advance } = await createFeeds()
    const keepAlive = store.keepAlive.bind(store)
    store.keepAlive = async (...args) => {
      const result = await keepAlive(...args)
      if (isSlow) await new Promise(() => {})
      return result
    }
    const first = await connect()
    isSlow = true
    await advance(2_000)
    const before = await find()
    await relocate('us')
    const after = await find()
    if (!before || !after) throw new Error('the session is there')
    feeds.sessions.update(after)
    store.find = async () => before
    const second = await connect()
    expect([regions(first), regions(second).at(-1)]).toEqual([['eu 1', 'us 2'], 'us 2'])
  })

  it('[LIVE-3] detects a change whose change event was lost', async () => {
    const { connect, relocate, advance } = await createFeeds()
    const client = await connect()
    await advance(5_000)
    regions(client)
    await relocate('us')
    await advance(31_000)
    expect(regions(client)).toEqual(['us 2'])
  })

  it('[LIVE-3] detects such a change within 100 s, however long the TTL is', async () => {
    const { connect, relocate, advance } = await createFeeds(
      {},
      { ...DEFAULT_SESSION_SETTINGS, ttlMs: 3_600_000 },
    )
    const client = await connect()
    await advance(5_000)
    await relocate('us')
    await advance(100_000)
    expect(regions(client)).toEqual(['eu 1', 'us 2'])
  })

  it('[LIVE-4] keeps its session from expiring', async () => {
    const sessionSettings = { ...DEFAULT_SESSION_SETTINGS, ttlMs: 6_000 }
    const { connect, find, advance } = await createFeeds({}, sessionSettings)
    const client = await connect()
    await advance(60_000)
    expect((await find())?.status).toBe('active')
    client.listener?.closed()
    await advance(7_000)
    expect((await find())?.status).toBe('expired')
  })

  it.each([
    [30_000, 10_000],
    [300_000, 30_000],
  ])(
    '[SES-34] with a TTL of %i ms, retries failed keep-alives at random times within %i ms',
    async (ttlMs, retryMs) => {
      const { connect, store, runtime, advance } = await createFeeds(
        {},
        { ...DEFAULT_SESSION_SETTINGS, ttlMs },
      )
      const client = await connect()
      await advance(5_000)
      const attemptsMs: number[] = []
      store.keepAlive = () => {
        attemptsMs.push(runtime.monotonicNowMs())
        return Promise.reject(new StoreUnavailableError('the store is down'))
      }
      await advance(10 * retryMs)
      const delaysMs = attemptsMs.slice(1).map((atMs, index) => atMs - (attemptsMs[index] ?? 0))
      expect(client.closed).toBeUndefined()
      expect(Math.min(...delaysMs)).toBeGreaterThanOrEqual(retryMs / 2)
      expect(Math.max(...delaysMs)).toBeLessThanOrEqual(retryMs)
      expect(new Set(delaysMs).size).toBeGreaterThan(2)
    },
  )

  it('[LIVE-4] relocates its session when the region is unavailable', async () => {
    const { connect, unavailable, advance, find } = await createFeeds()
    const client = await connect()
    await advance(5_000)
    unavailable.add('eu')
    await advance(1_000)
    expect(regions(client)).toEqual(['eu 1', 'us 2'])
    expect((await find())?.lastRelocation).toMatchObject({ from: 'eu', to: 'us' })
  })

  it('[LIVE-9] closes when the session ends', async () => {
    const { connect, exit, feeds, sessionId, advance } = await createFeeds()
    const client = await connect()
    await exit()
    feeds.sessions.changed(sessionId, 2)
    await advance(0)
    expect(client.take('session').at(-1)).toMatchObject({ status: 'exited' })
    expect(client.closed).toMatchObject({ code: 1000 })
    expect(feeds.size).toBe(0)
  })

  it('[LIVE-9] closes immediately without storing a score if the client already knows that the session has ended', async () => {
    const { connect, exit, advance, players, withTimeout } = await createFeeds()
    await exit()
    const client = await connect({ after: 2 })
    client.say({ type: 'score', score: 1, write: 1 })
    await advance(0)
    expect([client.messages, client.closed]).toMatchObject([[], { code: 1000 }])
    const stored = await withTimeout((deadline) =>
      players.read([USER], { requestId: 'test', deadline, log: silentLogger }),
    )
    expect(stored.size).toBe(0)
  })

  it('[LIVE-3] receives a change within 3 s, even if other servers did not yet know that this server had feeds', async () => {
    const store = memoryPlayers()
    const players = new PlayerService(store, manualRuntime().runtime, [])
    const { connect, relocate, advance, runtime } = await createFeeds({ players })
    await advance(20_500)
    const client = await connect()
    client.say({ type: 'watch', players: ['bob'] })
    await advance(600)
    await relocate('us')
    await store.write('bob', { score: 7n, metadata: 'keep' }, 1_000n, runtime.deadline(1_000))
    await advance(2_400)
    expect(client.messages).toMatchObject([{ region: 'eu' }, { region: 'us' }, { players: [{ score: 7 }] }])
  })

  it('[LIVE-9] closes within two seconds of a shutdown, staggered with the other feeds', async () => {
    const caller = { kind: 'operator', name: 'ann', readOnly: true } as const
    const { connect, feeds, advance } = await createFeeds()
    const clients = await Promise.all(Array.from({ length: 40 }, () => connect({ caller })))
    const stopped = feeds.stop()
    await advance(500)
    const closed = () => clients.filter((client) => client.closed !== undefined).length
    expect(closed()).toBeGreaterThan(5)
    expect(closed()).toBeLessThan(20)
    await advance(1_600)
    await stopped
    expect(clients.map((client) => client.closed)).toEqual(
      clients.map(() => expect.objectContaining({ code: 1012 })),
    )
  })
})

describe('a server that is shutting down', () => {
  const identify = () => ({ kind: 'player', userId: USER, expiresAtMs: Infinity }) as const

  it('[LIVE-9] closes a pending socket with 1012 instead of an authentication error, and rejects new sockets', async () => {
    const { connect, feeds, advance } = await createFeeds({ identify })
    const client = await connect()
    const stopped = feeds.stop()
    await expect(connect()).rejects.toMatchObject({ code: 'shutting_down' })
    await advance(2_100)
    await stopped
    expect(client.closed).toMatchObject({ code: 1012 })
  })
})

describe('player updates in a live feed', () => {
  it("[LIVE-7] start with the player's current state, and follow each change", async () => {
    const { connect, players, withTimeout, advance } = await createFeeds()
    const put = (id: string, score: bigint) =>
      withTimeout((deadline) =>
        players.write(id, { score, metadata: 'keep' }, { requestId: '', deadline, log: silentLogger }),
      )
    await put('bob', 1n)
    await put('chen', 2n)
    const [byName, all] = [await connect(), await connect({ caller: OPERATOR })]
    byName.say({ type: 'watch', players: ['bob', 'dora'] })
    all.say({ type: 'watch', players: 'all' })
    await advance(200)
    expect(scores(byName)).toEqual(['bob 1'])
    expect(scores(all)).toEqual(['chen 2', 'bob 1'])
    await put('bob', 3n)
    await put('chen', 4n)
    await put('dora', 5n)
    await advance(200)
    expect(scores(byName)).toEqual(['bob 3', 'dora 5'])
    expect(scores(all)).toEqual(['bob 3', 'chen 4', 'dora 5'])
    byName.say({ type: 'watch', players: [] })
    await put('bob', 6n)
    await advance(200)
    expect(scores(byName)).toEqual([])
  })

  it('[LIVE-7] start with the current state, even if another client has just read the same player', async () => {
    const { connect, players, withTimeout, advance } = await createFeeds()
    const put = (id: string, score: bigint) =>
      withTimeout((deadline) =>
        players.write(id, { score, metadata: 'keep' }, { requestId: '', deadline, log: silentLogger }),
      )
    await put('bob', 1n)
    const [first, second] = [await connect({ caller: OPERATOR }), await connect({ caller: OPERATOR })]
    first.say({ type: 'watch', players: 'all' })
    await advance(200)
    await put('bob', 2n)
    await put('dora', 3n)
    await advance(200)
    second.say({ type: 'watch', players: 'all' })
    await advance(15_000)
    expect(scores(second)).toEqual(['dora 3', 'bob 2'])
  })

  it('[LIVE-7] never revert to an older state, even when change events are late', async () => {
    const { connect, players, feeds, withTimeout, advance } = await createFeeds()
    const context = { requestId: '', log: silentLogger }
    await withTimeout((deadline) =>
      players.write('bob', { score: 2n, metadata: 'keep' }, { ...context, deadline }),
    )
    const client = await connect()
    client.say({ type: 'watch', players: ['bob'] })
    await advance(200)
    feeds.players.playerChanged('bob', { score: 1n, timestamp: 1n })
    await advance(200)
    expect(scores(client)).toEqual(['bob 2'])
  })

  it('[PLAYER-8] are sent once for a change that kept the same timestamp', async () => {
    const { connect, feeds, advance } = await createFeeds()
    const client = await connect()
    client.say({ type: 'watch', players: ['bob'] })
    for (const score of [7n, 8n, 8n]) {
      feeds.players.playerChanged('bob', { score, timestamp: 1n })
      await advance(200)
    }
    expect(scores(client)).toEqual(['bob 7', 'bob 8'])
  })

  it('[LIVE-8] store a queued score even if the client disconnects while the previous score is being written', async () => {
    const stored: bigint[] = []
    let finish = () => {}
    const { connect, advance } = await createFeeds({
      players: {
        read: async () => new Map(),
        best: async () => [],
        async write(_id, { score }) {
          stored.push(score)
          await new Promise<void>((resolve) => (finish = resolve))
          return { ...NO_ROW, score, timestamp: 1n }
        },
      },
    })
    const client = await connect()
    for (const score of [1, 2]) client.say({ type: 'score', score })
    client.listener?.closed()
    finish()
    await advance(0)
    expect(stored).toEqual([1n, 2n])
  })

  it('[LIVE-8] do not retry a failed score write in a tight loop during shutdown', async () => {
    let writes = 0
    const { connect, feeds, advance } = await createFeeds({
      players: {
        read: async () => new Map(),
        best: async () => [],
        async write(_id, { score }) {
          writes += 1
          if (writes < 1_000) throw new StoreUnavailableError('away')
          return { ...NO_ROW, score, timestamp: 1n }
        },
      },
    })
    const clients = await Promise.all(Array.from({ length: 40 }, () => connect()))
    clients.at(-1)?.say({ type: 'score', score: 1 })
    const stopped = feeds.stop()
    await advance(2_100)
    await stopped
    expect(writes).toBeLessThan(5)
  })

  it('[LIVE-8] acknowledge a score once it is stored, and queue only the newest score during a store outage', async () => {
    let isUnavailable = true
    const stored: bigint[] = []
    const { connect, advance } = await createFeeds({
      players: {
        read: async () => new Map(),
        best: async () => [],
        async write(id, write) {
          if (isUnavailable) throw new StoreUnavailableError('away')
          expect(id).toBe(USER)
          stored.push(write.score)
          return { ...NO_ROW, score: write.score, timestamp: 1n }
        },
      },
    })
    const client = await connect()
    for (const score of [1, 2, 3]) client.say({ type: 'score', score, write: score })
    await advance(3_000)
    expect(client.take('saved')).toEqual([])
    isUnavailable = false
    await advance(4_000)
    expect(client.take('saved')).toMatchObject([{ write: 3 }])
    expect(stored).toEqual([3n])
  })
})

describe('the token of a live feed', () => {
  const NOW = { expiresAtMs: Number.MAX_SAFE_INTEGER }
  const identify = (token: string) => {
    if (token === 'bad') throw new RequestRejectedError('unauthorized', 'no')
    return { kind: 'player', userId: token, ...NOW } as const
  }

  it('[LIVE-5] must arrive in the first message, within five seconds', async () => {
    const { connect, advance } = await createFeeds({ identify })
    const [silent, early, late] = [await connect(), await connect(), await connect()]
    expect([silent, early, late].flatMap(({ messages }) => messages)).toEqual([])
    early.say({ type: 'watch', players: 'all' })
    expect(early.closed).toMatchObject({ code: 4401 })
    await advance(4_900)
    late.say({ type: 'token', token: USER })
    late.say({ type: 'ping' })
    await advance(1_000)
    expect(silent.closed).toMatchObject({ code: 4401 })
    expect(late.messages.map(({ type }) => type)).toEqual(['session', 'pong'])
  })

  it('[LIVE-5] is not rejected if it arrived in time, but takes too long to verify', async () => {
    const { connect, advance } = await createFeeds({ identify: () => new Promise(() => {}) })
    const client = await connect()
    client.say({ type: 'token', token: USER })
    await advance(5_000)
    expect(client.closed).toMatchObject({ code: 1012 })
  })

  it("[LIVE-5] grants access only to the player's own session", async () => {
    const { connect, advance } = await createFeeds({ identify })
    const [bad, other] = [await connect(), await connect()]
    bad.say({ type: 'token', token: 'bad' })
    other.say({ type: 'token', token: 'bob' })
    await advance(0)
    expect(bad.closed).toMatchObject({ code: 4401 })
    expect(other.closed).toMatchObject({ code: 4404 })
  })

  const CALLERS: Record<string, Caller> = {
    player: { kind: 'player', userId: USER, ...NOW },
    'game server': { kind: 'game-server', name: 'fleet' },
    operator: { kind: 'operator', name: 'ann', readOnly: false },
    'read-only operator': { kind: 'operator', name: 'bob', readOnly: true },
  }

  it.each([
    ['game server', 'read-only operator'],
    ['operator', 'read-only operator'],
    ['game server', 'player'],
    ['read-only operator', 'operator'],
  ])('[LIVE-5] cannot change the role of a feed from %s to %s', async (first, second) => {
    const { connect, advance } = await createFeeds({ identify: (name) => CALLERS[name] ?? ANONYMOUS })
    const client = await connect()
    for (const token of [first, first]) client.say({ type: 'token', token })
    await advance(0)
    expect(client.closed).toBeUndefined()
    client.say({ type: 'token', token: second })
    await advance(0)
    expect(client.closed).toMatchObject({ code: 4403 })
  })

  it('[LIVE-5] closes the feed when it expires, unless the client has sent a new token', async () => {
    let expiresAtMs = 0
    const { connect, advance, runtime } = await createFeeds({
      identify: (userId) => ({ kind: 'player', userId, expiresAtMs }),
    })
    expiresAtMs = runtime.wallNowMs() + 10_000
    const [one, other] = [await connect(), await connect()]
    for (const client of [one, other]) client.say({ type: 'token', token: USER })
    await advance(9_000)
    expiresAtMs += 20_000
    one.say({ type: 'token', token: USER })
    await advance(3_000)
    expect(one.closed).toBeUndefined()
    expect(other.closed).toMatchObject({ code: 4401 })
    await advance(20_000)
    expect(one.closed).toMatchObject({ code: 4401 })
  })
})

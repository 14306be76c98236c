// The client's matchmaking against a real server, a real allocator endpoint, and a network that loses responses.
import { randomBytes, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals'
import { connect, type GameSession, type Match, type MatchEvents } from '../../../src/client/index.ts'
import { type LocalCluster, startCluster } from '../backend/live-server.ts'
import { eventually } from '../gamemesh-process.ts'

const realFetch = fetch
const realStorage = Object.getOwnPropertyDescriptor(globalThis, 'sessionStorage')
const folder = mkdtempSync(join(tmpdir(), 'gamemesh-client-matches-'))
const allocator = createServer((request, response) => {
  void json(request).then((body) => {
    response.setHeader('content-type', 'application/json')
    response.end(JSON.stringify({ server: `server-${(body as { epoch: number }).epoch}` }))
  })
})
const sessions: GameSession[] = []
let cluster: LocalCluster
/** Each test has its own pool and players. */
let pool: string
let ann: string
let bob: string

beforeAll(async () => {
  await once(allocator.listen(0, '127.0.0.1'), 'listening')
  const duel = { teams: 2, team_size: 1, latency_ms: [5_000, 5_000] }
  const hosted = {
    ...duel,
    server_timeout_seconds: 3,
    allocator: `http://127.0.0.1:${(allocator.address() as AddressInfo).port}`,
  }
  const queues = join(folder, 'queues.json')
  const brief = { ...duel, timeout_seconds: 1 }
  writeFileSync(queues, JSON.stringify({ duel, hosted, brief, doubles: { ...duel, team_size: 2 } }))
  cluster = await startCluster({
    MATCH_QUEUES: queues,
    MATCH_WEBHOOK_SECRET: randomBytes(32).toString('base64'),
  })
})

beforeEach(() => {
  pool = randomUUID()
  ann = `ann/${pool}`
  bob = `bob/${pool}`
  const items = new Map<string, string>()
  const sessionStorage = {
    getItem: (key: string) => items.get(key) ?? null,
    setItem: (key: string, value: string) => items.set(key, value),
    removeItem: (key: string) => items.delete(key),
  }
  Object.defineProperty(globalThis, 'sessionStorage', { value: sessionStorage, configurable: true })
  Object.assign(globalThis, { document: new EventTarget() })
})

afterEach(() => {
  for (const session of sessions.splice(0)) session.disconnect()
  globalThis.fetch = realFetch
  for (const name of ['document', 'sessionStorage']) Reflect.deleteProperty(globalThis, name)
  if (realStorage) Object.defineProperty(globalThis, 'sessionStorage', realStorage)
})

afterAll(async () => {
  allocator.close()
  await cluster.close()
  rmSync(folder, { recursive: true })
})

async function start(userId: string): Promise<GameSession> {
  const session = await (await connect(cluster.url)).start(userId)
  sessions.push(session)
  return session
}

function reload(session: GameSession): Promise<GameSession> {
  session.disconnect()
  return start(session.userId)
}

async function startMatch<State>(queue = 'duel') {
  const [a, b] = await Promise.all([start(ann), start(bob)])
  return Promise.all([a.play<State>(queue, { pool }), b.play<State>(queue, { pool })])
}

const ticketUrl = (userId: string) => `${cluster.url}/game/players/${encodeURIComponent(userId)}/ticket`
const readTicket = async (userId: string) => (await realFetch(ticketUrl(userId))).json()
const waiting = (userId: string, number = 1) =>
  eventually(`ticket ${number} is waiting`, async () => {
    const ticket = await readTicket(userId)
    return ticket.status === 'waiting' && ticket.number === number ? ticket : undefined
  })
const ended = (match: Match | undefined) =>
  new Promise<MatchEvents['ended']>((resolve) => match?.on('ended', resolve))
const failure = (promise: Promise<unknown>) =>
  promise.then(
    () => 'resolved',
    (error: { code: unknown }) => error.code,
  )

/** The server handles the next matching request, then `meanwhile` runs, and then the response is lost. */
function loseResponse(method: string, meanwhile: () => Promise<unknown>): void {
  globalThis.fetch = async (url, init) => {
    if (init?.method !== method) return realFetch(url, init)
    // Hold back the client's copies of this request, so that only the lost one reaches a server for now.
    globalThis.fetch = (other, options) =>
      options?.body === init.body && init.body
        ? Promise.reject(new TypeError('offline'))
        : realFetch(other, options)
    await realFetch(url, { ...init, signal: null })
    await meanwhile()
    globalThis.fetch = realFetch
    throw new TypeError('connection reset')
  }
}

describe('reloading the page', () => {
  it('[CLIENT-4] keeps one ticket, applies each move once and delivers the result, even if it happens at every step', async () => {
    let session = await start(ann)
    const creating = Promise.withResolvers<void>()
    loseResponse('PUT', async () => creating.resolve(session.disconnect()))
    expect(await failure(session.play('duel', { pool }))).toBe('session_ended')
    await creating.promise
    const ticket = await waiting(ann)

    session = await reload(session)
    const resumed = failure(session.play('duel', { pool }))
    session = await reload(session)
    expect([await resumed, session.match]).toEqual(['session_ended', undefined])
    expect(await readTicket(ann)).toEqual(ticket)

    const opponent = await (await start(bob)).play<string[]>('duel', { pool })
    session = await reload(session)
    expect(session.match?.id).toBe(opponent.id)
    expect(await session.play('duel', { pool })).toBe(session.match)

    await session.match?.update(() => ['ann'])
    await opponent.update((moves) => [...(moves ?? []), 'bob'])
    session = await reload(session)
    expect(session.match?.state).toEqual(['ann', 'bob'])

    session.disconnect()
    await opponent.end({ winner: 'bob' })
    session = await reload(session)
    expect(await ended(session.match)).toEqual({ reason: 'finished', result: { winner: 'bob' } })
    expect(session.match).toBeUndefined()

    session = await reload(session)
    expect(session.match).toBeUndefined()
    void failure(session.play('duel', { pool }))
    await waiting(ann, 2)
  })

  it('[CLIENT-4] in a new tab announces the match through an event, and does not let the player join another queue', async () => {
    const [match] = await startMatch()
    Reflect.deleteProperty(globalThis, 'sessionStorage')
    const session = await start(ann)
    expect(await new Promise((resolve) => session.on('match', ({ id }) => resolve(id)))).toBe(match.id)
    expect(await failure(session.play('brief'))).toBe('ticket_open')
  })

  it("[CLIENT-4] keeps a party member's ticket, unless the party has changed", async () => {
    let session = await start(ann)
    void failure(session.play('doubles', { pool, party: [ann, bob] }))
    await waiting(ann)
    session = await reload(session)
    void failure(session.play('doubles', { pool, party: [ann, 'cat'] }))
    await waiting(ann, 2)
    session = await reload(session)
    const party = ['cat', ann]
    const others = await Promise.all(['cat', bob, 'dan'].map(start))
    const playing = session.play('doubles', { pool, party })
    // The others join only after the server has handled the reloaded page's request.
    await new Promise<void>((resolve) => loseResponse('PUT', async () => resolve()))
    for (const other of others)
      void failure(other.play('doubles', { pool, ...(other.userId === 'cat' && { party }) }))
    const match = await playing
    expect(match.teams.map((team) => team.toSorted())).toContainEqual([ann, 'cat'])
    expect(await readTicket(ann)).toMatchObject({ number: 2 })
  })

  it('[CLIENT-4] replaces the waiting ticket if the pool has changed, unless the new request is invalid', async () => {
    const first = failure((await start(ann)).play('duel', { pool: `old ${pool}` }))
    await waiting(ann)
    const session = await start(ann)
    expect(await failure(session.play('no-such-queue'))).toBe('invalid_request')
    await waiting(ann)
    void failure(session.play('duel', { pool }))
    expect(await waiting(ann, 2)).toMatchObject({ pool })
    expect(await first).toBe('ticket_canceled')
  })
})

describe('play', () => {
  it('[MATCH-51] cancels its ticket on abort, and can be called again immediately', async () => {
    const session = await start(ann)
    const controller = new AbortController()
    const first = session.play('duel', { pool, signal: controller.signal }).catch((error: unknown) => error)
    await waiting(ann)
    expect(await failure(session.play('duel', { pool }))).toBe('ticket_open')
    controller.abort('changed my mind')
    const second = failure(session.play('duel', { pool }))
    expect(await first).toBe('changed my mind')
    await waiting(ann, 2)
    await session.exit()
    expect(await second).toBe('session_ended')
    expect(await readTicket(ann)).toMatchObject({ number: 2, status: 'canceled' })
  })

  it('[MATCH-51] returns the match if it is aborted too late', async () => {
    const opponent = (await start(bob)).play('duel', { pool })
    await waiting(bob)
    const session = await start(ann)
    const controller = new AbortController()
    loseResponse('PUT', () => opponent.then(() => controller.abort()))
    expect((await session.play('duel', { pool, signal: controller.signal })).id).toBe((await opponent).id)
  })

  it('[MATCH-51] finds a match even if sessionStorage is full', async () => {
    sessionStorage.setItem = () => {
      throw new DOMException('The quota has been exceeded.', 'QuotaExceededError')
    }
    const [a, b] = await startMatch()
    expect(a.id).toBe(b.id)
  })

  it('[MATCH-51] rejects when the ticket times out', async () => {
    expect(await failure((await start(ann)).play('brief', { pool }))).toBe('ticket_timed_out')
  })
})

describe('a match', () => {
  it('[MATCH-10] applies an update once if its response is lost and another member writes next', async () => {
    const [a, b] = await startMatch<string[]>()
    let calls = 0
    loseResponse('PUT', () => b.update((moves) => [...(moves ?? []), 'bob']))
    await a.update((moves) => [...(moves ?? []), `ann ${++calls}`])
    expect([a.state, calls]).toEqual([['ann 1', 'bob'], 1])
  })

  it('[MATCH-10] applies concurrent updates once each and in order, even above the rate limit', async () => {
    const [a, b] = await startMatch<string[]>()
    const append = (match: Match<string[]>, move: string) => match.update((moves) => [...(moves ?? []), move])
    await Promise.all([1, 2, 3, 4].flatMap((move) => [append(a, `a${move}`), append(b, `b${move}`)]))
    await a.end()
    expect(a.state?.toSorted((x, y) => x.charCodeAt(0) - y.charCodeAt(0)).join()).toBe(
      'a1,a2,a3,a4,b1,b2,b3,b4',
    )
    expect(await failure(append(b, 'late'))).toBe('match_ended')
  })

  it('[MATCH-53] ends for a member who leaves, and continues for the other member', async () => {
    const [a, b] = await startMatch()
    await a.leave()
    expect(await ended(a)).toEqual({ reason: 'left', result: null })
    await new Promise<void>((resolve) => b.on('change', ({ left }) => left.includes(ann) && resolve()))
    expect([await b.end('first'), await b.end('second')]).toEqual(['first', 'first'])
    expect(sessions.map(({ match }) => match)).toEqual([undefined, undefined])
  })

  it('[MATCH-54] fails over when both members cannot connect to the game server', async () => {
    const matches = await startMatch('hosted')
    const joined = matches.map(
      (match) =>
        new Promise((resolve) => {
          const joinServer = async (server: unknown, joinToken: string) => {
            if (server === 'server-1') throw new Error('connection refused')
            resolve([server, typeof joinToken])
          }
          match.on('server', ({ server, joinToken }) =>
            joinServer(server, joinToken).catch(() => match.reportUnreachable()),
          )
        }),
    )
    expect(await Promise.all(joined)).toEqual(matches.map(() => ['server-2', 'string']))
  })
})

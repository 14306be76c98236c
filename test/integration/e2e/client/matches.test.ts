// Page reloads and aborted calls against real servers.
// The scenarios that apply to every client are in test/deep/conformance.
import { randomUUID } from 'node:crypto'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals'
import { connect, type GameSession, type Match, type MatchEvents } from '#src/client/index.ts'
import { InProcessCluster, type InProcessServer } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

const realFetch = fetch
const realStorage = Object.getOwnPropertyDescriptor(globalThis, 'sessionStorage')
const duel = { teams: 2, team_size: 1, latency_ms: [5_000, 5_000] }
const sessions: GameSession[] = []
const cluster = new InProcessCluster({ MATCH_QUEUES: { duel, doubles: { ...duel, team_size: 2 } } })
let main: InProcessServer
/** Each test has its own pool and players. */
let pool: string
let ann: string
let bob: string

beforeAll(async () => {
  main = (await cluster.addLocalServers()).main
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

afterAll(() => cluster.close())

async function start(userId: string): Promise<GameSession> {
  const session = await (await connect(main.url)).start(userId)
  sessions.push(session)
  return session
}

function reload(session: GameSession): Promise<GameSession> {
  session.disconnect()
  return start(session.userId)
}

async function startMatch() {
  const [a, b] = await Promise.all([start(ann), start(bob)])
  return Promise.all([a.play('duel', { pool }), b.play('duel', { pool })])
}

const ticketUrl = (userId: string) => `${main.url}/game/players/${encodeURIComponent(userId)}/ticket`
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

    const opponent = await (await start(bob)).play<{ state: string[] }>('duel', { pool })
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
})

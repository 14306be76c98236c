// Orderings and delays that real servers cannot produce on demand, in virtual time.
import { mock } from 'node:test'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import type { Match } from '#src/client/index.ts'
import { Servers } from '#src/client/servers.ts'
import { GameSession } from '#src/client/session.ts'
import { enableMockTimers } from '#support/mock-timers.ts'
import { FakeSocket, useFakeSockets } from './fake-socket.ts'

type Body = Record<string, unknown>
type Reply = readonly [status: number, body: object]

const realFetch = fetch
const SHARED = { state_version: 0, state: null }
const FIRST_READ = 'GET ticket?allow_missing=true'
const NO_TICKET: Reply = [200, { number: 0 }]
let servers: Servers
let session: GameSession
let requests: { readonly action: string; readonly body: Body }[]
let respond: (action: string, body: Body) => Reply | Promise<Reply>

useFakeSockets()

beforeEach(() => {
  enableMockTimers({ apis: ['setTimeout', 'setInterval', 'Date'] })
  requests = []
  globalThis.fetch = async (url, init) => {
    const action = `${init?.method} ${(url as string).split('/').at(-1)}`
    const body = JSON.parse((init?.body as string | undefined) ?? '{}')
    requests.push({ action, body })
    const [status, json] = await respond(action, body)
    return {
      ok: status < 300,
      status,
      headers: new Headers(),
      text: async () => JSON.stringify(json),
    } as Response
  }
  servers = new Servers([], undefined)
  servers.add('http://game.example', 'eu').markLatency(12)
  session = new GameSession(servers, {
    session_id: 'a-session',
    user_id: 'ann',
    region: 'eu',
    status: 'active',
  })
  FakeSocket.newest.receive()
})

afterEach(() => {
  session.disconnect()
  globalThis.fetch = realFetch
  mock.timers.reset()
})

/** Advances virtual time while the feed keeps responding. */
async function advance(ms = 0): Promise<void> {
  for (let elapsed = 0; elapsed <= ms; elapsed += 250) {
    FakeSocket.newest.receive()
    await new Promise(setImmediate)
    mock.timers.tick(elapsed < ms ? 250 : 1)
  }
  await new Promise(setImmediate)
}

const snapshot = (version: number, fields: object) => ({
  match_id: 'm',
  version,
  status: 'running',
  teams: [['ann'], ['bob']],
  left: [],
  ...fields,
})
const hosted = (epoch: number) => snapshot(epoch, { epoch, server: `server-${epoch}`, join_token: 'token' })
const ticket = (match: object) => ({ number: 1, version: 2, status: 'matched', queue: 'duel', match })

function feed(match: object): Match<{ state: number }> {
  FakeSocket.newest.receive({ type: 'ticket', ...ticket(match) })
  return session.match as Match<{ state: number }>
}

const sent = (action: string) =>
  requests.filter((request) => request.action === action).map(({ body }) => body)

describe('tickets', () => {
  it('[CLIENT-4] are never requested in a game without matchmaking', async () => {
    await advance(60_000)
    expect([requests, session.match]).toEqual([[], undefined])
  })

  it('[MATCH-51] include the next ticket number and the latencies, and are polled if the feed is silent', async () => {
    respond = (action) =>
      action === 'PUT ticket'
        ? [201, { number: 8, version: 2, status: 'waiting' }]
        : [200, { number: 7, version: 1, status: 'canceled' }]
    const playing = session.play('duel', { skill: 1500 })
    await advance()
    expect(sent('PUT ticket')).toEqual([
      { queue: 'duel', skill: 1500, number: 8, latencies_ms: { eu: expect.any(Number) } },
    ])
    respond = () => [200, { ...ticket(snapshot(1, SHARED)), number: 8, version: 3 }]
    await advance(9_000)
    expect((await playing).id).toBe('m')
  })

  it('[MATCH-51] are canceled by number if the game aborts before the PUT response arrives', async () => {
    const controller = new AbortController()
    respond = (action) => {
      if (action === FIRST_READ) return NO_TICKET
      if (action !== 'PUT ticket') return [200, { number: 1, version: 1, status: 'canceled' }]
      controller.abort(new Error('stop'))
      throw new TypeError('aborted')
    }
    await expect(session.play('duel', { signal: controller.signal })).rejects.toThrow('stop')
    expect(requests.at(-1)?.action).toBe('DELETE ticket?number=1')
  })

  it('[MATCH-51] are canceled if the client is aborted while it resumes a ticket created by an operator', async () => {
    const controller = new AbortController()
    const ranked = { number: 4, version: 1, status: 'waiting', queue: 'ranked', pool: 'gold' }
    respond = (action) => {
      if (action !== 'PUT ticket') return [200, ranked]
      controller.abort(new Error('stop'))
      return [403, { code: 'forbidden' }]
    }
    await expect(session.play('ranked', { signal: controller.signal })).rejects.toThrow('stop')
    expect(requests.at(-1)?.action).toBe('DELETE ticket?number=4')
  })
})

describe('play', () => {
  it("[MATCH-806] creates a new player's first ticket without a failed request", async () => {
    respond = (action) => (action === FIRST_READ ? NO_TICKET : [201, ticket(snapshot(1, SHARED))])

    expect((await session.play('duel')).id).toBe('m')
    expect(requests.filter(({ action }) => action.includes('ticket'))).toMatchObject([
      { action: FIRST_READ },
      { action: 'PUT ticket', body: { number: 1 } },
    ])
  })

  it('[MATCH-99] measures a latency that came from one slow sample again', async () => {
    respond = (action) =>
      action === FIRST_READ ? NO_TICKET : [200, { number: 1, version: 1, status: 'waiting' }]
    servers.add('http://game.example').markLatency(60_000)
    session.play('duel').catch(() => {})
    await advance()
    expect(sent('PUT ticket')).toMatchObject([{ latencies_ms: { eu: expect.closeTo(0, -4) } }])
  })

  it('[MATCH-99] resumes a party ticket that the backend created, and never replaces it', async () => {
    const ranked = {
      number: 4,
      version: 1,
      status: 'waiting',
      queue: 'ranked',
      party_size: 2,
      from_backend: true,
    }
    respond = (action) =>
      action === 'PUT ticket' ? [409, { code: 'ticket_open', ticket: ranked }] : [200, ranked]
    await expect(session.play('duel')).rejects.toMatchObject({ code: 'ticket_open' })
    session.play('ranked').catch(() => {})
    await advance(1_000)
    expect(requests.filter(({ action }) => /^(PUT|DELETE)/.test(action))).toHaveLength(1)
  })

  it('[MATCH-99] keeps the open ticket if only operators can create tickets in its queue', async () => {
    const ranked = { number: 1, version: 1, status: 'waiting', queue: 'duel', pool: 'gold' }
    respond = (action) => (action === 'PUT ticket' ? [403, { code: 'forbidden' }] : [200, ranked])
    const playing = session.play('duel')
    await advance()
    feed(snapshot(1, SHARED))
    expect((await playing).id).toBe('m')
  })

  it('[MATCH-51] cancels a waiting ticket for another queue, and then creates its own', async () => {
    const other = { number: 4, version: 1, status: 'waiting', queue: 'ranked' }
    const replies: Reply[] = [
      [200, other],
      [409, { code: 'ticket_open', ticket: other }],
      [200, { ...other, version: 2, status: 'canceled' }],
      [201, { ...ticket(snapshot(1, SHARED)), number: 5, version: 3 }],
    ]
    respond = (action) => (action.includes('ticket') && replies.shift()) || [200, {}]
    expect((await session.play('duel')).id).toBe('m')
    expect(requests.filter(({ action }) => action.includes('ticket'))).toMatchObject([
      { action: FIRST_READ },
      { action: 'PUT ticket', body: { number: 5 } },
      { action: 'DELETE ticket?number=4' },
      { action: 'PUT ticket', body: { number: 5 } },
    ])
  })

  it.each<[string, (canceled: object) => Reply]>([
    ['ticket_number_used', (canceled) => [409, { code: 'ticket_number_used', ticket: canceled }]],
    ['ticket_canceled', (canceled) => [201, canceled]],
  ])('[MATCH-51] tries five more numbers for a lobby before it rejects with %s', async (code, reply) => {
    respond = (action, { number }) =>
      action === 'PUT ticket' ? reply({ number, version: number, status: 'canceled' }) : NO_TICKET
    await expect(session.joinLobby('K7Q2-9XMA')).rejects.toMatchObject({ code })
    expect(sent('PUT ticket').map(({ number }) => number)).toEqual([1, 2, 3, 4, 5, 6])
  })

  it.each<[string, Reply]>([
    ['cooldown', [429, { code: 'cooldown' }]],
    ['ticket_rejected', [201, { number: 1, version: 1, status: 'rejected' }]],
  ])('[MATCH-51] rejects with %s at once', async (code, reply) => {
    respond = (action) => (action === 'PUT ticket' ? reply : NO_TICKET)
    await expect(session.play('duel')).rejects.toMatchObject({ code })
    expect(sent('PUT ticket')).toHaveLength(1)
  })
})

describe('events', () => {
  it('[MATCH-53] start with the current value and never revert to older data', async () => {
    const match = feed(snapshot(2, { state_version: 1, state: 10 }))
    const states: unknown[] = []
    match.on('change', ({ state }) => states.push(state))
    respond = () => [200, snapshot(4, { state_version: 3, state: 30 })]
    await match.update(() => 20)
    feed(snapshot(3, { state_version: 2, state: 20 }))
    feed(snapshot(4, { state_version: 3, state: 30 }))
    FakeSocket.newest.receive({ type: 'ticket', number: 1, version: 1, status: 'waiting' })
    await advance()
    expect([states, session.match]).toEqual([[10, 30], match])
  })

  it('[CLIENT-665] follow the `match` messages, except those that are older or for another match', async () => {
    const match = feed(snapshot(1, SHARED))
    for (const next of [
      snapshot(3, { state_version: 2, state: 20, away: [] }),
      snapshot(2, { state_version: 1, state: 10, away: ['bob'] }),
      snapshot(4, { match_id: 'other', state_version: 3, state: 30, away: ['bob'] }),
    ])
      FakeSocket.newest.receive({ type: 'match', match: next })
    await advance()
    expect([match.state, match.away, requests]).toEqual([20, [], []])
    expect(session.match).toBe(match)
  })

  it('[MATCH-53] include the end of a match that the feed skipped', async () => {
    const events: unknown[] = []
    feed(snapshot(1, SHARED)).on('ended', (event) => events.push(event))
    respond = () => [200, snapshot(2, { status: 'ended', end_reason: 'finished', result: 7 })]
    FakeSocket.newest.receive({ type: 'ticket', number: 2, version: 3, status: 'waiting' })
    await advance()
    expect([events, session.match]).toEqual([[{ reason: 'finished', result: 7 }], undefined])
  })
})

describe('update', () => {
  const tooOld: Reply = [409, { code: 'version_too_old', state_version: 200, state: 200 }]
  const applied: Reply = [200, snapshot(300, { state_version: 201, state: 201 })]

  async function increment(replies: Reply[], ms: number) {
    const match = feed(snapshot(1, SHARED))
    respond = (action) => (action === 'PUT state' && replies.shift()) || [503, { code: 'unavailable' }]
    const outcome = match.update((count) => (count ?? 0) + 1).catch(({ code }) => code)
    await advance(ms)
    const bodies = sent('PUT state')
    return {
      outcome: await outcome,
      ids: new Set(bodies.map((body) => body['update_id'])).size,
      last: bodies.at(-1),
    }
  }

  it('[MATCH-10] resends the same request for 30 s, and then rejects with outcome_unknown', async () => {
    expect(await increment([[429, { code: 'rate_limited' }]], 36_000)).toMatchObject({
      outcome: 'outcome_unknown',
      ids: 1,
    })
    const count = sent('PUT state').length
    await advance(10_000)
    expect(count).toBeGreaterThan(5)
    expect(sent('PUT state')).toHaveLength(count)
  })

  it('[MATCH-10] treats version_too_old as a conflict if the request was sent only once', async () => {
    expect(await increment([tooOld, applied], 0)).toMatchObject({
      outcome: undefined,
      ids: 2,
      last: { state_version: 200, state: 201 },
    })
  })

  it.each<[string, Reply]>([
    ['version_too_old', tooOld],
    ['a 404 from a server without matchmaking', [404, { code: 'not_found' }]],
  ])('[MATCH-10] reports an unknown outcome after %s if the request was sent twice', async (_name, reply) => {
    const outcome = await increment([[503, { code: 'unavailable' }], reply, applied], 500)
    expect(outcome).toMatchObject({ outcome: 'outcome_unknown', ids: 1 })
  })

  it('[MATCH-10] does not send a request or change the state if the callback skips the update, throws or returns a promise', async () => {
    const match = feed(snapshot(1, { state_version: 1, state: [1] })) as Match
    await match.update((state) => void (state as number[]).push(2))
    await expect(match.update(() => JSON.parse('{'))).rejects.toThrow('JSON')
    await expect(match.update(async () => 1)).rejects.toMatchObject({ code: 'invalid_argument' })
    expect([requests, match.state]).toEqual([[], [1]])
  })
})

describe('reportUnreachable', () => {
  const reportedEpochs = () => sent('POST unreachable').map(({ epoch }) => epoch)

  it('[MATCH-54] repeats the server event and the report until the match fails over', async () => {
    const match = feed(hosted(1))
    const attempts: unknown[] = []
    respond = () => [200, hosted(1)]
    match.on(
      'server',
      ({ server }) => attempts.push(server) && server === 'server-1' && match.reportUnreachable(),
    )
    await advance(21_000)
    feed(hosted(2))
    const reports = reportedEpochs().length
    expect(reports).toBeGreaterThanOrEqual(10)
    await advance(5_000)
    expect(reportedEpochs()).toEqual(Array(reports).fill(1))
    expect(attempts).toEqual([...Array(11).fill('server-1'), 'server-2'])
  })

  it('[MATCH-54] repeats one report with backoff until the game has connected', async () => {
    const match = feed(hosted(1))
    respond = (action) => [200, action === 'GET ticket' ? ticket(hosted(1)) : hosted(1)]
    await match.reportUnreachable()
    await advance(200_000)
    const reports = reportedEpochs().length
    expect([reports > 20, reports < 35]).toEqual([true, true])
    match.reportConnected()
    await advance(60_000)
    expect(reportedEpochs()).toHaveLength(reports)
  })

  it.each([
    ['old', 0, []],
    ['new', 1, [2]],
  ])(
    '[MATCH-54] attributes a failure to the %s server while both attempts are pending',
    async (_name, index, epochs) => {
      const match = feed(hosted(1))
      const failJoin: (() => void)[] = []
      const join = () => new Promise((_resolve, reject) => failJoin.push(reject))
      respond = () => [200, hosted(2)]
      match.on('server', () => join().catch(() => match.reportUnreachable()))
      feed(hosted(2))
      await advance()
      failJoin[index]?.()
      await match.reportUnreachable(1)
      await advance(500)
      expect(reportedEpochs()).toEqual(epochs)
    },
  )
})

import { jest } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'
import { directRules } from '#support/direct-rules.ts'
import { memoryMatchStore, testQueues } from '#support/memory-matches.ts'
import { bearer, JSON_HEADERS } from '#support/backend/api-fixture.ts'
import { guestToken, matchServer, OPERATOR } from '#support/backend/match-fixture.ts'

interface State {
  readonly last: unknown
  readonly secret: string
}

export const RULES: Rules<State> = {
  reduce(_state, event, { nowMs }) {
    const last = event.type === 'move' ? event.move : event.type
    return { state: { last, secret: 'hidden' }, timerAtMs: nowMs + 60_000, result: Object(last).result }
  },
  view: (state) => state,
}

export const unavailable = () => Promise.reject(new StoreUnavailableError('the store is down'))
export const never = () => new Promise<never>(() => {})

/** The whole server in virtual time, and a lobby of two guests. A move such as `{ bug: 'loops' }` breaks `spectate`. */
export async function spectatedLobby(queue = 'duel') {
  const cpu = { neededMs: 0, share: 1 }
  const spectate = jest.fn(({ last }: State) => {
    const { bug } = Object(last)
    if (bug === 'throws') throw new Error('the secret is hidden')
    if (bug === 'loops') cpu.neededMs = Infinity
    return bug === 'is huge' ? 'x'.repeat(20_000) : { last }
  })
  const queues = testQueues(
    { rules: directRules({ ...RULES, spectate }, cpu) },
    { name: 'closed', rules: directRules(RULES) },
    { name: 'shared' },
  )

  const memory = memoryMatchStore()
  const store = {
    ...memory,
    read: jest.fn(memory.read.bind(memory)),
    compareAndSet: jest.fn(memory.compareAndSet.bind(memory)),
    check: jest.fn(memory.check.bind(memory)),
  }
  const { app, appDeps, advance, lines } = matchServer('protected', { queues, store })

  async function send(token: string | undefined, line: string, json?: object) {
    const [method = '', target = ''] = line.split(' ')
    const headers = { ...JSON_HEADERS, ...bearer(token) }
    const { status, body } = await serveInMemory(app).handle({
      method,
      target,
      headers,
      body: JSON.stringify(json),
    })
    return { status, body: JSON.parse(body) }
  }

  async function openLobby(host: string, guest: string) {
    const enter = (userId: string, lobby: string) =>
      send(OPERATOR, `PUT /game/players/${userId}/ticket`, {
        queue,
        lobby,
        data: 'hidden',
        profile: { name: userId },
      })
    const { match_id: id, code }: { match_id: string; code: string } = (await enter(host, 'new')).body.match
    await enter(guest, code)

    const path = `/game/matches/${id}`
    return {
      id,
      code,
      path,
      start: () => send(guestToken(host), `POST ${path}/start`, {}),
      move: (move: unknown) => send(guestToken(host), `POST ${path}/moves`, { move, state_version: 1 }),
      watch: (userId = 'fan') => send(guestToken(userId), `GET ${path}/public`),
    }
  }

  // The clock stands still for a moment after the startup.
  await advance(6_000)
  const lobby = await openLobby('ann', 'bob')
  return {
    ...lobby,
    openLobby,
    send,
    advance,
    lines,
    spectate,
    store,
    memory,
    runtime: appDeps.runtime,
    /** Polls without HTTP, which is cheaper. Resolves to `ok` or an error code. */
    poll: (matchId = lobby.id) =>
      appDeps.spectators
        .poll(matchId, () => {})
        .then(
          () => 'ok',
          (error: { code: string }) => error.code,
        ),
    readsOf: (matchId: string) => store.read.mock.calls.filter(([, key]) => key === matchId),
  }
}

export async function spectatedMatch(queue?: string) {
  const match = await spectatedLobby(queue)
  await match.start()
  // By then, the server no longer polls the tickets of players without a socket.
  await match.advance(20_000)

  match.store.read.mockClear()
  match.store.compareAndSet.mockClear()
  return match
}

import { randomUUID } from 'node:crypto'
import { dirname, join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { GamemeshError, type Match } from '#src/client/index.ts'
import { useGuest, useLog, useMatch, useMatchTime, useSession } from '#src/client/react/index.ts'
import { NO_SEARCH } from '#src/client/react/search.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { useReact } from '#support/render-hook.ts'
import { useProjects } from '#support/rules-project.ts'

const PLAYER_KEY = randomUUID()
const RULES = `export const view = (state) => state
export function reduce(state, { move = 0 }, { players }) {
  if (move.text) return { state, log: [{ data: move, to: move.to }] }
  return move === 'end' ? { state: 0, result: 'draw' } : { state: move, turn: [players[move].userId] }
}`

const writeProject = useProjects()
const renderHook = useReact()
let cluster: InProcessCluster
let url: string

beforeAll(async () => {
  const folder = dirname(writeProject(RULES, { min_players: 1 }))
  cluster = new InProcessCluster({ PLAYER_KEY, GUESTS: 'true', MATCH_QUEUES: join(folder, 'queues.json') })
  url = (await cluster.addServer()).url
})

afterEach(() => void jest.restoreAllMocks())
afterAll(() => cluster.close())

const loginOf = (userId: string) => ({ userId, token: signPlayerToken(PLAYER_KEY, userId) })
const logOf = (...texts: string[]) => ({
  isLoading: false,
  entries: texts.map((text) => ({ data: { text } })),
})

async function startAlone(userId: string): Promise<Disposable & { match: Match }> {
  const app = renderHook(useSession, url, loginOf(userId))
  const match = await (await app.until({ status: 'live' })).session.createLobby('game')
  await match.start()
  return { ...app, match }
}

it('[CLIENT-1840] useSession follows a login that arrives, is renewed, changes and ends', async () => {
  using app = renderHook(useSession, url, null)
  await app.until({ status: 'signedOut' })

  app.rerender(url, loginOf('ann'))
  const { session } = await app.until({ status: 'live' })
  const lobby = await session.createLobby('game')

  let isRenewed = false
  function token() {
    isRenewed = true
    return loginOf('ann').token
  }
  app.rerender([url], { userId: 'ann', token })
  await eventually('the session uses the new token', () => session.matches().then(() => isRenewed))
  expect((await app.until({ status: 'live' })).match).toBe(lobby)

  const renders = app.results.length
  app.rerender(url, loginOf('bob'))
  expect(app.results[renders]).toEqual({
    status: 'connecting',
    search: NO_SEARCH,
    retry: expect.any(Function),
  })
  await app.until({ status: 'live', session: { userId: 'bob' }, match: null })
  await expect(session.play('game')).rejects.toMatchObject({ code: 'session_ended' })

  app.rerender(url, null)
  await app.until({ status: 'signedOut', session: undefined })
  app.rerender(url, loginOf('ann'))
  await app.until({ match: { id: lobby.id } })
})

it("[CLIENT-1840] a request that outlasts a change of login does not send the next player's token", async () => {
  const login = loginOf('max')
  using app = renderHook(useSession, url, login)
  const { session } = await app.until({ status: 'live' })

  // The first attempt to exit fails just after Ned has logged in, so the client calls the token function again.
  const tokens: (string | null)[] = []
  const realFetch = fetch
  jest.spyOn(globalThis, 'fetch').mockImplementation(async (input, init) => {
    const request = new Request(input, init)
    if (!request.url.endsWith('/game/exit')) return realFetch(request)
    tokens.push(request.headers.get('authorization'))
    if (tokens.length > 1) return realFetch(request)

    app.rerender(url, loginOf('ned'))
    throw new TypeError('fetch failed')
  })
  await session.exit()

  expect(tokens.length).toBeGreaterThan(1)
  expect(new Set(tokens)).toEqual(new Set([`Bearer ${login.token}`]))
})

it('[CLIENT-1840] useSession reports a failure, and tries again on request', async () => {
  using app = renderHook(useSession, url, { userId: 'cat', token: 'invalid' })
  const { retry } = await app.until({ status: 'failed', error: { code: 'unauthorized' } })

  app.rerender(url, loginOf('cat'))
  retry()
  const { session, error } = await app.until({ status: 'live' })
  expect(error).toBeUndefined()

  await session.exit()
  await app.until({ status: 'failed', error: { cause: 'exited' } })
})

it('[CLIENT-1840] useSession replaces a session that no longer exists', async () => {
  await using first = new InProcessCluster({ PLAYER_KEY })
  const server = await first.addServer()
  using app = renderHook(useSession, server.url, loginOf('dan'))
  const { session } = await app.until({ status: 'live' })

  await server.close()
  await app.until({ status: 'reconnecting' })
  await using second = new InProcessCluster({ PLAYER_KEY })
  await second.addServer({ PORT: new URL(server.url).port })
  await app.until({ status: 'live', session: { id: expect.not.stringContaining(session.id) } })
})

it('[CLIENT-1840] useMatch renders a match from its lobby to its rematch', async () => {
  using eve = renderHook(useSession, url, loginOf('eve'))
  using fay = renderHook(useSession, url, loginOf('fay'))
  const match = await (await eve.until({ status: 'live' })).session.createLobby('game')
  using table = renderHook(useMatch, match)
  expect(table.results[0]).toMatchObject({ status: 'lobby', host: 'eve', state: null })

  const other = await (await fay.until({ status: 'live' })).session.joinLobby(String(match.code))
  await table.until({ players: [{ userId: 'eve' }, { userId: 'fay' }] })
  await match.start()
  await table.until({ status: 'running', state: 0, turn: ['eve'] })

  await match.move(1)
  expect(table.results).toContainEqual(expect.objectContaining({ state: 0, pendingMoves: [1] }))
  await table.until({ state: 1, pendingMoves: [], turn: ['fay'] })

  await other.move('end')
  await other.rematch()
  await table.until({ ended: { result: 'draw' }, rematch: { userIds: ['fay'] } })

  table.rerender(await match.rematch())
  expect(table.results.at(-1)).toHaveProperty('ended', undefined)
})

it('[CLIENT-1841] useSession reports no match only once it knows that there is none', async () => {
  using app = renderHook(useSession, url, undefined)
  expect(app.results.at(-1)).toMatchObject({ status: 'connecting', match: undefined })
  app.rerender(url, loginOf('gus'))
  const { session } = await app.until({ match: null })
  const lobby = await session.createLobby('game')

  using newTab = renderHook(useSession, url, loginOf('gus'))
  await newTab.until({ match: { id: lobby.id } })
  expect(newTab.results.filter((each) => each.match === null || (each.session && !each.match))).toEqual([])
})

it('[CLIENT-1842] useGuest creates one guest for each key, and resumes it', async () => {
  const items = new Map<string, string>()
  const storage = {
    getItem: (name: string) => items.get(name) ?? null,
    setItem: (name: string, value: string) => void items.set(name, value),
  }
  using app = renderHook(useGuest, url, { storage })
  const { guest } = await app.until({ guest: expect.anything() })
  app.rerender([url], { storage })
  expect(app.results.at(-1)?.guest).toBe(guest)

  app.rerender(url, { storage, key: 'tv' })
  await app.until({ guest: { userId: expect.not.stringContaining(guest.userId) } })
  app.rerender(url, { storage })
  await app.until({ guest: { userId: guest.userId } })
  expect([...items.values()].map((json) => JSON.parse(json).length)).toEqual([1, 1])
})

it('[CLIENT-1842] useGuest reports a failure', async () => {
  using app = renderHook(useGuest, 'not an address')
  await app.until({ guest: undefined, error: { code: 'invalid_argument' } })
})

it('[CLIENT-1843] useLog has each entry once, from before it mounted and from while the player was offline', async () => {
  using hal = renderHook(useSession, url, loginOf('hal'))
  const sender = await (await hal.until({ status: 'live' })).session.createLobby('game')

  // Only Ivy opens sockets from here on. Nothing listens on port 1.
  const sockets: WebSocket[] = []
  let isOffline = false
  const RealSocket = WebSocket
  using cleanup = new DisposableStack()
  cleanup.defer(() => (globalThis.WebSocket = RealSocket))
  globalThis.WebSocket = class extends RealSocket {
    constructor(address: string | URL, protocols?: string | string[]) {
      super(isOffline ? 'ws://127.0.0.1:1' : address, protocols)
      sockets.push(this)
    }
  }
  using ivy = renderHook(useSession, url, loginOf('ivy'))
  const match = await (await ivy.until({ status: 'live' })).session.joinLobby(String(sender.code))
  await sender.start()
  await match.move({ text: 'earlier' })

  using log = renderHook(useLog, match)
  await sender.move({ text: 'live' })
  await log.until(logOf('earlier', 'live'))

  isOffline = true
  for (const socket of sockets) socket.close()
  await ivy.until({ status: 'reconnecting' })
  // The match's row cannot hold this much, so the client has to fetch a gap.
  const missed = ['a', 'b', 'c', 'd', 'e', 'f'].map((letter) => letter.repeat(1_900))
  for (const text of missed) await sender.move({ text })
  await sender.move({ text: 'private', to: ['hal'] })
  isOffline = false
  await ivy.until({ status: 'live' })
  await sender.move({ text: 'last' })

  const { entries } = await log.until(logOf('earlier', 'live', ...missed, 'last'))
  for (const each of log.results) expect(each.entries).toEqual(entries.slice(0, each.entries.length))
})

it('[CLIENT-1843] useLog holds new entries back until the earlier ones arrive, even if their read fails', async () => {
  using player = await startAlone('joe')
  const { match } = player
  await match.move({ text: 'earlier' })
  const outage = Promise.withResolvers<never>()
  const readLog = jest
    .spyOn(match, 'readLog')
    .mockReturnValue({ [Symbol.asyncIterator]: () => ({ next: () => outage.promise }) })

  using log = renderHook(useLog, match)
  await match.move({ text: 'later' })
  readLog.mockRestore()
  outage.reject(new GamemeshError('unreachable', 'No server responded.'))

  await log.until(logOf('earlier', 'later'))
  expect(new Set(log.results.map(({ entries }) => entries.length))).toEqual(new Set([0, 2]))

  using other = await startAlone('kim')
  const renders = log.results.length
  log.rerender(other.match)
  await log.until(logOf())
  expect(log.results.slice(renders).flatMap(({ entries }) => entries)).toEqual([])
})

it('[CLIENT-1844] useMatchTime stands still while the player is not connected', async () => {
  using player = await startAlone('lea')
  const { match } = player
  using clock = renderHook(useMatchTime, match, true)
  clock.rerender(match, false)
  const stoppedAtMs = Number(clock.results.at(-1))

  await eventually('several ticks are due', () => Number(match.nowMs()) > stoppedAtMs + 350)
  clock.rerender(match, false)
  expect(clock.results.at(-1)).toBe(stoppedAtMs)

  clock.rerender(match, true)
  await eventually('the time continues', () => Number(clock.results.at(-1)) > stoppedAtMs)
})

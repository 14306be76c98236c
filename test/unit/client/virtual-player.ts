import { mock } from 'node:test'
import { afterEach, beforeEach, jest } from '@jest/globals'
import { Servers } from '#src/client/servers.ts'
import { GameSession } from '#src/client/session.ts'
import { enableMockTimers } from '#support/mock-timers.ts'
import { FakeSocket, useFakeSockets } from './fake-socket.ts'

export type Reply = readonly [status: number, body: object]
type Body = Record<string, unknown>

const STEP_MS = 250

export const matchId = (n: number) => `00000000-0000-4000-8000-${String(n).padStart(12, '0')}`

export const ENDED = { status: 'ended', end_reason: 'finished', result: 'draw' }

/** The asynchronous match that the player's ticket `n` led to. It also serves as that match's entry in the list. */
export const daily = (n: number, fields: object = {}) => ({
  match_id: matchId(n),
  version: 1,
  status: 'running',
  started_at: '2030-01-01T00:00:00.000Z',
  queue: 'daily',
  async: true,
  teams: [['ann'], ['bob']],
  left: [],
  ticket_number: n,
  ticket_version: 10 * n,
  ...fields,
})

export const blitz = (n: number, fields: object = {}) =>
  daily(n, { queue: 'blitz', async: undefined, ...fields })

export const ticketFor = (match: ReturnType<typeof daily>) => ({
  number: match.ticket_number,
  version: match.ticket_version,
  status: 'matched',
  queue: match.queue,
  match,
})

/** A session with a scripted server and virtual time. */
export class VirtualPlayer {
  readonly session: GameSession
  /** Responds by method and last path segment, such as `PUT ticket`. */
  readonly routes: Record<string, (body: Body) => Reply | Promise<Reply>> = {
    'GET ticket': () => [200, { number: 0 }],
    'GET matches': () => [200, { matches: [] }],
    'GET regions': () => [200, {}],
  }
  readonly #requests: { readonly route: string; readonly body: Body }[] = []

  constructor() {
    globalThis.fetch = (url, init) => this.#fetch(new URL(url as string), init ?? {})
    const servers = new Servers([], undefined)
    servers.add('http://game.example', 'eu').markLatency(12)
    this.session = new GameSession(servers, {
      session_id: 'id',
      user_id: 'ann',
      region: 'eu',
      status: 'active',
    })
    FakeSocket.newest.receive()
  }

  /** The `watch_matches` messages on the newest socket. */
  get watches(): Body[] {
    return FakeSocket.newest.sent
      .map(({ text }) => JSON.parse(text))
      .filter(({ type }) => type === 'watch_matches')
  }

  sent(route: string): Body[] {
    return this.#requests.filter((request) => request.route === route).map(({ body }) => body)
  }

  /** Makes the server list these matches, and return each of them. */
  store(...matches: ReturnType<typeof daily>[]): void {
    this.routes['GET matches'] = () => [200, { matches }]
    for (const match of matches) this.routes[`GET ${match.match_id}`] = () => [200, match]
  }

  receive(type: string, fields: object): void {
    FakeSocket.newest.receive({ type, ...fields })
  }

  /** Advances time while the newest socket keeps responding. */
  async pass(ms = 2 * STEP_MS): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      await new Promise(setImmediate)
      FakeSocket.newest.receive()
      mock.timers.tick(STEP_MS)
    }
    await new Promise(setImmediate)
  }

  async reconnect(): Promise<void> {
    FakeSocket.newest.closeWith(1006)
    await this.pass(5_000)
  }

  async #fetch({ pathname }: URL, init: RequestInit): Promise<Response> {
    const route = `${init.method ?? 'GET'} ${pathname.split('/').at(-1)}`
    const body = JSON.parse((init.body as string | undefined) ?? '{}')
    this.#requests.push({ route, body })

    const [status, json] = (await this.routes[route]?.(body)) ?? [404, { code: 'match_not_found' }]
    return {
      ok: status < 300,
      status,
      headers: new Headers(),
      text: async () => JSON.stringify(json),
    } as Response
  }
}

/** Passes a new player to `receive` before each test of the calling file. */
export function useVirtualPlayer(receive: (player: VirtualPlayer) => void): void {
  let player: VirtualPlayer
  useFakeSockets()

  beforeEach(() => {
    enableMockTimers({ apis: ['setTimeout', 'setInterval', 'Date'] })
    jest.spyOn(performance, 'now').mockImplementation(() => Date.now())
    receive((player = new VirtualPlayer()))
  })

  afterEach(() => {
    player.session.disconnect()
    mock.timers.reset()
  })
}

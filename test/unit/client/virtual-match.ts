import { mock } from 'node:test'
import { jest } from '@jest/globals'
import type { Match } from '#src/client/index.ts'
import { Servers } from '#src/client/servers.ts'
import { GameSession } from '#src/client/session.ts'
import { enableMockTimers } from '#support/mock-timers.ts'
import { FakeSocket } from './fake-socket.ts'

export type Reply = readonly [status: number, body: object, retryAfter?: string]

interface SentRequest {
  readonly action: string | undefined
  readonly query: string
  readonly host: string
  readonly transport: 'http' | 'socket'
  readonly atMs: number
  readonly updateId: string | undefined
}

const STEP_MS = 100
export const MATCH = {
  match_id: 'm',
  version: 1,
  status: 'running',
  teams: [['ann']],
  left: [],
  state_version: 0,
}

const ticketWith = (fields: object) => ({
  number: 1,
  version: 1,
  status: 'matched',
  match: { ...MATCH, ...fields },
})
export const delayed = (ms: number, reply: Reply) =>
  new Promise<Reply>((resolve) => setTimeout(resolve, ms, reply))

/** A player in a match, with scripted servers and virtual time. Requires `useFakeSockets`. */
export class VirtualMatch {
  readonly session: GameSession
  readonly match: Match
  /** The hosts that reject all connections. */
  downHosts: readonly string[] = []
  rejectsSockets = false
  /** New sockets get no response, unless the test sends one. */
  ignoresSockets = false
  /** New probes hang until they are aborted. */
  ignoresProbes = false
  /** The hosts that keep their connections open, but respond to nothing. */
  frozenHosts: readonly string[] = []
  /** Responds to the requests that need the store. For a poll or a move on the socket, the reply is converted. */
  respond: (host: string, request: SentRequest) => Reply | Promise<Reply> = () => [200, MATCH]
  /** The socket that a server accepted last. */
  socket: FakeSocket
  /** The device's monotonic clock. */
  elapsedMs = 1
  readonly #requests: SentRequest[] = []
  #handledSockets = 1

  /** Each region has one host of the same name. The first region hosts the session. */
  constructor(regions: readonly [string, ...string[]], fields: object = {}) {
    enableMockTimers({ apis: ['setTimeout', 'setInterval', 'Date'] })
    jest.spyOn(performance, 'now').mockImplementation(() => this.elapsedMs)
    globalThis.fetch = (url, init) => this.#fetch(new URL(url as string), init ?? {})

    const servers = new Servers([], undefined)
    for (const region of regions) servers.add(`http://${region}`, region)
    this.session = new GameSession(servers, {
      session_id: 'id',
      user_id: 'ann',
      region: regions[0],
      status: 'active',
    })
    this.socket = this.#accept(FakeSocket.newest)
    this.socket.receive({ type: 'ticket', ...ticketWith(fields) })
    this.match = this.session.match as Match
  }

  /** Admits the newest socket after it was ignored. */
  admit(): void {
    this.socket = this.#accept(FakeSocket.newest)
  }

  feed(fields: object): void {
    this.socket.receive({ type: 'match', match: { ...MATCH, ...fields } })
  }

  sendClock(fields: object): void {
    this.socket.receive({ type: 'clock', match_id: 'm', now_ms: 0, resumes_in_ms: 5_000, ...fields })
  }

  /** Returns the requests whose path ends with `action`. */
  sent(action: string) {
    return this.#requests.filter((request) => request.action === action)
  }

  async pass(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      this.#handleSockets()
      await new Promise(setImmediate)
      this.elapsedMs += STEP_MS
      mock.timers.tick(STEP_MS)
    }
    await new Promise(setImmediate)
  }

  /** Closing the socket makes a pending move retry. With real timers, it would keep doing that during other tests. */
  async close(): Promise<void> {
    const { fetch } = globalThis
    globalThis.fetch = () => new Promise(() => {})
    this.session.disconnect()
    await new Promise(setImmediate)

    globalThis.fetch = fetch
    mock.timers.reset()
  }

  #record(fields: Omit<SentRequest, 'atMs'>): SentRequest {
    const request = { ...fields, atMs: this.elapsedMs }
    this.#requests.push(request)
    return request
  }

  #handleSockets(): void {
    for (const socket of FakeSocket.all.slice(this.#handledSockets)) {
      this.#handledSockets += 1
      if (this.rejectsSockets || this.downHosts.includes(new URL(socket.url).host)) socket.closeWith(1006)
      else if (!this.ignoresSockets && !this.#isFrozen(socket)) this.socket = this.#accept(socket)
    }
    if (!this.#isFrozen(this.socket)) this.socket.receive()
  }

  #isFrozen({ url }: FakeSocket): boolean {
    return this.frozenHosts.includes(new URL(url).host)
  }

  #accept(socket: FakeSocket): FakeSocket {
    socket.onSend = (text) => {
      const { type, update_id: updateId } = JSON.parse(text)
      if (type === 'move') void this.#respondToMove(socket, updateId)
    }
    return socket
  }

  async #respondToMove(socket: FakeSocket, updateId: string): Promise<void> {
    const { host } = new URL(socket.url)
    const request = this.#record({ action: 'moves', query: '', host, transport: 'socket', updateId })

    const [status, json, retryAfter] = await this.respond(host, request)
    const response =
      status < 300
        ? { type: 'move_applied', match: json }
        : { type: 'move_failed', problem: { ...json, status }, retry_after: Number(retryAfter ?? 0) }
    socket.receive({ ...response, update_id: updateId })
  }

  async #fetch(
    { host, pathname, search: query }: URL,
    { body = '{}', signal }: RequestInit,
  ): Promise<Response> {
    const action = pathname.split('/').at(-1)
    const updateId = JSON.parse(body as string).update_id
    const request = this.#record({ action, query, host, transport: 'http', updateId })
    if (this.downHosts.includes(host)) throw new TypeError('refused')
    if (this.frozenHosts.includes(host) || (action === 'regions' && this.ignoresProbes))
      await new Promise((_resolve, reject) => signal?.addEventListener('abort', reject))

    const [status, json, retryAfter] = action === 'regions' ? [200, {}] : await this.respond(host, request)
    const headers = new Headers(retryAfter ? { 'retry-after': retryAfter } : {})
    const payload = action === 'ticket' && status === 200 ? ticketWith(json) : json
    return { ok: status < 300, status, headers, text: async () => JSON.stringify(payload) } as Response
  }
}

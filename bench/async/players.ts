// Players who use HTTP and WebSockets directly, so that no poll or retry of the client is measured.
import { randomUUID } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { WebSocket } from 'ws'
import { playerToken } from '../load/timed-play/arena.ts'
import type { Move, View } from '../play/rules.ts'
import { type Seat, Table } from '../play/table.ts'
import { ASYNC_QUEUE, type Deployment } from './deployment.ts'
import type { TicketData } from './rules.ts'

const TIMEOUT_MS = 60_000
const RETRY_MS = 500

/** The fields that the benchmark reads from a match, a list entry or a `state` message. */
interface MatchFields {
  readonly match_id: string
  readonly code?: string
  readonly state?: View | null
  readonly summary?: Pick<View, 'turn'>
}

interface Message extends Partial<MatchFields> {
  readonly type: string
  readonly update_id?: string
  readonly match?: MatchFields
}

export class Player implements Disposable {
  readonly userId: string
  readonly #url: string
  readonly #token: string
  /** Emits each message under its type, each view under its match's ID, and `view` with that ID. */
  readonly #events = new EventEmitter()
  /** The moves that have no response yet, by update ID. */
  readonly #pendingMoves = new Map<string, object>()
  #socket: WebSocket | undefined
  /** Explains a timeout. */
  #lastEvent: object | undefined

  constructor(url: string, userId: string) {
    this.userId = userId
    this.#url = url
    this.#token = playerToken(userId)
  }

  async call<Body>(method: string, path: string, body?: object, token = this.#token): Promise<Body> {
    const response = await fetch(this.#url + path, {
      method,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: body ? JSON.stringify(body) : null,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    })
    if (!response.ok) throw new Error(`${method} ${path} failed: ${response.status} ${await response.text()}`)
    return (await response.json()) as Body
  }

  putTicket(request: object, token?: string): Promise<{ match: MatchFields }> {
    return this.call('PUT', `/game/players/${this.userId}/ticket`, request, token)
  }

  async connect(): Promise<void> {
    const session = await this.call<{ session_id: string }>('POST', '/game/start', { user_id: this.userId })
    const socket = new WebSocket(`${this.#url}/game/sessions/${session.session_id}/live`)
    this.#socket = socket
    socket.on('message', (data: Buffer) => this.#receive(JSON.parse(data.toString())))
    socket.on('close', (closeCode) => (this.#lastEvent = { closeCode }))
    await once(socket, 'open')

    this.#send({ type: 'token', token: this.#token })
    await this.#next('session')
  }

  /** Resolves to the match's ID when the socket has delivered it. */
  async playLive(pool: string): Promise<string> {
    const [[matchId]] = await Promise.all([this.#next('view'), this.putTicket({ queue: 'cards', pool })])
    return matchId
  }

  /** Resolves when the socket has delivered the match. */
  async watchMatch(matchId: string): Promise<void> {
    this.#send({ type: 'watch_matches', ids: [matchId] })
    await this.#next(matchId)
  }

  async watchList(): Promise<void> {
    this.#send({ type: 'watch_matches', list: true })
    // The message has no response, but the server handles messages in order.
    this.#send({ type: 'ping' })
    await this.#next('pong')
  }

  seat(matchId: string): Seat {
    let turn = 0
    this.#events.on(matchId, (view: Pick<View, 'turn'>) => (turn = view.turn))
    return {
      // The start and each turn raise the state's version by one.
      send: (move) => this.#move(matchId, turn + 1, move),
      onView: (listener) => this.#events.on(matchId, listener),
    }
  }

  [Symbol.dispose](): void {
    this.#pendingMoves.clear()
    this.#socket?.terminate()
  }

  #move(matchId: string, stateVersion: number, move: Move): void {
    const id = randomUUID()
    const message = { type: 'move', match_id: matchId, update_id: id, state_version: stateVersion, move }
    this.#pendingMoves.set(id, message)
    this.#send(message)
  }

  #receive(message: Message): void {
    const { type, update_id: updateId = '' } = message
    this.#lastEvent = message
    this.#events.emit(type)
    if (type === 'move_applied') this.#pendingMoves.delete(updateId)
    if (type === 'move_failed') this.#retry(updateId, message)

    const { match_id: matchId, state, summary } = message.match ?? message
    const view = state ?? summary
    if (!matchId || !view) return
    this.#events.emit(matchId, view)
    this.#events.emit('view', matchId)
  }

  /** A move that keeps failing ends the run when its `Table` times out. */
  #retry(updateId: string, failure: Message): void {
    console.error(`  retrying a move after ${JSON.stringify(failure)}`)
    setTimeout(() => {
      const message = this.#pendingMoves.get(updateId)
      if (message) this.#send(message)
    }, RETRY_MS)
  }

  #send(message: object): void {
    this.#socket?.send(JSON.stringify(message))
  }

  #next(event: string) {
    return once(this.#events, event, { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => {
      const last = JSON.stringify(this.#lastEvent)
      throw new Error(
        `a player did not receive "${event}" within ${TIMEOUT_MS} ms; the last event was ${last}`,
      )
    })
  }
}

/** Two players on different servers. The first has the first turn of every match. */
export class Pair implements Disposable {
  readonly players: readonly [Player, Player]
  readonly #operatorToken: string

  constructor({ urls, operatorToken }: Deployment) {
    // The rules seat the players in the order of their IDs.
    const id = randomUUID()
    this.players = [new Player(urls[0], `${id}-a`), new Player(urls[1], `${id}-b`)]
    this.#operatorToken = operatorToken
  }

  async each(work: (player: Player) => Promise<unknown>): Promise<void> {
    await Promise.all(this.players.map(work))
  }

  async connect(): Promise<this> {
    await this.each((player) => player.connect())
    return this
  }

  async startLiveMatch(): Promise<Table> {
    const pool = randomUUID().slice(0, 13)
    const [matchId = ''] = await Promise.all(this.players.map((player) => player.playLive(pool)))
    return this.table(matchId)
  }

  /** Returns the IDs. A backend creates the tickets, because a player would have to wait for the cooldown. */
  async startAsyncMatches(count: number, data?: TicketData): Promise<string[]> {
    const [host, guest] = this.players
    const matchIds: string[] = []
    while (matchIds.length < count) {
      const { match } = await host.putTicket({ queue: ASYNC_QUEUE, lobby: 'new', data }, this.#operatorToken)
      await guest.putTicket({ lobby: match.code }, this.#operatorToken)
      matchIds.push(match.match_id)
    }
    return matchIds
  }

  table(matchId: string): Table {
    return new Table(this.players.map((player) => player.seat(matchId)))
  }

  [Symbol.dispose](): void {
    for (const player of this.players) player[Symbol.dispose]()
  }
}

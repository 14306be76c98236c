// Runs in workerd, with one Durable Object per match. workerd delays outgoing messages until earlier
// writes are on disk.
import { deal, playCard, type State } from '../../play/rules.ts'
import { view } from '../rules.ts'
import { authenticate } from './join.ts'

// The parts of workerd's API that this file uses.
declare const WebSocketPair: new () => { readonly 0: WebSocket; readonly 1: WebSocket }

interface DurableObjectState {
  readonly storage: {
    readonly sql: { exec(query: string, ...values: string[]): { one(): { state: string } } }
  }
  acceptWebSocket(socket: WebSocket, tags: string[]): void
  getWebSockets(): WebSocket[]
  getTags(socket: WebSocket): [userId: string]
}

interface Bindings {
  readonly PLAYER_KEY: string
  readonly MATCHES: { getByName(name: string): { fetch(url: string, request: Request): Promise<Response> } }
}

export class CardMatch {
  readonly #context: DurableObjectState
  /** Lost when workerd evicts an idle object. Its sockets stay open. */
  #state: State | undefined

  constructor(context: DurableObjectState) {
    this.#context = context
  }

  fetch(request: Request): Response {
    const [, matchId = '', userId = ''] = new URL(request.url).pathname.split('/')
    const { sql } = this.#context.storage
    sql.exec('CREATE TABLE IF NOT EXISTS match (id INTEGER PRIMARY KEY, state TEXT)')
    sql.exec('INSERT OR IGNORE INTO match VALUES (1, ?)', JSON.stringify(deal(matchId.split('_'))))

    const { 0: client, 1: server } = new WebSocketPair()
    this.#context.acceptWebSocket(server, [userId])
    const upgrade = { status: 101, webSocket: client }
    return new Response(null, upgrade)
  }

  webSocketMessage(sender: WebSocket, message: string): void {
    const context = this.#context
    const { sql } = context.storage
    const state: State = (this.#state ??= JSON.parse(sql.exec('SELECT state FROM match').one().state))
    if (!playCard(state, context.getTags(sender)[0], JSON.parse(message).move)) return

    sql.exec('UPDATE match SET state = ? WHERE id = 1', JSON.stringify(state))
    for (const socket of context.getWebSockets())
      socket.send(JSON.stringify(view(state, context.getTags(socket)[0])))
  }
}

export default {
  async fetch(request: Request, { PLAYER_KEY, MATCHES }: Bindings): Promise<Response> {
    const { pathname } = new URL(request.url)
    if (pathname === '/ready') return new Response()

    const join = await authenticate(pathname, PLAYER_KEY)
    if (!join) return new Response(null, { status: 401 })
    return MATCHES.getByName(join.matchId).fetch(`http://match/${join.matchId}/${join.userId}`, request)
  },
}

import { pick } from '../fleet-plan.ts'
import type { FleetWorld } from '../fleet-world.ts'
import { PlayerClient } from '../player-client.ts'
import {
  type ChatHistory,
  type Connection,
  isSeated,
  type MatchView,
  type TicketView,
} from './chat-history.ts'

export const QUEUE = 'table'

const PING_INTERVAL_MS = 3_000
/** The other messages go to a recent match of any player, in which the sender may have no seat. */
const OWN_MATCH_SHARE = 0.8
const RECENT_MATCHES = 4

/** Wanders through lobbies, queues, matches and rematches, and keeps chatting and reconnecting meanwhile. */
export class ChatPlayer {
  readonly #history: ChatHistory
  readonly #client: PlayerClient<MatchView>
  /** The matches that any player has seen, oldest first. */
  readonly #matches: Map<string, MatchView>
  #connection: Connection | undefined

  constructor(
    world: FleetWorld,
    history: ChatHistory,
    name: string,
    origins: readonly string[],
    matches: Map<string, MatchView>,
  ) {
    this.#history = history
    this.#client = new PlayerClient(world, name, origins)
    this.#matches = matches
  }

  get name(): string {
    return this.#client.userId
  }

  get server(): string | undefined {
    const { socket } = this.#client
    return socket && new URL(socket.origin).hostname
  }

  start(): void {
    const client = this.#client
    void this.#stayConnected()
    void this.#repeat(500, 2_500, () => this.#act())
    void this.#repeat(500, 1_500, () => void this.#chat())
    void this.#repeat(500, 30_000, () => client.socket?.close())
    // This detects a half-open socket.
    void this.#repeat(PING_INTERVAL_MS, PING_INTERVAL_MS, () => {
      if (client.socket?.isOpen) client.socket.send({ type: 'ping' })
    })
  }

  async #stayConnected(): Promise<void> {
    const [client, history, userId] = [this.#client, this.#history, this.name]
    let previous: Connection | undefined
    for (;;) {
      const session = JSON.parse(await client.send('POST', '/game/start', { user_id: userId }))
      const closed = client.listen(session.session_id, ({ type, match }, text) => {
        if (match) this.#matches.set(match.match_id, match)
        if (type === 'chat') history.sawChat(connection, JSON.parse(text))
        else if (type === 'ticket') history.sawTicket(connection, JSON.parse(text))
        else if (match && connection.ticket) history.sawTicket(connection, { ...connection.ticket, match })
      })
      const connection = history.connect(userId, this.server ?? '', previous)
      this.#connection = connection

      await closed
      history.disconnect(connection)
      this.#connection = undefined
      previous = connection
      await client.pause(100, 500)
    }
  }

  /** Like the SDK, this sends a message once, to the socket's server. */
  async #chat(): Promise<void> {
    const client = this.#client
    const connection = this.#connection
    const origin = client.socket?.origin
    // In a rematch's lobby, both IDs lead to the same conversation.
    const ownIds = [connection?.ticket?.match?.match_id ?? [], connection?.stay?.conversationId ?? []].flat()
    const ids = this.#happens(OWN_MATCH_SHARE) ? ownIds : [...this.#matches.keys()].slice(-RECENT_MATCHES)
    if (!connection || !origin || ids.length === 0) return

    const matchId = pick(client.random, ids)
    await this.#history.send(connection, matchId, (text) =>
      client.postOnce(`${origin}/game/matches/${matchId}/chat`, { user_id: this.name, text }),
    )
  }

  /** A fault or another player can get in the way of any step, so the responses do not matter. */
  async #act(): Promise<unknown> {
    const client = this.#client
    const path = `/game/players/${this.name}/ticket`
    const { number, status, match }: TicketView = JSON.parse(
      await client.send('GET', `${path}?allow_missing=true`),
    )
    if (status === 'waiting') return this.#happens(0.3) && client.send('DELETE', `${path}?number=${number}`)

    const hasSeat = match !== undefined && isSeated(match, this.name)
    if (hasSeat && match.status !== 'ended') return this.#actInMatch(match)
    // Those who linger are the ones whom chat could reach by mistake.
    if (match && this.#happens(0.4)) return undefined

    const endedMatchId = hasSeat ? match.match_id : match?.status === 'lobby' ? match.rematch_of : undefined
    const target = endedMatchId && this.#happens(0.7) ? { rematch_of: endedMatchId } : this.#chooseNewGame()
    return client.send('PUT', path, { ...target, number: number + 1 })
  }

  async #actInMatch({ match_id: matchId, status, host, teams, rematch_of }: MatchView): Promise<unknown> {
    const client = this.#client
    const post = (action: string, body: object) =>
      client.send('POST', `/game/matches/${matchId}/${action}`, body)
    const others = teams.flat().filter((userId) => userId !== this.name)

    if (this.#happens(status === 'lobby' && rematch_of ? 0.25 : 0.05))
      return post('leave', { user_id: this.name })
    if (status !== 'lobby') return this.#happens(0.25) && post('end', {})
    if (host !== this.name || others.length === 0) return undefined
    if (this.#happens(0.2))
      return post('leave', { user_id: pick(client.random, others), removed_by: this.name })
    return this.#happens(0.6) && post('start', { user_id: this.name })
  }

  #chooseNewGame(): object {
    const lobbies = [...this.#matches.values()].filter(({ status, code }) => status === 'lobby' && code)
    if (this.#happens(0.3)) return { queue: QUEUE }
    return lobbies.length > 0 && this.#happens(0.9)
      ? { lobby: pick(this.#client.random, lobbies).code }
      : { queue: QUEUE, lobby: 'new' }
  }

  async #repeat(shortestMs: number, longestMs: number, step: () => unknown): Promise<void> {
    for (;;) {
      await this.#client.pause(shortestMs, longestMs)
      await step()
    }
  }

  #happens(share: number): boolean {
    return this.#client.random.next() < share
  }
}

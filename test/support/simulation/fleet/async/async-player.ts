import { pick } from '../fleet-plan.ts'
import type { FleetWorld } from '../fleet-world.ts'
import { PlayerClient } from '../player-client.ts'
import type { AsyncHistory } from './async-history.ts'

export const QUEUE = 'daily'

const MOVE_SHARE = 0.35
const LEAVE_SHARE = 0.06
const ACCEPT_SHARE = 0.7
const SOCKET_SHARE = 0.3
/** With more open matches than this, a player only joins lobbies and rematches. */
const ENOUGH_MATCHES = 5
const MAX_TICKET_POLLS = 8

interface ListEntry {
  readonly match_id: string
  readonly status: string
  readonly left: readonly string[]
  readonly code?: string
  readonly turn?: readonly string[]
  readonly summary?: number
  readonly rematch_accepted?: readonly string[]
}

interface TicketView {
  readonly number: number
  readonly status?: string
  readonly match?: ListEntry
}

/** Visits the game in two tabs, which compete for the same tickets, seats and moves. */
export class AsyncPlayer {
  isOnline = false
  readonly #history: AsyncHistory
  readonly #client: PlayerClient<ListEntry>
  /** The lobby codes that any player has shared. */
  readonly #codes: string[]
  #openTabs = 0

  constructor(
    world: FleetWorld,
    history: AsyncHistory,
    name: string,
    origins: readonly string[],
    codes: string[],
  ) {
    this.#history = history
    this.#client = new PlayerClient(world, name, origins)
    this.#codes = codes
  }

  get name(): string {
    return this.#client.userId
  }

  get server(): string | undefined {
    const { socket } = this.#client
    return socket && new URL(socket.origin).hostname
  }

  get isIdle(): boolean {
    return this.#openTabs === 0
  }

  /** A tab whose request is still being retried stays open from the previous visit. */
  arrive(): void {
    this.isOnline = true
    while (this.#openTabs < 2) void this.#useTab()
  }

  depart(): void {
    this.isOnline = false
    this.#client.socket?.close()
  }

  async readList(): Promise<readonly ListEntry[]> {
    const openBefore = this.#history.openMatchIds(this.name)
    const { matches } = await this.#send<{ matches: ListEntry[] }>(
      'GET',
      `/game/players/${this.name}/matches`,
    )
    const listedIds = matches.map(({ match_id: matchId }) => matchId)
    this.#history.checkList(this.name, openBefore, listedIds)
    return matches
  }

  /** Creates a ticket, and polls it for a while. */
  async requestSeat(target: object): Promise<TicketView> {
    const path = `/game/players/${this.name}/ticket`
    const read = () => this.#send<TicketView>('GET', `${path}?allow_missing=true`)
    const number = (await read()).number + 1

    let ticket = await this.#send<TicketView>('PUT', path, { ...target, number })
    if (ticket.match && ticket.number < number) this.#history.count('existing seat returned')
    for (let polls = 0; ticket.status === 'waiting' && polls < MAX_TICKET_POLLS; polls++) {
      await this.#client.backOff()
      ticket = await read()
    }
    return ticket
  }

  async #useTab(): Promise<void> {
    const client = this.#client
    this.#openTabs++
    await client.pause(0, 3_000)

    while (this.isOnline) {
      const list = await this.readList()
      const open = list.filter(({ status, left }) => status !== 'ended' && !left.includes(this.name))
      if (!client.socket && this.#happens(SOCKET_SHARE)) await this.#watch(open)

      await this.#play(open)
      const ticket = this.isOnline ? await this.requestSeat(this.#chooseTarget(list, open)) : undefined
      if (ticket?.match?.code && !this.#codes.includes(ticket.match.code)) this.#codes.push(ticket.match.code)
      if (this.isOnline) await client.pause(1_000, 6_000)
    }
    this.#openTabs--
  }

  /** A watched match has a server that follows it, and that competes with the sweep for its timer. */
  async #watch(open: readonly ListEntry[]): Promise<void> {
    const client = this.#client
    const session = await this.#send<{ session_id: string }>('POST', '/game/start', { user_id: this.name })
    if (client.socket || !this.isOnline) return

    let isWatching = false
    void client.listen(session.session_id, ({ type }) => {
      if (type === 'match') this.#history.count('match watched')
      if (isWatching) return
      isWatching = true
      client.socket?.send({ type: 'watch_matches', ids: open.map(({ match_id: id }) => id), list: true })
    })
  }

  async #play(open: readonly ListEntry[]): Promise<void> {
    for (const { match_id: matchId, turn, summary = 0 } of open)
      if (turn?.includes(this.name) && this.#happens(MOVE_SHARE))
        await this.#client.move(matchId, {
          move: 1,
          state_version: summary,
          update_id: `${matchId}-${summary}`,
        })

    if (open.length === 0 || !this.#happens(LEAVE_SHARE)) return
    const { match_id: matchId } = pick(this.#client.random, open)
    await this.#send('POST', `/game/matches/${matchId}/leave`, { user_id: this.name })
  }

  /** The target can be a lobby that is full or has expired, or one in which the player already has a seat. */
  #chooseTarget(list: readonly ListEntry[], open: readonly ListEntry[]): object {
    const { random } = this.#client
    const ended = list.filter(({ status, left }) => status === 'ended' && left.length === 0)
    const offered = ended.find(({ rematch_accepted: userIds }) => userIds?.includes(this.name) === false)
    if (offered && this.#happens(ACCEPT_SHARE)) return { rematch_of: offered.match_id }

    const targets = [
      ...this.#codes.slice(-2).map((lobby) => ({ lobby })),
      ...ended.slice(0, 2).map(({ match_id: matchId }) => ({ rematch_of: matchId })),
    ]
    const isBusy = open.length > ENOUGH_MATCHES && targets.length > 0
    const newGames = [{ queue: QUEUE }, { queue: QUEUE }, { queue: QUEUE, lobby: 'new' }]
    return pick<object>(random, isBusy ? targets : [...targets, ...newGames])
  }

  #happens(share: number): boolean {
    return this.#client.random.next() < share
  }

  async #send<T>(method: 'GET' | 'POST' | 'PUT', path: string, body?: object): Promise<T> {
    return JSON.parse(await this.#client.send(method, path, body))
  }
}

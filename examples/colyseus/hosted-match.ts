// Everything that a game server needs from Gamemesh. This file does not depend on Colyseus or on the game.
import { randomUUID, timingSafeEqual } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

const LOCAL_URLS = 'http://localhost:8080,http://localhost:8081,http://localhost:8082'
/** List servers in several regions. A game server that can reach none of them counts as failed. */
const GAMEMESH_URLS = (process.env['GAMEMESH_URLS'] ?? LOCAL_URLS).split(',')
/**
 * Keep this well below `server_timeout_seconds`, so that a frozen Gamemesh server does not make this
 * server look silent.
 */
const REQUEST_TIMEOUT_MS = 3_000
const RETRY_DELAY_MS = 1_000
const READ_DELAY_MS = 200

export interface Member {
  user_id: string
  team: number
  skill: number
  data: unknown
  join_token: string
}

/** The body of the request that Gamemesh sends to the allocator. */
export interface Allocation {
  match_id: string
  epoch: number
  queue: string
  pool: string
  region: string
  teams: Omit<Member, 'team'>[][]
  server_token: string
  state: unknown
  state_version: number
}

export class HostedMatch {
  readonly #allocation: Allocation
  #stateVersion: number
  #urlIndex = 0
  #match: { version: number; members: Member[]; backfill: boolean }
  #reading: Promise<void> | undefined

  constructor(allocation: Allocation) {
    this.#allocation = allocation
    this.#stateVersion = allocation.state_version
    const members = allocation.teams.flatMap((players, team) => players.map((one) => ({ ...one, team })))
    this.#match = { version: 0, members, backfill: false }
  }

  /** The current members, as of the latest response from Gamemesh. */
  get members(): readonly Member[] {
    return this.#match.members
  }

  /** Returns the member who owns the join token, or undefined if the token is not valid. */
  async authenticate(joinToken: unknown): Promise<Member | undefined> {
    if (typeof joinToken !== 'string') return undefined
    if (!this.#findMember(joinToken)) {
      // The token may belong to a replacement. Unknown tokens share one delayed read.
      // Otherwise, forged tokens could use up this server's rate limit and block its heartbeats.
      this.#reading ??= sleep(READ_DELAY_MS)
        .then(() => this.#send('GET', ''))
        .catch(console.warn)
        .finally(() => (this.#reading = undefined))
      await this.#reading
    }
    return this.#findMember(joinToken)
  }

  /** If the allocator responded with 202, call this once the match has loaded. The players receive `server`. */
  async ready(server: unknown): Promise<void> {
    await this.#send('POST', '/ready', { server })
  }

  /**
   * Call this or `save` at least three times per `server_timeout_seconds`.
   * Otherwise, one player's report can replace this server.
   */
  async heartbeat(): Promise<void> {
    await this.#send('POST', '/heartbeat', {})
  }

  /** Call this at most once per second, and only after the previous save has finished. */
  async save(state: unknown): Promise<void> {
    // The update ID makes a retry safe if the save was applied but its response was lost.
    await this.#send('PUT', '/state', { state_version: this.#stateVersion, state, update_id: randomUUID() })
    this.#stateVersion += 1
  }

  async end(result: unknown): Promise<void> {
    await this.#send('POST', '/end', { result })
  }

  /** Lets the matcher fill the free seats. It sends no request if backfill is already open. */
  async openBackfill(): Promise<void> {
    if (!this.#match.backfill) await this.#send('PUT', '/backfill', { open: true })
  }

  /** Frees the player's seat. The player cannot rejoin. */
  async remove(userId: string): Promise<void> {
    await this.#send('POST', '/leave', { user_id: userId })
  }

  #findMember(joinToken: string): Member | undefined {
    const actual = Buffer.from(joinToken)
    return this.members.find(({ join_token }) => {
      const expected = Buffer.from(join_token)
      return actual.length === expected.length && timingSafeEqual(actual, expected)
    })
  }

  /**
   * Retries after network errors, 429 and 5xx, so that the game continues during a Gamemesh outage. It rejects on any
   * other error. After `superseded`, the match has ended or moved to another game server, and this server must stop.
   */
  async #send(method: string, path: string, body?: object): Promise<void> {
    const { match_id, server_token } = this.#allocation
    const headers = { authorization: `Bearer ${server_token}`, 'content-type': 'application/json' }
    for (let attempt = 1; ; attempt++) {
      const url = `${GAMEMESH_URLS[this.#urlIndex]}/game/matches/${match_id}${path}`
      const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
      const { status, text } = await fetch(url, {
        method,
        headers,
        body: body ? JSON.stringify(body) : null,
        signal,
      })
        .then(async (response) => ({ status: response.status, text: await response.text() }))
        .catch((error: unknown) => ({ status: 503, text: String(error) }))
      if (status === 200) {
        const match = JSON.parse(text)
        // The response to a heartbeat can be stale, and a replaced game server receives no members.
        if (match.members && match.version > this.#match.version) this.#match = match
        return
      }
      if (status !== 429 && status < 500) throw new Error(`${method} ${url} was rejected: ${text}`)
      console.warn(`${method} ${url} failed and will be retried: ${text}`)
      this.#urlIndex = (this.#urlIndex + 1) % GAMEMESH_URLS.length
      if (status === 429 || attempt % GAMEMESH_URLS.length === 0) await sleep(RETRY_DELAY_MS)
    }
  }
}

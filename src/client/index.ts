/// <reference lib="dom" />
import { checkMatchId, checkOptions, checkStart, checkToken, checkUrls } from './arguments.ts'
import { GamemeshError } from './errors.ts'
import type { GameTypes } from './game-types.ts'
import { newIdempotencyKey, retry } from './http.ts'
import { GameSession, hasEnded, type SessionState } from './session.ts'
import { type Region, Servers, type TokenSource } from './servers.ts'
import { SpectatedMatch, type SpectatedSnapshot, spectatePath } from './spectated-match.ts'
import { loadItem, saveItem } from './storage.ts'
import type { Ticket } from './ticket-request.ts'
import { rememberedTicket, ticketPath } from './tickets.ts'

export type { ChatMessage } from './chat.ts'
export { GamemeshError } from './errors.ts'
export type {
  GameTypes,
  LogDataOf,
  MoveOf,
  ProfileOf,
  ResultOf,
  SettingsOf,
  StateOf,
  SummaryOf,
} from './game-types.ts'
export { type Guest, type GuestOptions, loginAsGuest } from './guest.ts'
export type { LobbyUpdate, MatchPlayer } from './lobby.ts'
export type { ListedLobby, ListLobbiesOptions, LobbyPage } from './lobby-list.ts'
export { Match } from './match.ts'
export type { MatchEvents } from './match-events.ts'
export type { MatchEntry } from './match-list.ts'
export type { LogEntry, ReadLogOptions } from './match-log.ts'
export type { CreateLobbyOptions, LobbyOptions, PlayOptions } from './ticket-request.ts'
export { GameSession, type PlayerScore, type SessionEvents } from './session.ts'
export type { GuestStorage } from './saved-guests.ts'
export type { Region, TokenSource } from './servers.ts'
export { SpectatedMatch, type SpectatedMatchEvents } from './spectated-match.ts'

export interface ConnectOptions {
  /**
   * The player's token from your login service, or a function that returns a token. Required if `PLAYER_KEY` is set on
   * the servers. Pass a function so that the client can renew an expired token.
   */
  readonly token?: TokenSource
  /** Cancels the call when aborted. */
  readonly signal?: AbortSignal
}

export interface StartOptions {
  /**
   * The preferred region. If you omit this option, or if the region is full or unavailable, the nearest region is used.
   */
  readonly region?: string
  /** Cancels the call when aborted. */
  readonly signal?: AbortSignal
}

export interface SpectateOptions {
  /** Cancels the call, or stops watching, when aborted. */
  readonly signal?: AbortSignal
}

/**
 * Connects to a Gamemesh cluster and finds the region that is nearest to this client. Pass server addresses from
 * several sites, so that players can connect while a site is down. One reachable address is enough.
 *
 * @example
 * ```ts
 * const guest = await loginAsGuest('http://localhost:8080')
 * const client = await connect('http://localhost:8080', { token: guest.token })
 * const session = await client.start(guest.userId)
 * const match = await session.play('duel')
 * ```
 */
export async function connect(
  urls: string | readonly string[],
  options: ConnectOptions = {},
): Promise<Gamemesh> {
  // Check for WebSocket support now, because failing later in `start` would leave an orphaned session on the server.
  if (typeof WebSocket === 'undefined')
    throw new GamemeshError(
      'unsupported_runtime',
      'This runtime has no global WebSocket. Use a browser, or Node 26 or later.',
    )
  const addresses = checkUrls(urls)
  checkOptions(options)
  const { token, signal } = options
  if (token !== undefined && typeof token !== 'function') checkToken(token)
  const servers = new Servers(addresses, token)
  // Get a token now, even though measuring latency does not need one. A broken token function then fails here instead
  // of in `start`.
  await retry(() => servers.token(), signal)
  await retry(() => servers.measure(signal), signal)
  return new Gamemesh(servers)
}

/** A client for a Gamemesh cluster. Create one with `connect()`. */
export class Gamemesh {
  readonly #servers: Servers

  constructor(servers: Servers) {
    this.#servers = servers
  }

  /** The available regions, sorted by latency from lowest to highest. */
  get regions(): readonly Region[] {
    return this.#servers.regions
  }

  /**
   * Starts a session for a player and opens its live connection. After a page reload, this method returns the session
   * that the page had before. If the player has an active session elsewhere, the server's `ACTIVE_SESSION_POLICY`
   * determines the result. The type parameter, such as `typeof rules`, applies to all of the session's matches.
   *
   * @example
   * ```ts
   * import type * as rules from './rules.ts'
   *
   * const session = await client.start<typeof rules>(guest.userId)
   * ```
   */
  async start<Game extends GameTypes = GameTypes>(
    userId: string,
    options: StartOptions = {},
  ): Promise<GameSession<Game>> {
    checkOptions(options)
    const { region, signal } = options
    checkStart(userId, region)
    await this.#servers.refresh(signal)
    const body = { user_id: userId, region, latencies_ms: Object.fromEntries(this.#servers.latencies) }
    const order = () => this.#servers.ranked(region, true)
    const storageKey = `gamemesh ${userId}`
    // Save the idempotency key before sending the request, so that a reloaded page gets the same session
    // back.
    const start = (key: string) => {
      saveItem(storageKey, key)
      return this.#servers.request<SessionState>('POST', '/game/start', { body, key, signal, order })
    }
    let state = await start(loadItem(storageKey) ?? newIdempotencyKey())
    if (hasEnded(state.status)) state = await start(newIdempotencyKey())
    // Fetch the ticket only if this tab had an open ticket before a reload. A failed request is harmless, because the
    // live feed sends the ticket later.
    const ticket = rememberedTicket(userId)
      ? await this.#servers.request<Ticket>('GET', ticketPath(userId), { signal }).catch(() => undefined)
      : undefined
    signal?.throwIfAborted()
    return new GameSession(this.#servers, state, ticket)
  }

  /**
   * Watches a match or a lobby until it ends or you call `stop()`. It needs no session. Rejects with the code
   * `match_not_found` unless the match exists and its rules export `spectate`.
   */
  async spectate<Game extends GameTypes = GameTypes>(
    matchId: string,
    options: SpectateOptions = {},
  ): Promise<SpectatedMatch<Game>> {
    checkMatchId(matchId)
    checkOptions(options)

    const { signal } = options
    const snapshot = await this.#servers.request<SpectatedSnapshot>('GET', spectatePath(matchId), { signal })
    signal?.throwIfAborted()
    return new SpectatedMatch(this.#servers, snapshot, signal)
  }
}

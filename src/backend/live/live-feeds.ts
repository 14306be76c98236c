import { errorMessage } from '../../base/errors.ts'
import type { RequestContext } from '../../base/request-context.ts'
import { type Deadline, every, withDeadline } from '../../base/runtime-port.ts'
import type { PlayerState } from '../players/player.ts'
import type { SessionStore } from '../sessions/ports.ts'
import type { Session } from '../sessions/session.ts'
import {
  actsForAnyUser,
  type Caller,
  hasSameAccess,
  hasTokenExpired,
  sessionOwner,
} from '../../platform/http/callers.ts'
import { type AcceptSocket, guardSocket, type SocketListener } from '../../platform/http/sockets.ts'
import {
  parsingCost,
  type PlayerRateLimiter,
  RATE_LIMIT_EXCEEDED,
  readingCost,
} from '../auth/player-rate-limiter.ts'
import { problemCode, RequestRejectedError } from '../../platform/http/problems.ts'
import type { PlayerService } from '../players/player-service.ts'
import { MAX_BEST_PLAYERS } from '../api/schemas/player.ts'
import { Feed } from './feed.ts'
import { FollowedSessions, type FollowedSessionsDeps, SECOND_POLL_MS } from './followed-sessions.ts'
import type { FollowedTickets } from './followed-tickets.ts'
import type { ChangeListener } from './change-events.ts'
import { MAX_SOCKETS_PER_PLAYER, PlayerSockets } from './player-sockets.ts'
import { CLOSE, type FeedQuery, parseClientMessage, parseTokenMessage } from './protocol.ts'
import { ScoreSaver, type ScoreSaverDeps } from './score-saver.ts'
import { WatchedPlayers } from './watched-players.ts'

const MAX_FEEDS = 10_000
const TICK_MS = 1_000
const CALL_TIMEOUT_MS = 5_000
const PLAYERS_POLL_INTERVAL_MS = 10_000
/** The maximum number of individually watched players to read in one poll. */
const MAX_PLAYERS_PER_POLL = 1_000
/** The minimum interval between leaderboard reads. Clients that connect within the interval share one read. */
const LEADERBOARD_INTERVAL_MS = 1_000
const TOKEN_TIMEOUT_MS = 5_000
const DRAIN_DURATION_MS = 2_000
const DRAIN_STEP_MS = 100

export interface LiveFeedsDeps extends FollowedSessionsDeps, ScoreSaverDeps {
  readonly store: Pick<SessionStore, 'find' | 'keepAlive' | 'move'>
  readonly players: Pick<PlayerService, 'write' | 'read' | 'best'>
  readonly rateLimiter: PlayerRateLimiter
  /** Authenticates a token, and throws if the token is invalid. Undefined if authentication is off. */
  readonly identify?: (token: string) => Caller | Promise<Caller>
  readonly tickets?: Pick<FollowedTickets, 'add' | 'remove'> | undefined
  readonly maxFeeds?: number
}

/** Manages client WebSockets. Clients receive session and player updates, and send their scores. */
export class LiveFeeds implements Omit<ChangeListener, 'sessionsMoved' | 'ticketChanged'> {
  readonly #deps: LiveFeedsDeps
  readonly #feeds = new Set<Feed>()
  readonly #playerSockets = new PlayerSockets()
  readonly #sessions: FollowedSessions
  readonly #scores: ScoreSaver
  readonly #watchedPlayers: WatchedPlayers
  /** The next leaderboard read, or undefined if no read is waiting to start. */
  #nextLeaderboard: ReturnType<PlayerService['best']> | undefined
  #leaderboardReadAtMs = Number.NEGATIVE_INFINITY
  /** Players that were on the leaderboard at the last poll, or may have entered it since. */
  #rankedIds = new Set<string>()
  /** The lowest score on the leaderboard, or undefined if the leaderboard is not full. */
  #lowestRankedScore: bigint | undefined
  #pollCursor = 0
  #pollPlayersAtMs = 0
  readonly #stop = new AbortController()
  #loops: readonly Promise<void>[] = []

  constructor(deps: LiveFeedsDeps) {
    this.#deps = deps
    this.#sessions = new FollowedSessions(deps)
    this.#scores = new ScoreSaver(deps, this.#stop.signal)
    this.#watchedPlayers = new WatchedPlayers(deps.runtime)
  }

  get size(): number {
    return this.#feeds.size
  }

  start(): void {
    const { runtime } = this.#deps
    this.#loops = [
      every(
        runtime,
        this.#stop.signal,
        async () => this.#tick(),
        () => TICK_MS,
      ),
      every(
        runtime,
        this.#stop.signal,
        () => this.#pollPlayers(),
        () => TICK_MS,
      ),
    ]
  }

  /** Disconnects clients in small batches, so that their reconnects do not overload the other servers. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#loops)
    const perStep = Math.ceil((this.#feeds.size * DRAIN_STEP_MS) / DRAIN_DURATION_MS)
    while (this.#feeds.size > 0) {
      for (const feed of [...this.#feeds].slice(0, perStep)) {
        this.#evictFeed(feed, CLOSE.restart, 'the server is shutting down; connect to another server')
      }
      if (this.#feeds.size > 0) await this.#deps.runtime.sleep(DRAIN_STEP_MS)
    }
  }

  /** Checks that a client may subscribe to a session, and returns the callback that accepts its WebSocket. */
  async admit(
    sessionId: string,
    query: FeedQuery,
    caller: Caller,
    context: RequestContext,
  ): Promise<AcceptSocket> {
    const { maxFeeds = MAX_FEEDS } = this.#deps
    if (this.#stop.signal.aborted)
      throw new RequestRejectedError('shutting_down', 'Connect to another server.')
    if (this.#feeds.size >= maxFeeds && !this.#closeUnauthenticated())
      throw new RequestRejectedError(
        'overloaded',
        `All ${maxFeeds} live feeds are in use. Try another server.`,
      )
    // Start the probe now, so that it runs while the session is read.
    if (query.unreachable) void this.#deps.isSilent(query.unreachable)
    const isAllowed = !this.#needsToken(caller)
    const foundSession = isAllowed ? await this.#findSession(sessionId, caller, context.deadline) : undefined
    // The middleware cannot rate limit a request that has no token, so count the request against the session's player.
    if (foundSession && caller.kind === 'anonymous') this.#deps.rateLimiter.charge(foundSession.userId, 1)
    return (socket) => {
      const nowMs = this.#deps.runtime.monotonicNowMs()
      if (this.#feeds.size === 0) this.#pollPlayersAtMs = nowMs + SECOND_POLL_MS
      const feed = new Feed(socket, sessionId, caller, query, nowMs)
      this.#feeds.add(feed)
      if (foundSession) guardSocket(this.#deps.runtime, feed, () => this.#followSession(feed, foundSession))
      else guardSocket(this.#deps.runtime, feed, () => this.#waitForToken(feed))
      return this.#createSocketListener(feed)
    }
  }

  sessionChanged(sessionId: string, version: number): void {
    this.#sessions.changed(sessionId, version)
  }

  playerChanged(id: string, state: PlayerState): void {
    this.#watchedPlayers.playerChanged(id, state)
    // Track a player who may have entered the leaderboard, so that the next poll can detect the player's removal.
    const isRanked = this.#lowestRankedScore === undefined || state.score > this.#lowestRankedScore
    if (isRanked && this.#watchedPlayers.isAllWatched) this.#addRanked(id)
  }

  playerRemoved(id: string, timestamp: bigint): void {
    this.#watchedPlayers.playerRemoved(id, timestamp)
  }

  /** Notifies the session's feeds of a change that this server made. */
  sessionUpdated(session: Session): void {
    this.#sessions.update(session)
  }

  async #findSession(sessionId: string, caller: Caller, deadline: Deadline): Promise<Session> {
    const { store, runtime } = this.#deps
    const session = await store.find(sessionId, runtime.wallNowMs(), deadline, sessionOwner(caller))
    if (!session) throw new RequestRejectedError('session_not_found', `Session ${sessionId} was not found.`)
    return session
  }

  async #waitForToken(feed: Feed): Promise<void> {
    await this.#deps.runtime.sleep(TOKEN_TIMEOUT_MS, this.#stop.signal)
    if (this.#needsToken(feed.caller) && !this.#stop.signal.aborted)
      feed.close(CLOSE.unauthorized, 'the first message must be a token')
  }

  #followSession(feed: Feed, session: Session): void {
    const oldest = actsForAnyUser(feed.caller) ? undefined : this.#playerSockets.add(session.userId, feed)
    this.#sessions.add(feed, session)
    this.#deps.tickets?.add(feed, session.userId)
    if (oldest)
      this.#evictFeed(
        oldest,
        CLOSE.replaced,
        `replaced by a newer connection: each player is limited to ${MAX_SOCKETS_PER_PLAYER} connections per server`,
      )
  }

  /** Closes and removes the feed immediately, without waiting for the client's closing handshake. */
  #evictFeed(feed: Feed, code: number, reason: string): void {
    feed.close(code, reason)
    this.#removeFeed(feed)
  }

  #removeFeed(feed: Feed): void {
    feed.isOpen = false
    this.#feeds.delete(feed)
    this.#playerSockets.remove(feed)
    this.#watchedPlayers.remove(feed)
    this.#sessions.remove(feed)
    this.#deps.tickets?.remove(feed)
  }

  #createSocketListener(feed: Feed): SocketListener {
    const { runtime } = this.#deps
    return {
      message: (text) => this.#receiveMessage(feed, text),
      pong: () => {
        feed.lastReceivedAtMs = runtime.monotonicNowMs()
      },
      closed: () => this.#removeFeed(feed),
    }
  }

  #receiveMessage(feed: Feed, text: string): void | Promise<void> {
    if (!feed.isOpen) return
    // The per-second limit does not apply to players. Players are limited by a token bucket instead, which tolerates
    // the burst that follows a network stall.
    if (!feed.countMessage(this.#deps.runtime.monotonicNowMs()) && feed.playerId === undefined)
      return feed.close(CLOSE.tooManyMessages, 'too many messages; send at most 20 per second')
    if (!this.#needsToken(feed.caller)) return this.#handleMessage(feed, text)
    if (feed.authentication) return feed.authentication.then(() => this.#handleMessage(feed, text))
    const token = parseTokenMessage(text)
    if (token === undefined) return feed.close(CLOSE.unauthorized, 'the first message must be a token')
    feed.authentication = this.#authenticate(feed, token)
    return feed.authentication
  }

  #handleMessage(feed: Feed, text: string): void | Promise<void> {
    if (!feed.isOpen || !this.#tryCharge(feed, 1 + parsingCost(text.length))) return
    const message = parseClientMessage(text)
    switch (message.type) {
      case 'invalid':
        return feed.close(CLOSE.invalid, message.reason)
      case 'token':
        return this.#authenticate(feed, message.token)
      case 'ping':
        return feed.handlePing(message.nearest)
      case 'watch':
        return this.#watchPlayers(feed, message.players)
      default:
        return this.#scores.receive(feed, this.#sessions.activeSession(feed), message)
    }
  }

  /** Counts `units` against the player's rate limit. If the limit is exceeded, closes the feed and returns false. */
  #tryCharge(feed: Feed, units: number): boolean {
    if (feed.playerId === undefined || this.#deps.rateLimiter.tryCharge(feed.playerId, units)) return true
    feed.close(CLOSE.tooManyMessages, RATE_LIMIT_EXCEEDED)
    return false
  }

  /** Evicts the oldest unauthenticated feed, so that anonymous connections cannot lock out players. */
  #closeUnauthenticated(): boolean {
    const oldest = this.#feeds.values().find(({ caller }) => this.#needsToken(caller))
    // The client may be a real player whose token is still in flight, so use a close code that makes the client
    // reconnect.
    if (oldest) this.#evictFeed(oldest, CLOSE.restart, 'the server is full; connect to another server')
    return oldest !== undefined
  }

  #needsToken(caller: Caller): boolean {
    return this.#deps.identify !== undefined && caller.kind === 'anonymous'
  }

  async #authenticate(feed: Feed, token: string): Promise<void> {
    const { identify } = this.#deps
    if (!identify) return
    try {
      const caller = await identify(token)
      if (caller.kind !== 'player' && !actsForAnyUser(caller))
        throw new RequestRejectedError('unauthorized', 'A player, game server or operator token is required.')
      const isFirstToken = this.#needsToken(feed.caller)
      // The feed's subscriptions and limits were set up for its first caller.
      if (!isFirstToken && !hasSameAccess(caller, feed.caller))
        return feed.close(
          CLOSE.forbidden,
          'a new token must have the same role as the first; open a new socket',
        )
      if (isFirstToken && caller.kind === 'player') this.#deps.rateLimiter.charge(caller.userId, 1)
      const session = await this.#withTimeout((deadline) =>
        this.#findSession(feed.sessionId, caller, deadline),
      )
      feed.caller = caller
      if (isFirstToken && feed.isOpen) this.#followSession(feed, session)
    } catch (error) {
      const code = problemCode(error)
      if (code === 'internal') throw error
      if (code === 'session_not_found') feed.close(CLOSE.sessionNotFound, 'session not found')
      else if (code === 'unauthorized') feed.close(CLOSE.unauthorized, 'the token was rejected')
      else if (code === 'rate_limited') feed.close(CLOSE.tooManyMessages, RATE_LIMIT_EXCEEDED)
      else feed.close(CLOSE.restart, 'the token could not be verified; try again')
    }
  }

  async #watchPlayers(feed: Feed, players: 'all' | readonly string[]): Promise<void> {
    if (!this.#tryCharge(feed, readingCost(players === 'all' ? MAX_BEST_PLAYERS : players.length))) return
    this.#watchedPlayers.watch(feed, players)
    try {
      if (players === 'all') {
        const bestPlayers = await this.#getLeaderboard()
        this.#watchedPlayers.sendSnapshot(
          feed,
          bestPlayers.map(({ id, state }) => [id, state]),
        )
      } else
        this.#watchedPlayers.sendSnapshot(
          feed,
          await this.#withContext((context) => this.#deps.players.read(players, context)),
        )
    } catch (error) {
      // The next poll will read these players again.
      this.#logStoreFailure('failed to read watched players', error)
    }
  }

  /**
   * Returns the leaderboard from a read that starts after this call. A read that is already in flight could
   * miss changes made just before the client subscribed.
   */
  #getLeaderboard(): ReturnType<PlayerService['best']> {
    this.#nextLeaderboard ??= this.#readLeaderboard()
    return this.#nextLeaderboard
  }

  async #readLeaderboard(): ReturnType<PlayerService['best']> {
    const { players, runtime } = this.#deps
    const waitMs = Math.max(0, this.#leaderboardReadAtMs + LEADERBOARD_INTERVAL_MS - runtime.monotonicNowMs())
    await runtime.sleep(waitMs, this.#stop.signal)
    this.#nextLeaderboard = undefined
    this.#leaderboardReadAtMs = runtime.monotonicNowMs()
    const best = await this.#withContext((context) => players.best(MAX_BEST_PLAYERS, context))
    for (const { id } of best) this.#addRanked(id)
    this.#lowestRankedScore = best[MAX_BEST_PLAYERS - 1]?.state.score
    return best
  }

  #addRanked(id: string): void {
    if (this.#rankedIds.size < MAX_PLAYERS_PER_POLL) this.#rankedIds.add(id)
  }

  #tick(): void {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    const wallMs = this.#deps.runtime.wallNowMs()
    for (const feed of this.#feeds) {
      if (hasTokenExpired(feed.caller, wallMs))
        feed.close(CLOSE.unauthorized, 'the token expired or was revoked; use a new one')
      if (feed.isOpen) guardSocket(this.#deps.runtime, feed, () => feed.tick(nowMs))
    }
    this.#sessions.tick(nowMs)
  }

  async #pollPlayers(): Promise<void> {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    if (!this.#watchedPlayers.hasWatchers || nowMs < this.#pollPlayersAtMs) return
    this.#pollPlayersAtMs = nowMs + PLAYERS_POLL_INTERVAL_MS
    try {
      if (this.#watchedPlayers.isAllWatched) await this.#pollLeaderboard()
      const watchedIds = this.#watchedPlayers.watchedIds
      if (this.#pollCursor >= watchedIds.length) this.#pollCursor = 0
      const batch = watchedIds.slice(this.#pollCursor, this.#pollCursor + MAX_PLAYERS_PER_POLL)
      this.#pollCursor += batch.length
      await this.#refreshPlayers(batch)
    } catch (error) {
      this.#logStoreFailure('failed to read watched players', error)
    }
  }

  async #pollLeaderboard(): Promise<void> {
    const best = await this.#getLeaderboard()
    for (const { id, state } of best) this.#watchedPlayers.playerChanged(id, state)
    // If a player dropped off the leaderboard, check whether the player was removed.
    const ranked = new Set(best.map(({ id }) => id))
    const unranked = [...this.#rankedIds].filter((id) => !ranked.has(id))
    this.#rankedIds = ranked
    if (unranked.length === 0) return
    await this.#refreshPlayers(unranked).catch((error: unknown) => {
      for (const id of unranked) this.#addRanked(id)
      throw error
    })
  }

  #refreshPlayers(ids: readonly string[]): Promise<void> {
    return this.#watchedPlayers.refresh(ids, () =>
      this.#withContext((context) => this.#deps.players.read(ids, context)),
    )
  }

  /** Logs a store failure. Unexpected errors are rethrown, because retrying would hide the bug. */
  #logStoreFailure(message: string, error: unknown): void {
    if (problemCode(error) === 'internal') throw error
    this.#deps.log.debug(message, { error: errorMessage(error) })
  }

  #withContext<T>(work: (context: RequestContext) => Promise<T>): Promise<T> {
    const { runtime, log } = this.#deps
    return this.#withTimeout((deadline) => work({ requestId: runtime.newId(), deadline, log }))
  }

  #withTimeout<T>(work: (deadline: Deadline) => Promise<T>): Promise<T> {
    return withDeadline(this.#deps.runtime, CALL_TIMEOUT_MS, work)
  }
}

import { errorMessage } from '../../base/errors.ts'
import type { RequestContext } from '../../base/request-context.ts'
import { type Deadline, every, withDeadline } from '../../base/runtime-port.ts'
import type { PlayerState } from '../players/player.ts'
import type { SessionStore } from '../sessions/ports.ts'
import type { Session } from '../sessions/session.ts'
import { type Caller, hasTokenEnded } from '../../platform/http/callers.ts'
import { ownerOf } from '../../platform/http/callers.ts'
import type { AcceptSocket, SocketListener } from '../../platform/http/sockets.ts'
import {
  parsingCost,
  type PlayerRateLimiter,
  RATE_LIMIT_EXCEEDED,
  readingCost,
} from '../auth/player-rate-limiter.ts'
import { problemCode, RequestRejectedError } from '../../platform/http/problems.ts'
import type { PlayerService } from '../players/player-service.ts'
import { MAX_BEST_PLAYERS } from '../api/schemas/player.ts'
import { guardSocket } from '../../platform/http/sockets.ts'
import { Feed } from './feed.ts'
import { FollowedSessions, type FollowedSessionsDeps, SECOND_POLL_MS } from './followed-sessions.ts'
import type { NewsReader } from './change-events.ts'
import { MAX_SOCKETS_PER_PLAYER, PlayerSockets } from './player-sockets.ts'
import {
  CLOSE,
  PONG_MESSAGE,
  readClientMessage,
  readToken,
  savedMessage,
  type ScoreMessage,
  updateIn,
} from './protocol.ts'
import { WatchedPlayers } from './watched-players.ts'

const MAX_FEEDS = 10_000
const ROUND_MS = 1_000
const CALL_TIMEOUT_MS = 5_000
const PLAYERS_POLL_INTERVAL_MS = 10_000
/** Of the players that are watched by name, at each look. */
const MAX_PLAYERS_PER_LOOK = 1_000
/** Many clients that come at once share one ranking. */
const RANKING_INTERVAL_MS = 1_000
const TOKEN_WITHIN_MS = 5_000
const STOPPING_MS = 2_000
const STOP_STEP_MS = 100

export interface LiveFeedsDeps extends FollowedSessionsDeps {
  readonly store: Pick<SessionStore, 'find' | 'keepAlive' | 'move'>
  readonly players: Pick<PlayerService, 'write' | 'read' | 'best'>
  readonly rateLimiter: PlayerRateLimiter
  /** Throws for a token that proves nothing. Absent in an open cluster: tokens are ignored. */
  readonly identify?: (token: string) => Caller | Promise<Caller>
  readonly maxFeeds?: number
}

/** The WebSockets of clients: each follows one session, tells scores and watches players. */
export class LiveFeeds implements Omit<NewsReader, 'sessionsMoved'> {
  readonly #parts: LiveFeedsDeps
  readonly #feeds = new Set<Feed>()
  readonly #playerSockets = new PlayerSockets()
  readonly #sessions: FollowedSessions
  readonly #watched: WatchedPlayers
  /** The next ranking, while its turn has not come. */
  #ranking: ReturnType<Pick<PlayerService, 'write' | 'read' | 'best'>['best']> | undefined
  #rankedAtMs = Number.NEGATIVE_INFINITY
  #nextPlayer = 0
  #pollPlayersAtMs = 0
  readonly #stop = new AbortController()
  #loops: readonly Promise<void>[] = []

  constructor(parts: LiveFeedsDeps) {
    this.#parts = parts
    this.#sessions = new FollowedSessions(parts)
    this.#watched = new WatchedPlayers(parts.runtime)
  }

  get size(): number {
    return this.#feeds.size
  }

  start(): void {
    const { runtime } = this.#parts
    this.#loops = [
      every(
        runtime,
        this.#stop.signal,
        async () => this.#round(),
        () => ROUND_MS,
      ),
      every(
        runtime,
        this.#stop.signal,
        () => this.#lookAtPlayers(),
        () => ROUND_MS,
      ),
    ]
  }

  /** Sends the clients to other servers, a few at a time so that these are not overrun. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#loops)
    const perStep = Math.ceil((this.#feeds.size * STOP_STEP_MS) / STOPPING_MS)
    while (this.#feeds.size > 0) {
      for (const feed of [...this.#feeds].slice(0, perStep)) {
        this.#evict(feed, CLOSE.restart, 'this server stops: connect to another one')
      }
      if (this.#feeds.size > 0) await this.#parts.runtime.sleep(STOP_STEP_MS)
    }
  }

  /**
   * Admits a client to the feed of a session. An anonymous one has to send its token first. `after` is the version that the client
   * knows. Rejects if there is no such session.
   */
  async admit(
    sessionId: string,
    after: number,
    caller: Caller,
    context: RequestContext,
  ): Promise<AcceptSocket> {
    const { maxFeeds = MAX_FEEDS } = this.#parts
    if (this.#stop.signal.aborted) throw new RequestRejectedError('shutting_down', 'ask another server')
    if (this.#feeds.size >= maxFeeds && !this.#closeUnauthenticated())
      throw new RequestRejectedError('overloaded', `this server has ${maxFeeds} live feeds: ask another one`)
    const isKnown = !this.#needsToken(caller)
    const found = isKnown ? await this.#find(sessionId, caller, context.deadline) : undefined
    // The request pipeline has charged a player with a token. In an open cluster only the session identifies the player.
    if (found && caller.kind === 'anonymous') this.#parts.rateLimiter.charge(found.userId, 1)
    return (socket) => {
      const nowMs = this.#parts.runtime.monotonicNowMs()
      if (this.#feeds.size === 0) this.#pollPlayersAtMs = nowMs + SECOND_POLL_MS
      const feed = new Feed(socket, sessionId, caller, after, nowMs)
      this.#feeds.add(feed)
      if (found) guardSocket(this.#parts.runtime, feed, () => this.#follow(feed, found))
      else guardSocket(this.#parts.runtime, feed, () => this.#waitForToken(feed))
      return this.#listener(feed)
    }
  }

  sessionChanged(sessionId: string, version: number): void {
    this.#sessions.changed(sessionId, version)
  }

  playerChanged(id: string, state: PlayerState): void {
    this.#watched.changed(id, state)
  }

  /** This server has decided about the session. */
  sessionSeen(session: Session): void {
    this.#sessions.seen(session)
  }

  async #find(sessionId: string, caller: Caller, deadline: Deadline): Promise<Session> {
    const { store, runtime } = this.#parts
    const session = await store.find(sessionId, runtime.wallNowMs(), deadline, ownerOf(caller))
    if (!session) throw new RequestRejectedError('session_not_found', `there is no session ${sessionId}`)
    return session
  }

  async #waitForToken(feed: Feed): Promise<void> {
    await this.#parts.runtime.sleep(TOKEN_WITHIN_MS, this.#stop.signal)
    if (this.#needsToken(feed.caller) && !this.#stop.signal.aborted)
      feed.close(CLOSE.unauthorized, 'the first message has to be a token')
  }

  #follow(feed: Feed, session: Session): void {
    const oldest = feed.caller.kind === 'operator' ? undefined : this.#playerSockets.add(session.userId, feed)
    this.#sessions.add(feed, session)
    if (oldest)
      this.#evict(
        oldest,
        CLOSE.replaced,
        `replaced by a newer socket: a player can have ${MAX_SOCKETS_PER_PLAYER} per server`,
      )
  }

  /** Frees the feed's slot at once, without waiting for the client to complete the closing handshake. */
  #evict(feed: Feed, code: number, reason: string): void {
    feed.close(code, reason)
    this.#leave(feed)
  }

  #leave(feed: Feed): void {
    feed.isOpen = false
    this.#feeds.delete(feed)
    this.#playerSockets.remove(feed)
    this.#watched.leave(feed)
    this.#sessions.leave(feed)
  }

  // --- messages of clients

  #listener(feed: Feed): SocketListener {
    const { runtime } = this.#parts
    return {
      message: (text) => this.#receive(feed, text),
      answered: () => {
        feed.heardAtMs = runtime.monotonicNowMs()
      },
      closed: () => this.#leave(feed),
    }
  }

  #receive(feed: Feed, text: string): void | Promise<void> {
    if (!feed.isOpen) return
    // A player has the rate limit instead, whose burst absorbs the messages that a network stall has delayed.
    if (!feed.hear(this.#parts.runtime.monotonicNowMs()) && feed.playerId === undefined)
      return feed.close(CLOSE.tooManyMessages, 'too many messages: at most 20 in a second')
    if (!this.#needsToken(feed.caller)) return this.#handle(feed, text)
    if (feed.proof) return feed.proof.then(() => this.#handle(feed, text))
    const token = readToken(text)
    if (token === undefined) return feed.close(CLOSE.unauthorized, 'the first message has to be a token')
    feed.proof = this.#authenticate(feed, token)
    return feed.proof
  }

  #handle(feed: Feed, text: string): void | Promise<void> {
    if (!feed.isOpen || !this.#charge(feed, 1 + parsingCost(text.length))) return
    const message = readClientMessage(text)
    switch (message.type) {
      case 'invalid':
        return feed.close(CLOSE.invalid, message.reason)
      case 'token':
        return this.#authenticate(feed, message.token)
      case 'ping':
        return feed.send('pong', PONG_MESSAGE)
      case 'watch':
        return this.#watch(feed, message.players)
      default:
        if (feed.caller.kind === 'operator' && feed.caller.readOnly)
          return feed.close(CLOSE.forbidden, 'this token can only read')
        feed.score = feed.score && !('metadata' in message) ? { ...feed.score, ...message } : message
        return this.#storeScore(feed)
    }
  }

  /** Closes the feed, and returns false, if its player is over the rate limit. */
  #charge(feed: Feed, units: number): boolean {
    if (feed.playerId === undefined || this.#parts.rateLimiter.tryCharge(feed.playerId, units)) return true
    feed.close(CLOSE.tooManyMessages, RATE_LIMIT_EXCEEDED)
    return false
  }

  /** Strangers must not take the places of players: the first one without a token goes. */
  #closeUnauthenticated(): boolean {
    const first = this.#feeds.values().find(({ caller }) => this.#needsToken(caller))
    // Not as unauthorized: its token may be on its way.
    if (first) this.#evict(first, CLOSE.restart, 'this server is full: connect to another one')
    return first !== undefined
  }

  #needsToken(caller: Caller): boolean {
    return this.#parts.identify !== undefined && caller.kind === 'anonymous'
  }

  async #authenticate(feed: Feed, token: string): Promise<void> {
    const { identify } = this.#parts
    if (!identify) return
    try {
      const caller = await identify(token)
      if (caller.kind !== 'player' && caller.kind !== 'operator')
        throw new RequestRejectedError('unauthorized', 'the token is not one of a player')
      const isNew = this.#needsToken(feed.caller)
      if (isNew && caller.kind === 'player') this.#parts.rateLimiter.charge(caller.userId, 1)
      const session = await this.#inTime((deadline) => this.#find(feed.sessionId, caller, deadline))
      feed.caller = caller
      if (isNew && feed.isOpen) this.#follow(feed, session)
    } catch (error) {
      const code = problemCode(error)
      if (code === 'internal') throw error
      if (code === 'session_not_found') feed.close(CLOSE.sessionNotFound, 'there is no such session')
      else if (code === 'unauthorized') feed.close(CLOSE.unauthorized, 'the token is refused')
      else if (code === 'rate_limited') feed.close(CLOSE.tooManyMessages, RATE_LIMIT_EXCEEDED)
      else feed.close(CLOSE.restart, 'the token could not be checked: try again')
    }
  }

  async #watch(feed: Feed, players: 'all' | readonly string[]): Promise<void> {
    if (!this.#charge(feed, readingCost(players === 'all' ? MAX_BEST_PLAYERS : players.length))) return
    this.#watched.watch(feed, players)
    try {
      if (players === 'all') {
        const best = await this.#best()
        this.#watched.show(
          feed,
          best.map(({ id, state }) => [id, state]),
        )
      } else
        this.#watched.show(
          feed,
          await this.#withContext((context) => this.#parts.players.read(players, context)),
        )
    } catch (error) {
      // The next poll brings them.
      this.#logStoreFailure('the watched players could not be read', error)
    }
  }

  /** Read after the call: a client that has just come has missed the changes before it. */
  #best(): ReturnType<Pick<PlayerService, 'write' | 'read' | 'best'>['best']> {
    this.#ranking ??= this.#readRanking()
    return this.#ranking
  }

  async #readRanking(): ReturnType<Pick<PlayerService, 'write' | 'read' | 'best'>['best']> {
    const { players, runtime } = this.#parts
    const waitMs = Math.max(0, this.#rankedAtMs + RANKING_INTERVAL_MS - runtime.monotonicNowMs())
    await runtime.sleep(waitMs, this.#stop.signal)
    this.#ranking = undefined
    this.#rankedAtMs = runtime.monotonicNowMs()
    return this.#withContext((context) => players.best(MAX_BEST_PLAYERS, context))
  }

  /** One write at a time, so that the newest score is the last one. A failed write is repeated as long as the client is there. */
  async #storeScore(feed: Feed): Promise<void> {
    const userId = this.#sessions.activeUserOf(feed)
    if (feed.isStoring || userId === undefined) return
    feed.isStoring = true
    while (feed.score) {
      const message: ScoreMessage = feed.score
      const { write } = message
      const order = write === undefined ? {} : { order: { sessionId: feed.sessionId, number: write } }
      try {
        const { supersededBy } = await this.#withContext((context) =>
          this.#parts.players.write(userId, { ...updateIn(message), ...order }, context),
        )
        if (feed.score === message) feed.score = undefined
        if (write !== undefined) feed.send('saved', savedMessage(write, supersededBy))
      } catch (error) {
        this.#logStoreFailure('a score is not stored yet', error)
        // The client sends it again, to another server.
        if (!feed.isOpen || this.#stop.signal.aborted) break
        await this.#parts.runtime.sleep(ROUND_MS, this.#stop.signal)
      }
    }
    feed.isStoring = false
  }

  // --- what happens without the clients

  #round(): void {
    const nowMs = this.#parts.runtime.monotonicNowMs()
    const wallMs = this.#parts.runtime.wallNowMs()
    for (const feed of this.#feeds) {
      if (hasTokenEnded(feed.caller, wallMs))
        feed.close(CLOSE.unauthorized, 'the token has ended: send a new one in time')
      if (feed.isOpen) guardSocket(this.#parts.runtime, feed, () => feed.tick(nowMs))
    }
    this.#sessions.tick(nowMs)
  }

  async #lookAtPlayers(): Promise<void> {
    const nowMs = this.#parts.runtime.monotonicNowMs()
    if (!this.#watched.hasWatchers || nowMs < this.#pollPlayersAtMs) return
    this.#pollPlayersAtMs = nowMs + PLAYERS_POLL_INTERVAL_MS
    try {
      if (this.#watched.isAllWatched)
        for (const { id, state } of await this.#best()) this.#watched.changed(id, state)
      const names = this.#watched.names
      if (this.#nextPlayer >= names.length) this.#nextPlayer = 0
      const some = names.slice(this.#nextPlayer, this.#nextPlayer + MAX_PLAYERS_PER_LOOK)
      this.#nextPlayer += some.length
      const states = await this.#withContext((context) => this.#parts.players.read(some, context))
      for (const [id, state] of states) this.#watched.changed(id, state)
    } catch (error) {
      this.#logStoreFailure('the watched players could not be read', error)
    }
  }

  /** Rethrows a bug, which a retry would only hide. */
  #logStoreFailure(message: string, error: unknown): void {
    if (problemCode(error) === 'internal') throw error
    this.#parts.log.debug(message, { error: errorMessage(error) })
  }

  #withContext<T>(work: (context: RequestContext) => Promise<T>): Promise<T> {
    const { runtime, log } = this.#parts
    return this.#inTime((deadline) => work({ requestId: runtime.newId(), deadline, log }))
  }

  #inTime<T>(work: (deadline: Deadline) => Promise<T>): Promise<T> {
    return withDeadline(this.#parts.runtime, CALL_TIMEOUT_MS, work)
  }
}

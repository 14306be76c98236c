import { errorMessage } from '../../base/errors.ts'
import type { RequestContext } from '../../base/request-context.ts'
import { type Deadline, every, withDeadline } from '../../base/runtime-port.ts'
import type { PlayerState } from '../../players/player.ts'
import type { SessionStore } from '../../sessions/ports.ts'
import type { Session } from '../../sessions/session.ts'
import { type Caller, hasTokenEnded } from '../access/callers.ts'
import { ownerOf } from '../access/check-caller.ts'
import type { AcceptSocket, SocketListener } from '../messages.ts'
import { problemCode, RequestRefusedError } from '../problems.ts'
import type { PlayersPort } from '../routes/player-routes.ts'
import { MAX_BEST_PLAYERS } from '../schema/player.ts'
import { Feed } from './feed.ts'
import { FollowedSessions, type FollowedSessionsParts } from './followed-sessions.ts'
import type { NewsReader } from './news.ts'
import {
  CLOSE,
  type ClientMessage,
  PONG_MESSAGE,
  readClientMessage,
  savedMessage,
  type ScoreMessage,
  updateIn,
} from './protocol.ts'
import { WatchedPlayers } from './watched-players.ts'

const MAX_FEEDS = 10_000
const ROUND_MS = 1_000
const CALL_TIMEOUT_MS = 5_000
const PLAYERS_LOOK_INTERVAL_MS = 10_000
/** Of the players that are watched by name, at each look. */
const MAX_PLAYERS_PER_LOOK = 1_000
/** Many clients that come at once share one ranking. */
const RANKING_INTERVAL_MS = 1_000
const TOKEN_WITHIN_MS = 5_000
const STOPPING_MS = 2_000
const STOP_STEP_MS = 100

export interface LiveFeedsParts extends FollowedSessionsParts {
  readonly store: Pick<SessionStore, 'find' | 'keepAlive' | 'move'>
  readonly players: PlayersPort
  /** Throws for a token that proves nothing. Absent in an open cluster: tokens are ignored. */
  readonly identify?: (token: string) => Caller | Promise<Caller>
  readonly maxFeeds?: number
}

/** The WebSockets of clients: each follows one session, tells scores and watches players. */
export class LiveFeeds implements Omit<NewsReader, 'sessionsMoved'> {
  readonly #parts: LiveFeedsParts
  readonly #feeds = new Set<Feed>()
  readonly #sessions: FollowedSessions
  readonly #watched: WatchedPlayers
  /** The next ranking, while its turn has not come. */
  #ranking: ReturnType<PlayersPort['best']> | undefined
  #rankedAtMs = Number.NEGATIVE_INFINITY
  #nextPlayer = 0
  readonly #stop = new AbortController()
  #loops: readonly Promise<void>[] = []

  constructor(parts: LiveFeedsParts) {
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
        () => PLAYERS_LOOK_INTERVAL_MS,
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
        feed.close(CLOSE.restart, 'this server stops: connect to another one')
        this.#leave(feed)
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
    if (this.#stop.signal.aborted) throw new RequestRefusedError('shutting_down', 'ask another server')
    if (this.#feeds.size >= maxFeeds && !this.#closeUnproven())
      throw new RequestRefusedError('overloaded', `this server has ${maxFeeds} live feeds: ask another one`)
    const isKnown = !this.#needsToken(caller)
    const found = isKnown ? await this.#find(sessionId, caller, context.deadline) : undefined
    return (socket) => {
      const nowMs = this.#parts.runtime.monotonicNowMs()
      const feed = new Feed(socket, sessionId, caller, after, nowMs)
      this.#feeds.add(feed)
      if (found) this.#sessions.add(feed, found)
      else this.#waitForToken(feed)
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
    if (!session) throw new RequestRefusedError('session_not_found', `there is no session ${sessionId}`)
    return session
  }

  #waitForToken(feed: Feed): void {
    void this.#parts.runtime.sleep(TOKEN_WITHIN_MS, this.#stop.signal).then(() => {
      if (this.#needsToken(feed.caller) && !this.#stop.signal.aborted)
        feed.close(CLOSE.unauthorized, 'the first message has to be a token')
    })
  }

  #leave(feed: Feed): void {
    feed.isOpen = false
    this.#feeds.delete(feed)
    this.#watched.leave(feed)
    this.#sessions.leave(feed)
  }

  // --- messages of clients

  #listener(feed: Feed): SocketListener {
    const { runtime } = this.#parts
    return {
      message: (text) => {
        if (!feed.isOpen) return
        if (!feed.hear(runtime.monotonicNowMs()))
          return feed.close(CLOSE.tooManyMessages, 'too many messages: at most 20 in a second')
        const message = readClientMessage(text)
        if (!message) return feed.close(CLOSE.invalid, 'the message is not valid')
        if (message.type === 'token') feed.proof = this.#authenticate(feed, message.token)
        else if (!this.#needsToken(feed.caller)) this.#handle(feed, message)
        else if (!feed.proof) feed.close(CLOSE.unauthorized, 'the first message has to be a token')
        else void feed.proof.then(() => feed.isOpen && this.#handle(feed, message))
      },
      answered: () => {
        feed.heardAtMs = runtime.monotonicNowMs()
      },
      closed: () => this.#leave(feed),
    }
  }

  #handle(feed: Feed, message: Exclude<ClientMessage, { type: 'token' }>): void {
    switch (message.type) {
      case 'ping':
        return feed.send('pong', PONG_MESSAGE)
      case 'watch':
        return void this.#watch(feed, message.players)
      default:
        if (feed.caller.kind === 'operator' && feed.caller.readOnly)
          return feed.close(CLOSE.forbidden, 'this token can only read')
        feed.score = feed.score && !('metadata' in message) ? { ...feed.score, ...message } : message
        return void this.#storeScore(feed)
    }
  }

  /** Strangers must not take the places of players: the first one without a token goes. */
  #closeUnproven(): boolean {
    const first = this.#feeds.values().find(({ caller }) => this.#needsToken(caller))
    // Not as unauthorized: its token may be on its way.
    first?.close(CLOSE.restart, 'this server is full: connect to another one')
    if (first) this.#leave(first)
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
        throw new RequestRefusedError('unauthorized', 'the token is not one of a player')
      const session = await this.#inTime((deadline) => this.#find(feed.sessionId, caller, deadline))
      const isNew = this.#needsToken(feed.caller)
      feed.caller = caller
      if (isNew && feed.isOpen) this.#sessions.add(feed, session)
    } catch (error) {
      const code = problemCode(error)
      if (code === 'session_not_found') feed.close(CLOSE.sessionNotFound, 'there is no such session')
      else if (code === 'unauthorized') feed.close(CLOSE.unauthorized, 'the token is refused')
      else feed.close(CLOSE.restart, 'the token could not be checked: try again')
    }
  }

  async #watch(feed: Feed, players: 'all' | readonly string[]): Promise<void> {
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
      // The next look brings them.
      this.#parts.log.debug('the watched players could not be read', { error: errorMessage(error) })
    }
  }

  /** Read after the call: a client that has just come has missed the changes before it. */
  #best(): ReturnType<PlayersPort['best']> {
    this.#ranking ??= this.#readRanking()
    return this.#ranking
  }

  async #readRanking(): ReturnType<PlayersPort['best']> {
    const { players, runtime } = this.#parts
    const waitMs = Math.max(0, this.#rankedAtMs + RANKING_INTERVAL_MS - runtime.monotonicNowMs())
    await runtime.sleep(waitMs, this.#stop.signal)
    this.#ranking = undefined
    this.#rankedAtMs = runtime.monotonicNowMs()
    return this.#withContext((context) => players.best(MAX_BEST_PLAYERS, context))
  }

  /** One write at a time, so that the newest score is the last one. A failed write is repeated as long as the client is there. */
  async #storeScore(feed: Feed): Promise<void> {
    const userId = this.#sessions.userOf(feed)
    if (feed.isStoring || userId === undefined) return
    feed.isStoring = true
    while (feed.score) {
      const message: ScoreMessage = feed.score
      const { write } = message
      const order = write === undefined ? {} : { order: { sessionId: feed.sessionId, number: write } }
      try {
        await this.#withContext((context) =>
          this.#parts.players.write(userId, { ...updateIn(message), ...order }, context),
        )
        if (feed.score === message) feed.score = undefined
        if (write !== undefined) feed.send('saved', savedMessage(write))
      } catch (error) {
        this.#parts.log.debug('a score is not stored yet', { error: errorMessage(error) })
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
      if (feed.isOpen) feed.tick(nowMs)
    }
    this.#sessions.tick(nowMs)
  }

  async #lookAtPlayers(): Promise<void> {
    if (!this.#watched.hasWatchers) return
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
      this.#parts.log.debug('the watched players could not be read', { error: errorMessage(error) })
    }
  }

  #withContext<T>(work: (context: RequestContext) => Promise<T>): Promise<T> {
    const { runtime, log } = this.#parts
    return this.#inTime((deadline) => work({ requestId: runtime.newId(), deadline, log }))
  }

  #inTime<T>(work: (deadline: Deadline) => Promise<T>): Promise<T> {
    return withDeadline(this.#parts.runtime, CALL_TIMEOUT_MS, work)
  }
}

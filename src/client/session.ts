import { check, checkMetadata, checkPlayers } from './arguments.ts'
import { Connection } from './connection.ts'
import { GamemeshError } from './errors.ts'
import { RETRY_BUDGET_MS, withTimeout } from './http.ts'
import { Outbox, type ScoreMessage, type WatchMessage } from './outbox.ts'
import type { Servers } from './servers.ts'

/** A player's score and metadata. Scores above 2^53 are rounded, like any JavaScript number. */
export interface Player {
  readonly id: string
  readonly score: number
  readonly metadata?: Readonly<Record<string, unknown>>
}

/** The events that you can listen for with `GameSession.on()`, and their payloads. */
export interface SessionEvents {
  /**
   * A watched player's score changed. When you start watching, this also fires with each player's current
   * score.
   */
  player: Player
  /** A watched player's score was deleted. */
  removed: { readonly id: string }
  /** The server rejected a score, for example because only game servers can write scores. It is not resent. */
  error: GamemeshError
  /**
   * The session moved to another region. `pausedMs` is how long this client was disconnected during the move.
   */
  moved: { readonly from: string; readonly to: string; readonly pausedMs: number }
  /**
   * The connection state changed. The game can keep running while the client reconnects, because the client sends the
   * latest score once it is connected again.
   */
  state: { readonly now: 'live' | 'reconnecting' }
  /**
   * This client has stopped and will not reconnect. `why` is one of:
   *
   * - `exited`: you called `exit()`, or the player started a session elsewhere.
   * - `expired` or `not_found`: the session no longer exists or is no longer active.
   * - `refused`: the server rejected the player's token. The session is still active.
   * - `replaced`: the player opened too many newer connections. The session is still active.
   */
  ended: { readonly why: 'exited' | 'expired' | 'not_found' | 'refused' | 'replaced' }
}

export interface SessionState {
  readonly session_id: string
  readonly user_id: string
  readonly region: string
  readonly status: 'active' | 'exited' | 'expired'
  readonly version?: number
  readonly url?: string
}

interface ExitResponse {
  readonly status: 'exited' | 'expired'
}

type Listeners = { [K in keyof SessionEvents]: Set<(event: SessionEvents[K]) => void> }

interface Message {
  readonly type: string
  readonly players?: readonly Player[]
  readonly removed?: readonly string[]
  readonly code: string
  readonly detail: string
  readonly write?: number
  readonly superseded_by?: number
}

/**
 * If the session changes regions within this time after a reconnect, the region change is assumed to have caused the
 * disconnect.
 */
const MOVE_WINDOW_MS = 30_000

const CHECK_TIMEOUT_MS = 5_000

/** Maps WebSocket close codes to `ended` reasons. See docs/client.md for all close codes. */
const END_REASONS: Readonly<Record<number, SessionEvents['ended']['why']>> = {
  1000: 'exited',
  4404: 'not_found',
  4409: 'replaced',
}

/**
 * A player's live session. It reconnects automatically and follows the session when it moves to another
 * region. Create one with `Gamemesh.start()`.
 */
export class GameSession {
  readonly id: string
  readonly userId: string
  readonly #servers: Servers
  readonly #connection: Connection
  readonly #outbox = new Outbox((message): boolean => this.#connection.send(message))
  readonly #listeners: Listeners = {
    player: new Set(),
    removed: new Set(),
    error: new Set(),
    moved: new Set(),
    state: new Set(),
    ended: new Set(),
  }
  #state: SessionState
  #isLive = false
  readonly #stop = new AbortController()
  #watch: WatchMessage | undefined
  /** The latest score, kept until the server acknowledges it. */
  #pendingScore: ScoreMessage | undefined
  #sequence = 0
  /** The latest metadata. It is attached to every score until the server acknowledges a score that includes it. */
  #metadata: { readonly value: object; readonly write: number } | undefined
  #savedSequence = 0
  /** The last score that the server rejected. */
  #rejection: { readonly write: number; readonly error: GamemeshError } | undefined
  /** Resolvers of pending `saved()` calls. They run when a score is acknowledged or the client stops. */
  #saveWaiters: (() => void)[] = []
  /** When the connection last dropped, and when it was restored. */
  #disconnectedAtMs = 0
  #reconnectedAtMs = 0

  constructor(servers: Servers, state: SessionState) {
    this.#servers = servers
    this.#state = state
    this.id = state.session_id
    this.userId = state.user_id
    this.#connection = new Connection(servers, {
      region: () => this.region,
      path: () => `/game/sessions/${this.id}/live?after=${this.#state.version ?? 0}`,
      unsavedScore: () => this.#pendingScore,
      opened: () => this.#handleOpen(),
      message: (text) => this.#handleMessage(JSON.parse(text)),
      dropped: (atMs) => {
        this.#isLive = false
        this.#disconnectedAtMs = atMs
        this.#emit('state', { now: 'reconnecting' })
      },
      failing: () => void this.#checkSessionExists(),
      ended: (code) => this.#markEnded(END_REASONS[code] ?? 'refused'),
    })
  }

  /** The region that currently hosts the session. */
  get region(): string {
    return this.#state.region
  }

  /**
   * Adds an event listener and returns a function that removes it. A `player` listener receives all players
   * unless you call `watch()` to select some.
   */
  on<K extends keyof SessionEvents>(kind: K, listener: (event: SessionEvents[K]) => void): () => void {
    const kinds = Object.keys(this.#listeners)
    check(kinds.includes(kind), 'kind', `be one of ${kinds.join(', ')}`)
    check(typeof listener === 'function', 'listener', 'be a function')
    this.#listeners[kind].add(listener)
    if (kind === 'player' && !this.#watch) this.watch('all')
    return () => this.#listeners[kind].delete(listener)
  }

  /**
   * Selects the players to receive `player` events for: up to 100 user IDs, or `'all'`. You can call it every
   * frame.
   */
  watch(players: 'all' | readonly string[]): void {
    const message: WatchMessage = { type: 'watch', players: checkPlayers(players) }
    if (JSON.stringify(message) === JSON.stringify(this.#watch)) return
    this.#watch = message
    this.#enqueue(message)
  }

  /**
   * Sets the player's score and, optionally, metadata. You can call it every frame and while reconnecting,
   * because only the latest score is sent.
   */
  score(score: number, metadata?: object): void {
    check(Number.isSafeInteger(score), 'score', 'be a safe integer')
    // The sequence number is based on the clock, so that it keeps increasing across page reloads.
    const write = Math.max(Date.now(), this.#sequence + 1)
    if (metadata !== undefined) this.#metadata = { value: checkMetadata(metadata), write }
    this.#sequence = write
    this.#pendingScore = {
      type: 'score',
      score,
      write,
      ...(this.#metadata && { metadata: this.#metadata.value }),
    }
    this.#enqueue(this.#pendingScore)
  }

  /**
   * Waits until the latest score is saved. Resolves to false if the session ends or the client disconnects
   * first. Rejects with a `GamemeshError` if the server rejects the score.
   */
  async saved(): Promise<boolean> {
    const write = this.#sequence
    while (this.#savedSequence < write && !this.#isStopped) {
      if (this.#rejection && this.#rejection.write >= write) throw this.#rejection.error
      await new Promise<void>((resolve) => this.#saveWaiters.push(resolve))
    }
    return this.#savedSequence >= write
  }

  /**
   * Waits for the latest score to be saved, and then ends the session. You can also call it after
   * `disconnect()` or an `ended` event. It rejects if no server confirms the exit, in which case the session
   * may still be active.
   */
  async exit(): Promise<void> {
    await withTimeout(
      RETRY_BUDGET_MS,
      this.saved().catch(() => {}),
    )
    if (this.#state.status !== 'active') return
    const body = { session_id: this.id }
    const { status } = await this.#servers.request<ExitResponse>('POST', '/game/exit', { body })
    this.#state = { ...this.#state, status }
    this.#markEnded(status)
  }

  /**
   * Closes the connection without ending the session, so that the player can resume it later or on another
   * device.
   */
  disconnect(): void {
    if (this.#isStopped) return
    this.#outbox.flush()
    this.#stop.abort()
    this.#connection.close()
    this.#wakeSaveWaiters()
  }

  /**
   * Ends the session, unless this client has already disconnected. After a disconnect, another client may be using the
   * session.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#isStopped) await this.exit()
  }

  get #isStopped(): boolean {
    return this.#stop.signal.aborted
  }

  #handleOpen(): void {
    this.#enqueue(this.#watch)
    this.#enqueue(this.#pendingScore)
    if (this.#isLive) return
    this.#isLive = true
    this.#reconnectedAtMs = Date.now()
    this.#emit('state', { now: 'live' })
  }

  #handleMessage(message: Message & SessionState): void {
    if (message.type === 'session') this.#applyState(message)
    else if (message.type === 'players') {
      for (const player of message.players ?? []) this.#emit('player', player)
      for (const id of message.removed ?? []) this.#emit('removed', { id })
    } else if (message.type === 'saved' || message.type === 'error') {
      this.#connection.scoreSaved()
      if (message.superseded_by !== undefined) return this.#resendScore(message.superseded_by)
      const { write = 0 } = message
      if (message.type === 'saved') this.#savedSequence = write
      else {
        this.#rejection = { write, error: new GamemeshError(message.code, message.detail) }
        this.#emit('error', this.#rejection.error)
      }
      if (write === this.#sequence) this.#pendingScore = undefined
      if (this.#metadata && write >= this.#metadata.write) this.#metadata = undefined
      this.#wakeSaveWaiters()
    }
  }

  /**
   * Resends the pending score with a higher sequence number. The server ignores a score if it has already seen a higher
   * number, for example from another device whose clock is ahead.
   */
  #resendScore(write: number): void {
    if (!this.#pendingScore || this.#sequence >= write) return
    this.#sequence = write
    this.score(this.#pendingScore.score, this.#metadata?.value)
  }

  #applyState(state: SessionState): void {
    const { region: from, version = 0 } = this.#state
    // Ignore stale updates. After a reconnect, the new server may send an older version of the session.
    if ((state.version ?? 0) <= version) return
    this.#state = state
    const { region: to, status } = state
    if (status !== 'active') return this.#markEnded(status)
    this.#servers.discover(state.url, to)
    if (to === from) return
    const causedDisconnect = this.#disconnectedAtMs > 0 && Date.now() - this.#reconnectedAtMs < MOVE_WINDOW_MS
    this.#emit('moved', {
      from,
      to,
      pausedMs: causedDisconnect ? this.#reconnectedAtMs - this.#disconnectedAtMs : 0,
    })
    this.#connection.moveToRegion()
  }

  /** Checks over HTTP whether the session still exists, and stops the client if it does not. */
  async #checkSessionExists(): Promise<void> {
    try {
      const signal = AbortSignal.any([this.#stop.signal, AbortSignal.timeout(CHECK_TIMEOUT_MS)])
      await this.#servers.request('GET', `/game/sessions/${this.id}`, { signal })
    } catch (error) {
      // Check the error code, not the status, because a proxy can also return 404.
      if (error instanceof GamemeshError && error.code === 'session_not_found') this.#markEnded('not_found')
    }
  }

  #wakeSaveWaiters(): void {
    for (const resolve of this.#saveWaiters.splice(0)) resolve()
  }

  #enqueue(message: ScoreMessage | WatchMessage | undefined): void {
    if (message && !this.#isStopped) this.#outbox.add(message)
  }

  #markEnded(why: SessionEvents['ended']['why']): void {
    if (this.#isStopped) return
    this.disconnect()
    this.#emit('ended', { why })
  }

  /**
   * Runs each listener in a separate microtask, so that a listener that throws or calls back into the session cannot
   * corrupt the session's state.
   */
  #emit<K extends keyof SessionEvents>(kind: K, event: SessionEvents[K]): void {
    const listeners = this.#listeners[kind]
    for (const listener of listeners) queueMicrotask(() => listeners.has(listener) && listener(event))
  }
}

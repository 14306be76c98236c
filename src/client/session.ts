import { check, checkMetadata, checkPlayers } from './arguments.ts'
import { Connection } from './connection.ts'
import { GamemeshError } from './errors.ts'
import { Outbox, type ScoreMessage, type WatchMessage } from './outbox.ts'
import { GIVE_UP_MS, type Servers, within } from './servers.ts'

/** A player as the servers know it. Scores above 2^53 are rounded, as all numbers of JavaScript. */
export interface Player {
  readonly id: string
  readonly score: number
  readonly metadata?: Readonly<Record<string, unknown>>
}

export interface SessionEvents {
  /** A watched player has a new score. At first the present ones come, one by one. */
  player: Player
  /** The session goes on in another region. `pausedMs`: how long this client had no connection because of it. */
  moved: { readonly from: string; readonly to: string; readonly pausedMs: number }
  /** While it reconnects the game can go on: nothing that was sent is lost. */
  state: { readonly now: 'live' | 'reconnecting' }
  /**
   * This client has stopped. `exited`: by `exit()`, or because the player started elsewhere. The session itself is still active
   * after `refused` (the server rejects the player's token) and `replaced` (the player opened too many newer connections).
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
  readonly write?: number
  readonly superseded_by?: number
}

/** A session moves within this time after the loss of its region. */
const MOVES_WITHIN_MS = 30_000

const LOOK_WITHIN_MS = 5_000

/** By close code; docs/client.md has all of them. */
const WHY_CLOSED: Readonly<Record<number, SessionEvents['ended']['why']>> = {
  1000: 'exited',
  4404: 'not_found',
  4409: 'replaced',
}

/** A player's session, wherever it runs. */
export class GameSession {
  readonly id: string
  readonly userId: string
  readonly #servers: Servers
  readonly #connection: Connection
  readonly #outbox = new Outbox((message): boolean => this.#connection.send(message))
  readonly #listeners: Listeners = {
    player: new Set(),
    moved: new Set(),
    state: new Set(),
    ended: new Set(),
  }
  #state: SessionState
  #isLive = false
  #isOver = false
  #watch: WatchMessage | undefined
  /** The newest score, until it is stored. */
  #score: ScoreMessage | undefined
  #write = 0
  /** The newest metadata. Every score carries it until one of them is stored. */
  #metadata: { readonly value: object; readonly write: number } | undefined
  #storedWrite = 0
  /** Called when a score is stored, and at the end. */
  #onNews: (() => void)[] = []
  /** The last break of the connection. */
  #droppedMs = 0
  #backMs = 0

  constructor(servers: Servers, state: SessionState) {
    this.#servers = servers
    this.#state = state
    this.id = state.session_id
    this.userId = state.user_id
    this.#connection = new Connection(servers, {
      urls: () => [...new Set([this.#urlOf(this.#state) ?? [], servers.urls].flat())],
      path: () => `/game/sessions/${this.id}/live?after=${this.#state.version ?? 0}`,
      opened: () => this.#opened(),
      message: (text) => this.#receive(JSON.parse(text)),
      dropped: () => {
        this.#isLive = false
        this.#droppedMs = Date.now()
        this.#emit('state', { now: 'reconnecting' })
      },
      failing: () => void this.#look(),
      ended: (code) => this.#end(WHY_CLOSED[code] ?? 'refused'),
    })
  }

  /** Where the session runs now. */
  get region(): string {
    return this.#state.region
  }

  /** Returns a function that removes the listener. Who listens to players gets all of them, unless `watch` names some. */
  on<K extends keyof SessionEvents>(kind: K, listener: (event: SessionEvents[K]) => void): () => void {
    const kinds = Object.keys(this.#listeners)
    check(kinds.includes(kind), 'kind', `be one of ${kinds.join(', ')}`)
    check(typeof listener === 'function', 'listener', 'be a function')
    this.#listeners[kind].add(listener)
    if (kind === 'player' && !this.#watch) this.watch('all')
    return () => this.#listeners[kind].delete(listener)
  }

  /** Selects the players whose scores arrive as events: up to 100 by ID, or all. Safe to call every frame. */
  watch(players: 'all' | readonly string[]): void {
    const message: WatchMessage = { type: 'watch', players: checkPlayers(players) }
    if (JSON.stringify(message) === JSON.stringify(this.#watch)) return
    this.#watch = message
    this.#enqueue(message)
  }

  /** Sets the player's score. Safe to call every frame and while reconnecting: only the newest score is sent. */
  score(score: number, metadata?: object): void {
    check(Number.isSafeInteger(score), 'score', 'be a safe integer')
    // Grows also from one page to the next, so that no server takes an old score for a new one.
    const write = Math.max(Date.now(), this.#write + 1)
    if (metadata !== undefined) this.#metadata = { value: checkMetadata(metadata), write }
    this.#write = write
    this.#score = { type: 'score', score, write, ...(this.#metadata && { metadata: this.#metadata.value }) }
    this.#enqueue(this.#score)
  }

  /** Waits until the score is stored that was set last. False if the session has ended before, or this client has left it. */
  async saved(): Promise<boolean> {
    const write = this.#write
    while (this.#storedWrite < write && !this.#isOver)
      await new Promise<void>((resolve) => this.#onNews.push(resolve))
    return this.#storedWrite >= write
  }

  /**
   * Ends the session, after its last score. Also works after `disconnect()` or an `ended` event. Rejects if no server confirms
   * the exit, and the session may then still be active.
   */
  async exit(): Promise<void> {
    await within(GIVE_UP_MS, this.saved())
    if (this.#state.status !== 'active') return
    const body = { session_id: this.id }
    const { status } = await this.#servers.request<ExitResponse>('POST', '/game/exit', { body })
    this.#state = { ...this.#state, status }
    this.#end(status)
  }

  /** Leaves the session as it is, for this client or another one to go on with. */
  disconnect(): void {
    if (this.#isOver) return
    this.#outbox.flush()
    this.#isOver = true
    this.#connection.close()
    this.#tellNews()
  }

  /** Ends the session, unless this client has left it: another one may be using it. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#isOver) await this.exit()
  }

  #opened(): void {
    this.#enqueue(this.#watch)
    this.#enqueue(this.#score)
    if (this.#isLive) return
    this.#isLive = true
    this.#backMs = Date.now()
    this.#emit('state', { now: 'live' })
  }

  #receive(message: Message & SessionState): void {
    if (message.type === 'session') this.#update(message)
    else if (message.type === 'players')
      for (const player of message.players ?? []) this.#emit('player', player)
    else if (message.superseded_by !== undefined) this.#resendAbove(message.superseded_by)
    else if (message.type === 'saved') {
      this.#storedWrite = message.write ?? 0
      if (this.#storedWrite === this.#write) this.#score = undefined
      if (this.#metadata && this.#storedWrite >= this.#metadata.write) this.#metadata = undefined
      this.#tellNews()
    }
  }

  /** Another device with a faster clock has written to this session, so the server ignored a score. */
  #resendAbove(write: number): void {
    if (!this.#score || this.#write >= write) return
    this.#write = write
    this.score(this.#score.score, this.#metadata?.value)
  }

  #update(state: SessionState): void {
    const { region: from, version = 0 } = this.#state
    // A server that the connection has moved to may know less than the one before.
    if ((state.version ?? 0) <= version) return
    this.#state = state
    const { region: to, status } = state
    if (status !== 'active') return this.#end(status)
    if (to === from) return
    const isCause = this.#droppedMs > 0 && Date.now() - this.#backMs < MOVES_WITHIN_MS
    this.#emit('moved', { from, to, pausedMs: isCause ? this.#backMs - this.#droppedMs : 0 })
    const url = this.#urlOf(state)
    if (url !== undefined) this.#connection.moveTo(url)
  }

  #urlOf({ region, url }: SessionState): string | undefined {
    return url ?? this.#servers.regions.find((one) => one.region === region)?.url
  }

  /** Finds out whether the session is still there. */
  async #look(): Promise<void> {
    try {
      const signal = AbortSignal.timeout(LOOK_WITHIN_MS)
      await this.#servers.request('GET', `/game/sessions/${this.id}`, { signal })
    } catch (error) {
      // Not by status: a proxy without a server answers 404 too.
      if (error instanceof GamemeshError && error.code === 'session_not_found') this.#end('not_found')
    }
  }

  #tellNews(): void {
    for (const tell of this.#onNews.splice(0)) tell()
  }

  #enqueue(message: ScoreMessage | WatchMessage | undefined): void {
    if (message && !this.#isOver) this.#outbox.add(message)
  }

  #end(why: SessionEvents['ended']['why']): void {
    if (this.#isOver) return
    this.disconnect()
    this.#emit('ended', { why })
  }

  /** Listeners run afterwards, each on its own: what they do or throw cannot disturb the client. */
  #emit<K extends keyof SessionEvents>(kind: K, event: SessionEvents[K]): void {
    const listeners = this.#listeners[kind]
    for (const listener of listeners) queueMicrotask(() => listeners.has(listener) && listener(event))
  }
}

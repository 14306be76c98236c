import type { Caller } from '../../platform/http/callers.ts'
import type { ClientSocket } from '../../platform/http/sockets.ts'
import { CLOSE, type PlayersMessage, playersMessages, type ScoreMessage } from './protocol.ts'

/** Above it only the newest state of each thing waits for the client. */
const MAX_UNSENT_BYTES = 64 * 1024
/** A client that has read nothing for so long is cut off. */
const SLOW_FOR_MS = 10_000
const MAX_WAITING_PLAYERS = 1_000
const MAX_MESSAGES_PER_SECOND = 20
/** A client that does not answer pings is gone: its line may be broken without a word. */
const PING_INTERVAL_MS = 20_000
const ANSWERS_WITHIN_MS = 10_000

/** One client's connection, with bounds on what it sends and on what waits for it. */
export class Feed {
  readonly sessionId: string
  readonly socket: ClientSocket
  caller: Caller
  /** The player whose limits the feed counts against. Undefined before authentication, and for an operator. */
  playerId: string | undefined
  /** Settles when the client's token has been checked. Messages that came before wait for it. */
  proof: Promise<void> | undefined
  /** The version of the session that the client knows. */
  sentVersion: number
  isOpen = true
  heardAtMs: number
  /** The client's score that is not stored yet. A newer one replaces it. */
  score: ScoreMessage | undefined
  isStoring = false
  #pingedAtMs: number
  #secondBeganMs = 0
  #messages = 0
  #slowSinceMs: number | undefined
  /** Waiting for a slow client: the newest text of each kind, and of each player. */
  readonly #texts = new Map<string, string>()
  readonly #players = new Map<string, string>()
  #finish: (() => void) | undefined

  constructor(socket: ClientSocket, sessionId: string, caller: Caller, knownVersion: number, nowMs: number) {
    this.socket = socket
    this.sessionId = sessionId
    this.caller = caller
    this.sentVersion = knownVersion
    this.heardAtMs = this.#pingedAtMs = nowMs
  }

  /** Counts a message of the client; false once it sends too many. */
  hear(nowMs: number): boolean {
    this.heardAtMs = nowMs
    if (nowMs - this.#secondBeganMs >= 1_000) [this.#secondBeganMs, this.#messages] = [nowMs, 0]
    this.#messages += 1
    return this.#messages <= MAX_MESSAGES_PER_SECOND
  }

  send(kind: 'session' | 'saved' | 'pong', text: string): void {
    if (!this.isOpen) return
    if (this.#isSlow) this.#texts.set(kind, text)
    else this.socket.send(text)
  }

  sendPlayers(messages: readonly PlayersMessage[]): void {
    for (const { players, text: message } of messages) {
      if (!this.isOpen) return
      if (this.#isSlow) for (const [id, text] of players) this.#wait(id, text)
      else this.socket.send(message)
    }
  }

  /** Closes once the client has been sent everything. */
  finish(code: number, reason: string): void {
    if (this.#isSlow) this.#finish = () => this.close(code, reason)
    else this.close(code, reason)
  }

  close(code: number, reason: string): void {
    if (!this.isOpen) return
    this.isOpen = false
    this.socket.close(code, reason)
  }

  /** Called about once a second. */
  tick(nowMs: number): void {
    if (nowMs - this.heardAtMs > PING_INTERVAL_MS + ANSWERS_WITHIN_MS) {
      this.isOpen = false
      return this.socket.terminate()
    }
    if (nowMs - this.#pingedAtMs >= PING_INTERVAL_MS) {
      this.#pingedAtMs = nowMs
      this.socket.ping()
    }
    if (this.socket.unsentBytes <= MAX_UNSENT_BYTES) return this.#sendWaiting()
    this.#slowSinceMs ??= nowMs
    if (nowMs - this.#slowSinceMs >= SLOW_FOR_MS) this.close(CLOSE.slow, 'the client does not read')
  }

  /** What waits goes first: newer texts must not overtake it. */
  get #isSlow(): boolean {
    return this.#texts.size > 0 || this.#players.size > 0 || this.socket.unsentBytes > MAX_UNSENT_BYTES
  }

  #wait(id: string, text: string): void {
    this.#players.delete(id)
    this.#players.set(id, text)
    const [oldest] = this.#players.keys()
    if (this.#players.size > MAX_WAITING_PLAYERS && oldest !== undefined) this.#players.delete(oldest)
  }

  #sendWaiting(): void {
    this.#slowSinceMs = undefined
    for (const text of this.#texts.values()) this.socket.send(text)
    const messages = playersMessages(this.#players)
    this.#texts.clear()
    this.#players.clear()
    this.sendPlayers(messages)
    this.#finish?.()
  }
}

import type { Caller } from '../../platform/http/callers.ts'
import type { ClientSocket } from '../../platform/http/sockets.ts'
import { CLOSE, type PlayersMessage, playersMessages, type ScoreMessage } from './protocol.ts'

/**
 * While the send buffer is larger than this, only the latest message of each type and for each player is
 * queued.
 */
const MAX_BUFFERED_BYTES = 64 * 1024
/** A client is disconnected if its send buffer stays over the limit for this long. */
const SLOW_CLIENT_TIMEOUT_MS = 10_000
const MAX_QUEUED_PLAYERS = 1_000
const MAX_MESSAGES_PER_SECOND = 20
/** Pings detect connections that have dropped without being closed. */
const PING_INTERVAL_MS = 20_000
const PONG_TIMEOUT_MS = 10_000

/** One client's live connection. It limits both incoming messages and the outgoing queue. */
export class Feed {
  readonly sessionId: string
  readonly socket: ClientSocket
  caller: Caller
  /** The player whose limits apply to this feed. It is undefined for operators and before authentication. */
  playerId: string | undefined
  /** Settles once the client's token has been verified. Messages that arrive in the meantime wait for it. */
  authentication: Promise<void> | undefined
  /** The latest session version that the client has seen. */
  sentVersion: number
  isOpen = true
  lastReceivedAtMs: number
  /** The score that is waiting to be written. A newer score replaces it. */
  score: ScoreMessage | undefined
  isStoring = false
  #pingedAtMs: number
  #windowStartMs = 0
  #messages = 0
  #slowSinceMs: number | undefined
  /** The backlog for a slow client: the latest message of each type, and the latest state of each player. */
  readonly #queuedMessages = new Map<string, string>()
  readonly #players = new Map<string, string>()
  #finish: (() => void) | undefined

  constructor(socket: ClientSocket, sessionId: string, caller: Caller, knownVersion: number, nowMs: number) {
    this.socket = socket
    this.sessionId = sessionId
    this.caller = caller
    this.sentVersion = knownVersion
    this.lastReceivedAtMs = this.#pingedAtMs = nowMs
  }

  /** Counts an incoming message. Returns false if the client has exceeded the per-second limit. */
  countMessage(nowMs: number): boolean {
    this.lastReceivedAtMs = nowMs
    if (nowMs - this.#windowStartMs >= 1_000) [this.#windowStartMs, this.#messages] = [nowMs, 0]
    this.#messages += 1
    return this.#messages <= MAX_MESSAGES_PER_SECOND
  }

  send(kind: 'session' | 'saved' | 'pong', text: string): void {
    if (!this.isOpen) return
    if (this.#isSlow) this.#queuedMessages.set(kind, text)
    else this.socket.send(text)
  }

  sendPlayers(messages: readonly PlayersMessage[]): void {
    for (const { players, text: message } of messages) {
      if (!this.isOpen) return
      if (this.#isSlow) for (const [id, text] of players) this.#queuePlayer(id, text)
      else this.socket.send(message)
    }
  }

  /** Closes the feed after the backlog has been sent. */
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
    if (nowMs - this.lastReceivedAtMs > PING_INTERVAL_MS + PONG_TIMEOUT_MS) {
      this.isOpen = false
      return this.socket.terminate()
    }
    if (nowMs - this.#pingedAtMs >= PING_INTERVAL_MS) {
      this.#pingedAtMs = nowMs
      this.socket.ping()
    }
    if (this.socket.unsentBytes <= MAX_BUFFERED_BYTES) return this.#flushBacklog()
    this.#slowSinceMs ??= nowMs
    if (nowMs - this.#slowSinceMs >= SLOW_CLIENT_TIMEOUT_MS)
      this.close(CLOSE.slow, 'the client is reading too slowly')
  }

  /** A client counts as slow until its backlog is empty, so that new messages cannot overtake queued ones. */
  get #isSlow(): boolean {
    return (
      this.#queuedMessages.size > 0 || this.#players.size > 0 || this.socket.unsentBytes > MAX_BUFFERED_BYTES
    )
  }

  #queuePlayer(id: string, text: string): void {
    this.#players.delete(id)
    this.#players.set(id, text)
    const [oldest] = this.#players.keys()
    if (this.#players.size > MAX_QUEUED_PLAYERS && oldest !== undefined) this.#players.delete(oldest)
  }

  #flushBacklog(): void {
    this.#slowSinceMs = undefined
    for (const text of this.#queuedMessages.values()) this.socket.send(text)
    const messages = playersMessages(this.#players)
    this.#queuedMessages.clear()
    this.#players.clear()
    this.sendPlayers(messages)
    this.#finish?.()
  }
}

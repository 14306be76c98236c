import { jsonBytes } from './arguments.ts'

/** Spends 20 of the 50 units per second that a server grants a player. The rest is for a second tab, pings and HTTP requests. */
const MS_PER_UNIT = 50
/** Enough credit that the `watch` after connecting does not delay the first scores. */
const BURST_MS = 25 * MS_PER_UNIT
const MIN_MS_PER_MESSAGE = 100
/** Watching all players reads a leaderboard of this size. */
const LEADERBOARD_ROWS = 100
const PLAYERS_PER_UNIT = 5
const BYTES_PER_UNIT = 1024

export interface ScoreMessage {
  readonly type: 'score'
  readonly score: number
  readonly metadata?: object
  readonly write: number
}

export interface WatchMessage {
  readonly type: 'watch'
  readonly players: 'all' | readonly string[]
}

type Message = ScoreMessage | WatchMessage

/** Paces messages to stay within the server's rate limit. A new message replaces a waiting one of the same type. */
export class Outbox {
  readonly #send: (message: Message) => boolean
  readonly #waiting = new Map<Message['type'], Message>()
  #timer: ReturnType<typeof setTimeout> | undefined
  /** When the cost of everything sent so far is paid off. */
  #paidAtMs = 0
  #nextFlushMs = 0

  /** `send` returns false if there is no connection. The message is then dropped and costs nothing. */
  constructor(send: (message: Message) => boolean) {
    this.#send = send
  }

  add(message: Message): void {
    this.#waiting.set(message.type, message)
    this.#timer ??= setTimeout(() => this.flush(), Math.max(0, this.#nextFlushMs - performance.now()))
  }

  /** Sends the waiting messages now. */
  flush(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const sent = [...this.#waiting.values()].filter(this.#send)
    this.#waiting.clear()
    const nowMs = performance.now()
    const units = sent.reduce((sum, message) => sum + costOf(message), 0)
    this.#paidAtMs = Math.max(this.#paidAtMs, nowMs) + units * MS_PER_UNIT
    this.#nextFlushMs = Math.max(this.#paidAtMs - BURST_MS, nowMs + sent.length * MIN_MS_PER_MESSAGE)
  }
}

/** In the units of the server's rate limit. */
function costOf(message: Message): number {
  const units = 1 + Math.floor(jsonBytes(message) / BYTES_PER_UNIT)
  if (message.type === 'score') return units
  const { players } = message
  return units + Math.ceil((players === 'all' ? LEADERBOARD_ROWS : players.length) / PLAYERS_PER_UNIT)
}

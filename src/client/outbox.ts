import { jsonBytes } from './arguments.ts'

/**
 * Limits the client to 20 rate limit units per second. The server allows 50 units per second for each player. The
 * difference leaves room for a second tab, pings and HTTP requests.
 */
const MS_PER_UNIT = 50
/** Allows a burst of 25 units, so that the initial `watch` message does not delay the first scores. */
const BURST_MS = 25 * MS_PER_UNIT
const MIN_MS_PER_MESSAGE = 100
/** The number of leaderboard rows that the server charges for when a client watches the top or all players. */
const LEADERBOARD_ROWS = 100
const ROWS_PER_UNIT = 5
const BYTES_PER_UNIT = 1024

export interface ScoreMessage {
  readonly type: 'score'
  readonly score: number
  readonly metadata?: object
  readonly write: number | undefined
}

export interface WatchMessage {
  readonly type: 'watch'
  readonly players: 'top' | 'all' | readonly string[]
}

interface WatchMatchesMessage {
  readonly type: 'watch_matches'
  readonly ids: readonly string[]
  readonly list: boolean
}

type Message = ScoreMessage | WatchMessage | WatchMatchesMessage

/** Throttles messages to stay within the server's rate limit. Only the latest queued message of each type is sent. */
export class Outbox {
  readonly #send: (message: Message) => boolean
  readonly #queuedByType = new Map<Message['type'], () => Message | undefined>()
  #timer: ReturnType<typeof setTimeout> | undefined
  /** The time at which the rate limit budget will be full again. */
  #refilledAtMs = 0
  #nextFlushMs = 0

  /**
   * `send` returns false if there is no connection. The message is then dropped and does not count toward the rate
   * limit.
   */
  constructor(send: (message: Message) => boolean) {
    this.#send = send
  }

  /** `build` runs when it is time to send the message. */
  add(type: Message['type'], build: () => Message | undefined): void {
    this.#queuedByType.set(type, build)
    this.#timer ??= setTimeout(() => this.flush(), Math.max(0, this.#nextFlushMs - performance.now()))
  }

  /** Sends the queued messages immediately. */
  flush(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const sentMessages = [...this.#queuedByType.values()].flatMap((build) => build() ?? []).filter(this.#send)
    this.#queuedByType.clear()
    const nowMs = performance.now()
    const units = sentMessages.reduce((sum, message) => sum + messageCost(message), 0)
    this.#refilledAtMs = Math.max(this.#refilledAtMs, nowMs) + units * MS_PER_UNIT
    this.#nextFlushMs = Math.max(
      this.#refilledAtMs - BURST_MS,
      nowMs + sentMessages.length * MIN_MS_PER_MESSAGE,
    )
  }
}

/** Returns the cost of a message in the server's rate limit units. */
function messageCost(message: Message): number {
  const units = 1 + Math.floor(jsonBytes(message) / BYTES_PER_UNIT)
  if (message.type === 'score') return units
  const rows = message.type === 'watch' ? message.players : message.ids
  return units + Math.ceil((typeof rows === 'string' ? LEADERBOARD_ROWS : rows.length) / ROWS_PER_UNIT)
}

import { check, checkMetadata } from './arguments.ts'
import type { GamemeshError } from './errors.ts'
import type { ScoreMessage } from './outbox.ts'

/** The server's response to a score. */
export interface ScoreResponse {
  readonly write?: number
  readonly time?: number
  readonly superseded_by?: number
  readonly resend?: boolean
}

/** If the device's two clocks disagree by more than this, the device has slept or its clock was changed. */
const MAX_DRIFT_MS = 1_000
const MAX_SCORES_IN_FLIGHT = 1_000

const readDeviceClocks = () => ({ monotonicMs: performance.now(), wallMs: Date.now() })

/**
 * Keeps the latest score until it is saved, and stamps it. The highest stamp wins in the store, so stamps follow the
 * server's clock, not the device's, and a resend keeps its stamp.
 */
export class Scores {
  /** The number of scores that the game has set, and the number of the last one that was saved. */
  count = 0
  savedCount = 0
  /** The last score that the server rejected. */
  rejection: { readonly count: number; readonly error: GamemeshError } | undefined
  /** The latest score, until the server responds to it. It is stamped when it is first sent. */
  #pending: { readonly score: number; write?: number | undefined } | undefined
  /** The latest metadata. It is attached to every score until the server responds to one of those scores. */
  #metadata: { readonly value: object; readonly count: number } | undefined
  /** Maps the stamps of the scores in flight to their numbers, oldest first. */
  readonly #sent = new Map<number, number>()
  #highestStamp = 0
  /** The server's time, and the device's clocks when that time arrived. */
  #clock: { readonly serverMs: number; readonly monotonicMs: number; readonly wallMs: number } | undefined
  readonly #readClocks: typeof readDeviceClocks

  constructor(readClocks = readDeviceClocks) {
    this.#readClocks = readClocks
  }

  get isUnsaved(): boolean {
    return this.#pending !== undefined
  }

  /** True if a score has been sent and has no response yet. A score that waits in the outbox does not count. */
  get isInFlight(): boolean {
    return this.isUnsaved && this.#sent.size > 0
  }

  set(score: number, metadata?: object): void {
    check(Number.isSafeInteger(score), 'score', 'be a safe integer')
    if (metadata !== undefined) this.#metadata = { value: checkMetadata(metadata), count: this.count + 1 }
    this.count += 1
    this.#pending = { score }
  }

  /** Returns the message for the unsaved score, or undefined if there is none. */
  message(): ScoreMessage | undefined {
    const pending = this.#pending
    if (!pending) return undefined
    const write = (pending.write ||= this.#nextStamp())
    const [oldest = 0] = this.#sent.set(write, this.count).keys()
    if (this.#sent.size > MAX_SCORES_IN_FLIGHT) this.#sent.delete(oldest)
    return {
      type: 'score',
      score: pending.score,
      write,
      ...(this.#metadata && { metadata: this.#metadata.value }),
    }
  }

  /** Handles the response to a score. Returns true if the unsaved score must be sent again. */
  settle(response: ScoreResponse, error?: GamemeshError): boolean {
    const { write = 0, time, superseded_by: storedStamp = 0 } = response
    if (time) this.#clock = { serverMs: time, ...this.#readClocks() }
    this.#highestStamp = Math.max(this.#highestStamp, storedStamp)
    const count = this.#sent.get(write)
    for (const stamp of this.#sent.keys()) if (stamp <= write) this.#sent.delete(stamp)
    if (response.resend) {
      if (this.#pending?.write !== write) return false
      this.#pending.write = undefined
      return true
    }
    if (count === undefined) return false
    if (error) this.rejection = { count, error }
    else this.savedCount = Math.max(this.savedCount, count)
    if (count === this.count) this.#pending = undefined
    if (this.#metadata && count >= this.#metadata.count) this.#metadata = undefined
    return false
  }

  /**
   * Returns 0 if the server's time is unknown. The server responds to that stamp with its time and the stored stamp.
   */
  #nextStamp(): number {
    if (!this.#clock) return 0
    const { serverMs, monotonicMs, wallMs } = this.#clock
    const now = this.#readClocks()
    const elapsedMs = now.monotonicMs - monotonicMs
    if (Math.abs(now.wallMs - wallMs - elapsedMs) > MAX_DRIFT_MS) return 0
    this.#highestStamp = Math.max(this.#highestStamp + 1, Math.ceil(serverMs + elapsedMs))
    return this.#highestStamp
  }
}

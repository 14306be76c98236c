import { fnv1a } from '../../../base/rng.ts'
import { EMPTY_SLOT, type Slot } from './table-port.ts'

/** Users that this server remembers, at most. One whose hash falls on the place of another replaces it. */
const REMEMBERED_USERS = 2 ** 18
/** Ended sessions that this server remembers, at most. The oldest give way. */
const REMEMBERED_ENDS = 2 ** 16
/** From this share of right guesses on, a refused try now and then costs less than a look before each start. */
const MOSTLY = 0.8
/** The weight of one user in a moving average. */
const WEIGHT = 1 / 32

/**
 * Guesses a user's slot, so that a start can be tried without a look at it. Two kinds of users are guessed: those whose last
 * session has ended on this server, and those whom it has not seen, who may be new. How often each guess is right depends
 * on how the servers share the players, so each is made only while it has mostly been right.
 */
export class SlotGuesses {
  readonly #seen = new Uint32Array(REMEMBERED_USERS)
  /** The last session by user, in the order in which they ended. */
  readonly #ended = new Map<string, string>()
  #shareOfNew = 0
  #shareOfUnchanged = 0

  guess(userId: string): Slot | undefined {
    const lastSessionId = this.#ended.get(userId)
    if (lastSessionId !== undefined)
      return this.#shareOfUnchanged >= MOSTLY ? { activeSessionId: undefined, lastSessionId } : undefined
    return this.#shareOfNew >= MOSTLY && !this.#hasSeen(fnv1a(userId)) ? EMPTY_SLOT : undefined
  }

  /** `slot`: the user's slot as the start found it. */
  learn(userId: string, slot: Slot): void {
    const lastSessionId = this.#ended.get(userId)
    const hash = fnv1a(userId)
    if (lastSessionId !== undefined) {
      const isUnchanged = slot.activeSessionId === undefined && slot.lastSessionId === lastSessionId
      this.#shareOfUnchanged += WEIGHT * (Number(isUnchanged) - this.#shareOfUnchanged)
      this.#ended.delete(userId)
    } else if (!this.#hasSeen(hash)) {
      const isNew = slot.lastSessionId === undefined
      this.#shareOfNew += WEIGHT * (Number(isNew) - this.#shareOfNew)
    }
    this.#seen[hash % REMEMBERED_USERS] = hash
  }

  /** This server has ended the session that held the user's slot. */
  learnEnd(userId: string, sessionId: string): void {
    this.#ended.delete(userId)
    this.#ended.set(userId, sessionId)
    if (this.#ended.size <= REMEMBERED_ENDS) return
    const [oldest] = this.#ended.keys()
    if (oldest !== undefined) this.#ended.delete(oldest)
  }

  #hasSeen(hash: number): boolean {
    return this.#seen[hash % REMEMBERED_USERS] === hash
  }
}

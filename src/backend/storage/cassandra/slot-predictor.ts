import { fnv1a } from '../../../base/rng.ts'
import { EMPTY_SLOT, type Slot } from './table-port.ts'

/** The size of the hash table of users seen. On a collision, the new user replaces the old one. */
const SEEN_USERS_SIZE = 2 ** 18
/** The maximum number of ended sessions to remember. The oldest are evicted first. */
const MAX_ENDED_SESSIONS = 2 ** 16
/** At this hit rate or higher, an occasional rejected write costs less than a read before every start. */
const MIN_HIT_RATE = 0.8
/** The weight of each sample in the moving averages. */
const SAMPLE_WEIGHT = 1 / 32

/**
 * Predicts the state of a user's slot, so that a start can skip reading it. There are two predictions: a user
 * whose last session ended on this server has not played since, and a user whom this server has not seen is
 * new.
 *
 * Their accuracy depends on how players are spread across servers, so each prediction is used only while its
 * hit rate is high.
 */
export class SlotPredictor {
  readonly #seen = new Uint32Array(SEEN_USERS_SIZE)
  /** Each user's last session ID, in the order in which the sessions ended. */
  readonly #ended = new Map<string, string>()
  #newUserHitRate = 0
  #returningUserHitRate = 0

  predict(userId: string): Slot | undefined {
    const lastSessionId = this.#ended.get(userId)
    if (lastSessionId !== undefined)
      return this.#returningUserHitRate >= MIN_HIT_RATE
        ? { activeSessionId: undefined, lastSessionId }
        : undefined
    return this.#newUserHitRate >= MIN_HIT_RATE && !this.#hasSeen(fnv1a(userId)) ? EMPTY_SLOT : undefined
  }

  /** Updates the hit rates with the slot that a start actually found. */
  record(userId: string, slot: Slot): void {
    const lastSessionId = this.#ended.get(userId)
    const hash = fnv1a(userId)
    if (lastSessionId !== undefined) {
      const isUnchanged = slot.activeSessionId === undefined && slot.lastSessionId === lastSessionId
      this.#returningUserHitRate += SAMPLE_WEIGHT * (Number(isUnchanged) - this.#returningUserHitRate)
      this.#ended.delete(userId)
    } else if (!this.#hasSeen(hash)) {
      const isNew = slot.lastSessionId === undefined
      this.#newUserHitRate += SAMPLE_WEIGHT * (Number(isNew) - this.#newUserHitRate)
    }
    this.#seen[hash % SEEN_USERS_SIZE] = hash
  }

  /** Records that this server ended the session in the user's slot. */
  recordEnd(userId: string, sessionId: string): void {
    this.#ended.delete(userId)
    this.#ended.set(userId, sessionId)
    if (this.#ended.size <= MAX_ENDED_SESSIONS) return
    const [oldest] = this.#ended.keys()
    if (oldest !== undefined) this.#ended.delete(oldest)
  }

  #hasSeen(hash: number): boolean {
    return this.#seen[hash % SEEN_USERS_SIZE] === hash
  }
}

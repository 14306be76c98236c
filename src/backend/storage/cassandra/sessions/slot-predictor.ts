import { BoundedMap } from '../../../../base/bounded-map.ts'
import { fnv1a } from '../../../../base/rng.ts'
import { EMPTY_SLOT, type Slot } from './table-port.ts'

/** The size of the hash table that tracks the users seen by this server. On a collision, the older entry is evicted. */
const SEEN_USERS_SIZE = 2 ** 18
/** The maximum number of ended sessions to remember. The oldest are evicted first. */
const MAX_ENDED_SESSIONS = 2 ** 16
/**
 * Predictions are used only if their hit rate reaches this value. At that rate, retrying after wrong predictions is
 * cheaper than reading the slot for every start request.
 */
const MIN_HIT_RATE = 0.8
/** The weight of each new sample in the hit rates, which are exponential moving averages. */
const SAMPLE_WEIGHT = 1 / 32

/**
 * Predicts a user's slot (the pointer to the active session), so that a start request can skip a read. If the user's
 * last session ended on this server, the prediction is that the user has not played since. If this server has never
 * seen the user, the prediction is that the user is new.
 *
 * Accuracy depends on how players are spread across servers, so each kind of prediction is used only while its hit rate
 * is high.
 */
export class SlotPredictor {
  readonly #seenUserHashes = new Uint32Array(SEEN_USERS_SIZE)
  /** Each user's last session ID, sorted by the session's end time. */
  readonly #endedSessionByUser = new BoundedMap<string, string>(MAX_ENDED_SESSIONS)
  #newUserHitRate = 0
  #returningUserHitRate = 0

  predict(userId: string): Slot | undefined {
    const lastSessionId = this.#endedSessionByUser.get(userId)
    if (lastSessionId !== undefined)
      return this.#returningUserHitRate >= MIN_HIT_RATE
        ? { activeSessionId: undefined, lastSessionId }
        : undefined
    return this.#newUserHitRate >= MIN_HIT_RATE && !this.#hasSeen(fnv1a(userId)) ? EMPTY_SLOT : undefined
  }

  /** Compares the user's actual slot with the prediction, and updates the hit rates. */
  record(userId: string, slot: Slot): void {
    const lastSessionId = this.#endedSessionByUser.get(userId)
    const hash = fnv1a(userId)
    if (lastSessionId !== undefined) {
      const isUnchanged = slot.activeSessionId === undefined && slot.lastSessionId === lastSessionId
      this.#returningUserHitRate += SAMPLE_WEIGHT * (Number(isUnchanged) - this.#returningUserHitRate)
      this.#endedSessionByUser.delete(userId)
    } else if (!this.#hasSeen(hash)) {
      const isNew = slot.lastSessionId === undefined
      this.#newUserHitRate += SAMPLE_WEIGHT * (Number(isNew) - this.#newUserHitRate)
    }
    this.#seenUserHashes[hash % SEEN_USERS_SIZE] = hash
  }

  /** Records that this server ended the user's active session. */
  recordEnd(userId: string, sessionId: string): void {
    this.#endedSessionByUser.setAsNewest(userId, sessionId)
  }

  #hasSeen(hash: number): boolean {
    return this.#seenUserHashes[hash % SEEN_USERS_SIZE] === hash
  }
}

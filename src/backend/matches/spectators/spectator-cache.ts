import type { ByteBudget } from '../../../base/byte-budget.ts'
import { LimitError } from '../../admission/admission.ts'
import { type MatchConfigs, MAX_VIEW_BYTES } from '../match-config.ts'
import {
  READ_INTERVAL_MS,
  SpectatedMatch,
  type SpectatedMatchDeps,
  type SpectatorResponse,
} from './spectated-match.ts'

/** This also limits the reads that all of a server's spectators can cause in one second. */
export const MAX_SPECTATED_MATCHES = 2_000
/** Room for the largest view of every match, and for the other fields of a match with a few players. */
const MAX_BYTES = MAX_SPECTATED_MATCHES * (MAX_VIEW_BYTES + 16 * 1024)
/** A match that has a spectator is read more often than this, so polls of other IDs cannot evict it. */
const MIN_IDLE_MS = 2.5 * READ_INTERVAL_MS
const MAX_IDLE_MS = 30_000

const FULL = new LimitError(
  'overloaded',
  'spectated_matches',
  'spectators are watching too many matches on this server; retry later',
)

/** The match IDs that this server's spectators poll, including the IDs that have no match. */
export class SpectatorCache {
  readonly #deps: SpectatedMatchDeps
  /** In the order of their last reads. */
  readonly #matches = new Map<string, SpectatedMatch>()
  #bytes = 0

  constructor(deps: SpectatedMatchDeps, queues: MatchConfigs) {
    this.#deps = deps
    for (const { rules } of queues.values())
      rules?.onReplaced?.(() => {
        this.#matches.clear()
        this.#bytes = 0
      })
  }

  /**
   * Calls `chargeRead` if this poll would cause a read. It can throw to prevent that read, and so can `budget`, which
   * pays for it.
   */
  async poll(matchId: string, chargeRead: () => void, budget?: ByteBudget): Promise<SpectatorResponse> {
    const known = this.#matches.get(matchId)
    if (known && !known.isReadDue) return known.poll()

    chargeRead()
    // Spectators share the outcome of a read, so one spectator's budget must not reject it later.
    const admitted = budget?.admit('read')
    this.#evict(known)
    if (!known && this.#isFull()) throw FULL

    const match = known ?? new SpectatedMatch(this.#deps, matchId)
    void this.#refresh(matchId, match, admitted)
    return match.poll()
  }

  async #refresh(matchId: string, match: SpectatedMatch, budget: ByteBudget | undefined): Promise<void> {
    this.#matches.delete(matchId)
    this.#matches.set(matchId, match)

    const bytesBefore = match.bytes
    await match.refresh(budget)
    if (this.#matches.get(matchId) === match) this.#bytes += match.bytes - bytesBefore
  }

  #evict(polled: SpectatedMatch | undefined): void {
    const minIdleMs = () => (this.#isFull() ? MIN_IDLE_MS : MAX_IDLE_MS)

    for (const [matchId, match] of this.#matches) {
      if (match === polled || !match.isReadDue || match.readAgeMs < minIdleMs()) return
      this.#matches.delete(matchId)
      this.#bytes -= match.bytes
    }
  }

  #isFull(): boolean {
    return this.#matches.size >= MAX_SPECTATED_MATCHES || this.#bytes >= MAX_BYTES
  }
}

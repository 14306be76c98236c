import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import type { Match } from '../match.ts'
import type { MatchStore } from '../ports.ts'
import { findMember } from '../roster.ts'
import { readRow, type Versioned } from '../versioned-rows.ts'
import { tooManyQueued } from './limits.ts'

const SCREENING_MS = 60_000
const MAX_SCREENED_MATCHES = 1_000

/**
 * Keeps players who only know a match's ID out of its queue, where their serial reads would delay the members' moves.
 * Screening costs reads, so it begins only after such a player has been seen, and skips the known members.
 */
export class MemberScreen {
  readonly #store: MatchStore
  readonly #clock: Pick<Runtime, 'monotonicNowMs'>
  readonly #screened = new Map<
    string,
    { readonly memberIds: ReadonlySet<string>; readonly untilMs: number }
  >()
  readonly #pendingUserIds = new Set<string>()

  constructor(store: MatchStore, clock: Pick<Runtime, 'monotonicNowMs'>) {
    this.#store = store
    this.#clock = clock
  }

  /** Records that a player's request has reached the match's queue. */
  observe(match: Match | undefined, userId: string): void {
    if (match && !findMember(match, userId)) this.#screen(match)
  }

  needsCheck(matchId: string, userId: string): boolean {
    const screened = this.#screened.get(matchId)
    return (
      screened !== undefined &&
      this.#clock.monotonicNowMs() < screened.untilMs &&
      !screened.memberIds.has(userId)
    )
  }

  /** Runs one check at a time for each player, so that a flood cannot fill the store limit. */
  async mayBeMember(matchId: string, userId: string, deadline: Deadline): Promise<boolean> {
    if (this.#pendingUserIds.has(userId)) throw tooManyQueued()

    this.#pendingUserIds.add(userId)
    return this.#check(matchId, userId, deadline).finally(() => this.#pendingUserIds.delete(userId))
  }

  async #check(matchId: string, userId: string, deadline: Deadline): Promise<boolean> {
    const match = await readRow<Match>(this.#store, 'matches', matchId, 'local', deadline)
    if (match) this.#screen(match)
    if (match && findMember(match, userId)) return true

    // A local read can miss a new member, but a ticket names its match before the player is seated.
    const ticket = await readRow<Versioned & { matchId?: string }>(
      this.#store,
      'tickets',
      userId,
      'serial',
      deadline,
    )
    return ticket?.matchId === matchId
  }

  #screen({ matchId, members }: Match): void {
    const memberIds = new Set(members.map(({ userId }) => userId))
    this.#screened.delete(matchId)
    this.#screened.set(matchId, { memberIds, untilMs: this.#clock.monotonicNowMs() + SCREENING_MS })

    if (this.#screened.size <= MAX_SCREENED_MATCHES) return
    const [oldest = ''] = this.#screened.keys()
    this.#screened.delete(oldest)
  }
}

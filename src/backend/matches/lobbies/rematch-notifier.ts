import type { Deadline } from '../../../base/runtime-port.ts'
import type { BackgroundTasks } from '../background-tasks.ts'
import type { MatchRows } from '../match-rows.ts'
import { hasStarted, type Match, type Member } from '../match.ts'
import { currentMembers, findMember } from '../roster.ts'
import { offerOf, recordOffer } from './rematch.ts'

const MAX_LOBBIES = 50_000

export interface RematchNotifierDeps {
  readonly rows: Pick<MatchRows, 'changeMatch'>
  readonly tasks: BackgroundTasks
  /** Makes the member's server read the match, whichever server that is by now. */
  readonly broadcast: (match: Match, member: Member) => void
}

/** Notifies the players who are not in a rematch's lobby of who is waiting there. */
export class RematchNotifier {
  readonly #deps: RematchNotifierDeps
  /** The last revision that this server has sent, by the lobby's match ID. */
  readonly #sent = new Map<string, number>()

  constructor(deps: RematchNotifierDeps) {
    this.#deps = deps
  }

  matchChanged(match: Match, previous: Match | undefined): void {
    const { tasks } = this.#deps
    if (!match.lobby?.rematch || !previous || hasStarted(previous) || tasks.stopped.aborted) return
    void tasks.run(() => tasks.withTimeout('normal', (deadline) => this.notify(match, deadline)))
  }

  /** Polls of the lobby call this too, because the server that changed the lobby may have crashed. */
  async notify(lobby: Match, deadline: Deadline): Promise<void> {
    const { rows, broadcast } = this.#deps
    const rematch = lobby.lobby?.rematch
    if (!rematch) return

    const offer = offerOf(lobby)
    if (offer.revision <= (this.#sent.get(lobby.matchId) ?? 0)) return

    const decide = (match: Match, nowMs: number) => recordOffer(match, offer, nowMs)
    const ended = await rows.changeMatch(rematch.endedMatchId, { decide }, deadline)
    this.#markSent(lobby.matchId, offer.revision)
    if (!ended) return

    for (const member of currentMembers(ended)) {
      // The ticket of a player who has withdrawn leads to the lobby instead of the ended match.
      const seat = findMember(lobby, member.userId)
      if (!seat) broadcast(ended, member)
      else if (seat.departure) broadcast(lobby, seat)
    }
  }

  #markSent(matchId: string, revision: number): void {
    this.#sent.set(matchId, revision)

    const [oldest = ''] = this.#sent.keys()
    if (this.#sent.size > MAX_LOBBIES) this.#sent.delete(oldest)
  }
}

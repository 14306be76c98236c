import { BoundedMap } from '../../../base/bounded-map.ts'
import type { Deadline } from '../../../base/runtime-port.ts'
import type { BackgroundWork } from '../background-work.ts'
import type { LocalMatches } from '../local-matches.ts'
import { hasStarted, type Match } from '../match.ts'
import { policyOf } from '../policy.ts'
import { currentMembers, findMember } from '../roster.ts'
import type { MatchRouter } from '../routing/match-router.ts'
import { offerOf, recordOffer } from './rematch.ts'

const MAX_LOBBIES = 50_000

export interface RematchNotifierDeps {
  readonly localMatches: LocalMatches
  readonly background: BackgroundWork
  readonly router: Pick<MatchRouter, 'broadcast'>
}

/** Notifies the players who are not in a rematch's lobby of who is waiting there. */
export class RematchNotifier {
  readonly #deps: RematchNotifierDeps
  /** The last revision that this server has sent, by the lobby's match ID. */
  readonly #sent = new BoundedMap<string, number>(MAX_LOBBIES)

  constructor(deps: RematchNotifierDeps) {
    this.#deps = deps
  }

  matchChanged(match: Match, previous: Match | undefined): void {
    const { background } = this.#deps
    if (!match.lobby?.rematch || !previous || hasStarted(previous) || background.stopped.aborted) return
    void background.run(() => background.withTimeout('normal', (deadline) => this.notify(match, deadline)))
  }

  /** Polls of the lobby call this too, because the server that changed the lobby may have crashed. */
  async notify(lobby: Match, deadline: Deadline): Promise<void> {
    const { localMatches, router } = this.#deps
    const rematch = lobby.lobby?.rematch
    if (!rematch) return

    const offer = offerOf(lobby)
    if (offer.revision <= (this.#sent.get(lobby.matchId) ?? 0)) return

    // Every server that polls the lobby gets here, but only the one that records the offer broadcasts it.
    let shouldBroadcast = false
    const decide = (match: Match, nowMs: number) => {
      const next = recordOffer(match, offer, nowMs)
      shouldBroadcast = next !== match && hasBroadcastsLeft(match)
      return next
    }

    const ended = await localMatches.change(rematch.endedMatchId, { decide }, deadline)
    this.#sent.set(lobby.matchId, offer.revision)
    if (!ended || !shouldBroadcast) return

    for (const member of currentMembers(ended)) {
      // The ticket of a player who has withdrawn leads to the lobby instead of the ended match.
      const seat = findMember(lobby, member.userId)
      if (!seat) router.broadcast(ended, member)
      else if (seat.departure) router.broadcast(lobby, seat)
    }
  }
}

function hasBroadcastsLeft(match: Match): boolean {
  if (match.status !== 'ended') return false
  const changeCount = (match.rematchOffer?.revision ?? 0) + 1
  return changeCount * currentMembers(match).length <= policyOf(match).maxRematchBroadcasts
}

import type { Runtime } from '../../../base/runtime-port.ts'
import type { Match } from '../../matches/match.ts'
import type { MatchViewer } from '../../schemas/match-views.ts'
import type { OfferSender } from '../../matchmaking/offers.ts'
import { PlayerOffer } from '../../matchmaking/player-offer.ts'
import { ProgressTimer } from '../../matchmaking/progress-timer.ts'
import { positionOf, isOpen, isPlaying, type TicketState } from '../../matchmaking/ticket.ts'
import type { MatchRouter } from '../../matches/routing/match-router.ts'
import { PollSchedule } from './poll-schedule.ts'
import { TicketFeeds } from './ticket-feeds.ts'
import { isBefore, type TicketPosition } from '../../matches/routing/ticket-position.ts'

export interface FollowedPlayerDeps {
  readonly offers: Pick<OfferSender, 'add'>
  readonly router: Pick<MatchRouter, 'isRoutedHere'>
  readonly viewer: MatchViewer
  readonly runtime: Runtime
}

/** What this server knows of one player's ticket and match. Every new state goes through `update`, whatever its source. */
export class FollowedPlayer {
  readonly userId: string
  readonly feeds: TicketFeeds
  readonly offer: PlayerOffer
  readonly schedule: PollSchedule
  readonly progress = new ProgressTimer()
  /** Without a feed, the player is followed until this time. */
  leaseEndsAtMs = 0
  /** The ticket and match versions from the latest change event. The field is reset when a poll starts. */
  notified: TicketPosition | undefined
  /** The ID of the match whose row has named this server since the player's newest feed opened. */
  recordedMatchId: string | undefined
  /** True until the first read for a client that has reconnected during a match. */
  isResuming = false
  readonly #runtime: Runtime
  #state: TicketState | undefined

  constructor(userId: string, { offers, router, viewer, runtime }: FollowedPlayerDeps) {
    this.userId = userId
    this.feeds = new TicketFeeds(viewer, runtime)
    this.offer = new PlayerOffer(offers)
    this.schedule = new PollSchedule(viewer.clock, router, runtime)
    this.#runtime = runtime
  }

  get state(): TicketState | undefined {
    return this.#state
  }

  get position(): TicketPosition {
    return positionOf(this.#state)
  }

  get hasOpenTicket(): boolean {
    return this.#state !== undefined && isOpen(this.#state)
  }

  /** The player's state if the player is in a match, so that only the match's row can have changed. */
  get playing(): (TicketState & { readonly match: Match }) | undefined {
    const { state, notified } = this
    if (!state || !isPlaying(state)) return undefined
    const hasNewTicket = notified && notified[0] > state.ticket.version
    return hasNewTicket ? undefined : state
  }

  update(state: TicketState | undefined): void {
    const nowMs = this.#runtime.monotonicNowMs()
    this.#state = state
    this.isResuming = false
    if (this.notified && !isBefore(this.position, this.notified)) this.notified = undefined

    this.progress.update(state, nowMs)
    this.offer.update(state, nowMs)
    if (!state) return

    if (isOpen(state)) this.schedule.bringForward(state, this.offer.isActive)
    this.feeds.push(state)
  }

  /** Applies a match row in place of a poll. Returns false if the row is stale or the player is not in that match. */
  updateMatch(match: Match): boolean {
    const { playing } = this
    if (playing?.match.matchId !== match.matchId || match.version < playing.match.version) return false

    this.schedule.postpone(this.#runtime.monotonicNowMs())
    this.update({ ...playing, match })
    return true
  }
}

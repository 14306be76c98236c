import type { Runtime } from '../../base/runtime-port.ts'
import type { Span } from '../../base/tracer-port.ts'
import { hasAsyncOpponents } from '../matches/async/public-seats.ts'
import type { BackgroundWork } from '../matches/background-work.ts'
import { MatchRejectedError, RulesRejectedError } from '../matches/errors.ts'
import type { FailedStarts } from '../matches/failed-starts.ts'
import { beginHosting } from '../matches/hosting/epochs.ts'
import type { GameServers } from '../matches/hosting/game-servers.ts'
import {
  draftMatch,
  rejectMatch,
  startWithRules,
  startWithSharedState,
  voidMatch,
} from '../matches/life-cycle.ts'
import type { LocalMatches } from '../matches/local-matches.ts'
import type { MatchRows } from '../matches/match-rows.ts'
import { isActive, type LobbyMatch, type Match, type MatchDraft } from '../matches/match.ts'
import { newMembers, voidPendingClaims } from '../matches/roster.ts'
import { awayUserIds } from '../matches/presence/presence.ts'
import type { RulesEngine } from '../matches/rules/rules-engine.ts'
import { nextVersion } from '../matches/versioned-rows.ts'
import { systemTicketLock } from '../matches/writes/row-locks.ts'
import type { FailedJoins } from './failed-joins.ts'
import type { Fill, Proposal } from './matcher/proposal.ts'
import type { MatchmakingMetrics } from './ports.ts'
import type { Queue } from './queue.ts'
import { seatGroup, type Seating } from './seating.ts'
import { rejectJoin } from './ticket-commands.ts'
import type { TicketRows } from './ticket-rows.ts'
import { type Offer, toMember } from './ticket.ts'

export interface MatchStarterDeps {
  readonly localMatches: LocalMatches
  readonly rows: MatchRows
  readonly ticketRows: Pick<TicketRows, 'claimOffer' | 'readRow' | 'write'>
  readonly gameServers: Pick<GameServers, 'allocate'>
  readonly rules: Pick<RulesEngine, 'apply' | 'join' | 'notifyPresence'>
  readonly failedStarts: FailedStarts
  readonly failedJoins: FailedJoins
  readonly background: BackgroundWork
  readonly metrics?: MatchmakingMetrics | undefined
  readonly runtime: Runtime
}

/**
 * Carries out the matcher's proposals: it claims the tickets, writes the match, and allocates a game server for a new
 * match. If this server crashes between steps, `TicketService.recover` on another server finishes the work.
 */
export class MatchStarter {
  readonly #deps: MatchStarterDeps

  constructor(deps: MatchStarterDeps) {
    this.#deps = deps
  }

  /** Resolves with the stored match, or with undefined if a write fails. The allocation continues in the background. */
  start(queue: Queue, { teams, regions }: Proposal): Promise<Match | undefined> {
    const { localMatches, gameServers, background, metrics, runtime } = this.#deps
    metrics?.matchChanged(queue.name, 'proposed')
    return background.run(async () => {
      const offers = teams.flat()
      const members = teams.flatMap((group, team) =>
        group.map((offer) => toMember(offer, nextVersion(offer), team, runtime.wallNowMs())),
      )
      const draft: MatchDraft = {
        ...draftMatch(runtime.newId(), queue, offers[0]?.request.pool ?? '', regions, members),
        backfill: queue.backfill,
        trace: offers.find(({ trace }) => trace)?.trace,
      }
      const span = background.startSpan('claim tickets', draft)
      let outcome = 'error'
      try {
        const match = (await this.#claim(offers, draft.matchId, 0, span))
          ? this.#tryActivate(draft, queue)
          : voidMatch(draft)
        // The insert has priority, because a ticket poll voids a match that is written too late.
        const inserted = await background.withTimeout(
          'high',
          (deadline) => localMatches.open(match.matchId).write(undefined, match, deadline),
          { span },
        )
        // If the row already exists, another server has voided the match.
        outcome = inserted?.status ?? 'void'
        if (inserted) gameServers.allocate(inserted)
        return inserted
      } finally {
        span?.end({ 'gamemesh.outcome': outcome }, outcome === 'error')
      }
    })
  }

  /**
   * Seats groups in a running match. One write seats every group that it can, and voids the claims of the others.
   * Resolves with the stored match, or with undefined if a write fails.
   */
  fill({ vacancy: { matchId, rosterVersion }, groups }: Fill): Promise<Match | undefined> {
    const { localMatches, rules, failedJoins, background } = this.#deps
    return background.run(async () => {
      const areClaimed = await Promise.all(groups.map((group) => this.#claim(group, matchId, rosterVersion)))
      const claimed = groups.filter((_group, index) => areClaimed[index])

      let seating: Seating | undefined
      const decide = (match: Match, nowMs: number) => {
        seating = { match, rejected: [], unseated: [] }
        if (match.rosterVersion !== rosterVersion || !isActive(match)) return match

        for (const group of claimed) seating = seatGroup(seating, group, rules, nowMs)

        const seatedCount = newMembers(seating.match, match).length
        return seatedCount === groups.flat().length ? seating.match : voidPendingClaims(seating.match)
      }

      const written = await background.withTimeout('high', (deadline) =>
        localMatches.change(matchId, { decide }, deadline),
      )
      const { rejected = [], unseated = [] } = seating ?? {}
      for (const offer of unseated) failedJoins.failed(offer)
      await Promise.all(rejected.map(({ offer, reason }) => this.#rejectJoin(offer, reason)))
      return written
    })
  }

  /** Starts a draft or a lobby, or begins its allocation. Throws if the rules reject the start. */
  activate(match: MatchDraft | LobbyMatch, queue: Queue): Match {
    const { rules, runtime } = this.#deps
    const nowMs = runtime.wallNowMs()
    const createSecret = () => runtime.newId() + runtime.newId()

    if (queue.allocator !== undefined) return beginHosting(match, queue, createSecret(), nowMs)
    if (!queue.rules) return startWithSharedState(match, queue, nowMs)

    const started = startWithRules(match, queue, createSecret(), nowMs)
    const rulesDigest = hasAsyncOpponents(match) ? queue.rules.digest : undefined
    let next = rules.apply({ ...started, rulesDigest }, { type: 'start' }, nowMs)
    // A lobby can start while members are away.
    for (const userId of awayUserIds(next)) next = rules.notifyPresence(next, userId, nowMs)
    return next
  }

  #tryActivate(draft: MatchDraft, queue: Queue): Match {
    const { failedStarts } = this.#deps
    try {
      const match = this.activate(draft, queue)
      if (match.status === 'running') failedStarts.succeeded(match)
      return match
    } catch (error) {
      if (error instanceof RulesRejectedError)
        return rejectMatch(draft, { userIds: error.userIds, reason: error.message })
      if (!(error instanceof MatchRejectedError)) throw error

      // Throttled rules count too, because this match's own tickets may be using up their time.
      failedStarts.failed(draft)
      return voidMatch(draft)
    }
  }

  /** Resolves to true only if the store acknowledged every claim. */
  async #claim(
    offers: readonly Offer[],
    matchId: string,
    rosterVersion: number,
    span?: Span,
  ): Promise<boolean> {
    const { ticketRows, background } = this.#deps
    const claims = await background.withTimeout(
      'normal',
      (deadline) =>
        Promise.allSettled(
          offers.map((offer) => ticketRows.claimOffer(offer, matchId, rosterVersion, deadline)),
        ),
      { span },
    )
    return claims.every((claim) => claim.status === 'fulfilled' && claim.value !== undefined)
  }

  /** If this write is lost, the ticket returns to the queue, and the next match rejects it. */
  #rejectJoin(offer: Offer, reason: string): Promise<void> {
    const { rows, ticketRows, background, runtime } = this.#deps
    return background.withTimeout('normal', (deadline) =>
      rows.change(systemTicketLock(offer.userId), deadline, async (attempt) => {
        const ticket = await ticketRows.readRow(attempt, offer.userId)
        if (ticket?.version === nextVersion(offer))
          await ticketRows.write(attempt, ticket, rejectJoin(ticket, reason, runtime.wallNowMs()))
      }),
    )
  }
}

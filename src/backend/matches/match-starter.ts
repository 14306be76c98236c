import type { Runtime } from '../../base/runtime-port.ts'
import type { Span } from '../../base/tracer-port.ts'
import type { BackgroundTasks } from './background-tasks.ts'
import { beginHosting } from './hosting/epochs.ts'
import type { GameServers } from './hosting/game-servers.ts'
import type { MatchRows } from './match-rows.ts'
import { acceptsBackfill, draftMatch, isActive, type Match } from './match.ts'
import type { Fill, Proposal } from './matcher/proposal.ts'
import type { MatchMetrics } from './ports.ts'
import type { Queue } from './queue.ts'
import { findMember, findTeam, toMember, voidPendingClaims } from './roster.ts'
import { ignoreRejection, type RulesEngine } from './rules/rules-engine.ts'
import { claimTicket } from './ticket-commands.ts'
import type { Offer } from './ticket.ts'

export interface MatchStarterDeps {
  readonly rows: MatchRows
  readonly gameServers: Pick<GameServers, 'allocate'>
  readonly rules: Pick<RulesEngine, 'apply' | 'join'>
  readonly tasks: BackgroundTasks
  readonly metrics?: MatchMetrics | undefined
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

  /** Resolves after the ticket claims succeed, fail or are abandoned. The allocation continues in the background. */
  start(queue: Queue, { teams, regions }: Proposal): Promise<void> {
    const { rows, gameServers, tasks, metrics, runtime } = this.#deps
    metrics?.matchChanged(queue.name, 'proposed')
    return tasks.run(async () => {
      const offers = teams.flat()
      const members = teams.flatMap((group, team) =>
        group.map((offer) => toMember(offer, offer.version + 1, team, runtime.wallNowMs())),
      )
      const draft: Match = {
        ...draftMatch(runtime.newId(), queue, offers[0]?.request.pool ?? '', regions, members),
        backfill: queue.backfill,
        trace: offers.find(({ trace }) => trace)?.trace,
      }
      const span = tasks.startSpan('claim tickets', draft)
      let outcome = 'error'
      try {
        // If the rules fail, the tickets are rejected. In the queue, they would be matched and fail again in a loop.
        const match = (await this.#claim(offers, draft.matchId, 0, span))
          ? (ignoreRejection(() => this.activate(draft, queue)) ?? { ...draft, isRejected: true })
          : draft
        // The insert has priority, because a ticket poll voids a match that is written too late.
        const isInserted = await tasks.withTimeout(
          'high',
          (deadline) => rows.insertMatch(match, deadline),
          span,
        )
        // If the row already exists, another server has voided the match.
        outcome = isInserted ? match.status : 'void'
        if (isInserted) gameServers.allocate(match)
      } finally {
        span?.end({ 'gamemesh.outcome': outcome }, outcome === 'error')
      }
    })
  }

  /** Seats groups in a running match. One write seats every group that it can, and voids the claims of the others. */
  fill({ vacancy: { matchId, rosterVersion }, groups }: Fill): Promise<void> {
    const { rows, tasks } = this.#deps
    return tasks.run(async () => {
      const areClaimed = await Promise.all(groups.map((group) => this.#claim(group, matchId, rosterVersion)))
      const seatAll = (match: Match) => {
        const claimed = groups.filter((_group, index) => areClaimed[index])
        const next = claimed.reduce((current, group) => this.#seat(current, group), match)
        const isComplete = next.members.length === match.members.length + groups.flat().length
        return isComplete ? next : voidPendingClaims(next)
      }
      await tasks.withTimeout('high', (deadline) =>
        rows.change(deadline, async (attempt) => {
          const match = await attempt.readMatch(matchId)
          if (match?.rosterVersion === rosterVersion && isActive(match))
            await attempt.writeMatch(match, seatAll(match))
        }),
      )
    })
  }

  /** Starts a draft or a lobby, or begins its allocation. Throws if the rules reject the start. */
  activate(draft: Match, queue: Queue): Match {
    const { rules, runtime } = this.#deps
    const nowMs = runtime.wallNowMs()
    const createSecret = () => runtime.newId() + runtime.newId()
    const match: Match = {
      ...draft,
      version: draft.version + 1,
      expiresAtMs: nowMs + queue.maxDurationMs,
      ...(queue.webhook !== undefined && { webhook: 'pending' }),
      ...(draft.lobby && { lobby: { ...draft.lobby, startError: undefined } }),
    }
    if (queue.allocator !== undefined) return beginHosting(match, createSecret(), nowMs)
    // A lobby can have the epochs of failed starts from when its queue had an allocator.
    const { hosting: _, ...running } = { ...match, status: 'running', startedAtMs: nowMs } as const
    return queue.rules
      ? rules.apply({ ...running, rulesSecret: createSecret() }, { type: 'start' }, nowMs)
      : running
  }

  /** Resolves to true only if the store acknowledged every claim. */
  async #claim(
    offers: readonly Offer[],
    matchId: string,
    rosterVersion: number,
    span?: Span,
  ): Promise<boolean> {
    const { rows, tasks } = this.#deps
    const claims = await tasks.withTimeout(
      'normal',
      (deadline) =>
        Promise.allSettled(
          offers.map((offer) => rows.claim(claimTicket(offer, matchId, rosterVersion), deadline)),
        ),
      span,
    )
    return claims.every((claim) => claim.status === 'fulfilled' && claim.value)
  }

  /** Seats all of the group or none of it. The vacancy may be stale, so the match is checked again. */
  #seat(match: Match, group: readonly Offer[]): Match {
    const { rules, runtime } = this.#deps
    const team = findTeam(match, group.length)
    if (team === undefined || group.some(({ userId }) => findMember(match, userId))) return match
    const members = group.map((offer) => toMember(offer, offer.version + 1, team, runtime.wallNowMs()))
    return acceptsBackfill(match) ? rules.join(match, members) : match
  }
}

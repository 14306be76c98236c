import type { Runtime } from '../../base/runtime-port.ts'
import type { BackgroundTasks } from './background-tasks.ts'
import { NEW_WAIT } from './hosting/epochs.ts'
import type { GameServers } from './hosting/game-servers.ts'
import type { MatchRows } from './match-rows.ts'
import { currentRegion, type Match, NO_STATE } from './match.ts'
import type { Proposal } from './matcher/proposal.ts'
import type { MatchMetrics } from './ports.ts'
import type { Queue } from './queue.ts'
import { claimTicket } from './ticket-commands.ts'

export interface MatchStarterDeps {
  readonly rows: MatchRows
  readonly gameServers: Pick<GameServers, 'allocate'>
  readonly tasks: BackgroundTasks
  readonly metrics?: MatchMetrics | undefined
  readonly runtime: Runtime
}

/**
 * Turns a proposal into a running match in three steps: claim the tickets, insert the match, and allocate a game
 * server. If this server crashes between steps, `TicketService.recover` on another server finishes the work.
 */
export class MatchStarter {
  readonly #deps: MatchStarterDeps

  constructor(deps: MatchStarterDeps) {
    this.#deps = deps
  }

  /** Resolves after the ticket claims succeed, fail or are abandoned. The allocation continues in the background. */
  start(queue: Queue, proposal: Proposal): Promise<void> {
    const { rows, gameServers, tasks, metrics, runtime } = this.#deps
    metrics?.matchChanged(queue.name, 'proposed')
    return tasks.run(async () => {
      const draft = draftMatch(runtime.newId(), queue, proposal, runtime.wallNowMs())
      const span = tasks.startSpan('claim tickets', draft)
      let outcome = 'error'
      try {
        const claims = await tasks.withTimeout(
          'normal',
          (deadline) =>
            Promise.allSettled(
              proposal.teams.flat().map((offer) => rows.claim(claimTicket(offer, draft.matchId), deadline)),
            ),
          span,
        )
        const isClaimed = claims.every((claim) => claim.status === 'fulfilled' && claim.value)
        const match = isClaimed ? this.#activate(draft, queue) : draft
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

  #activate(draft: Match, { allocator }: Queue): Match {
    const { runtime } = this.#deps
    const nowMs = runtime.wallNowMs()
    if (allocator === undefined) return { ...draft, status: 'running', startedAtMs: nowMs }
    const epochs = [{ number: 1, region: currentRegion(draft), beganAtMs: nowMs, isAllocated: false }]
    const secret = runtime.newId() + runtime.newId()
    return { ...draft, status: 'placing', hosting: { secret, epochs, wait: NEW_WAIT } }
  }
}

/** Builds a new match with the status `void`. The match is activated only if every ticket claim succeeds. */
function draftMatch(matchId: string, queue: Queue, { teams, regions }: Proposal, nowMs: number): Match {
  const offers = teams.flat()
  return {
    ...NO_STATE,
    matchId,
    version: 1,
    status: 'void',
    queue: queue.name,
    pool: offers[0]?.request.pool ?? '',
    regions,
    teams: teams.map((team) =>
      team.map(({ userId, request, version, createdAtMs, history }) => ({
        userId,
        skill: request.skill,
        dataJson: request.dataJson,
        ticketVersion: version + 1,
        queuedAtMs: createdAtMs,
        previousMatchId: history?.lastMatchId,
      })),
    ),
    expiresAtMs: nowMs + queue.maxDurationMs,
    ...(queue.webhook !== undefined && { webhook: 'pending' }),
    trace: offers.find(({ trace }) => trace)?.trace,
  }
}

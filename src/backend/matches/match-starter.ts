import { errorMessage, OperatingError } from '../../base/errors.ts'
import { parseWithEscapedKeys } from '../../base/exact-json.ts'
import type { Logger } from '../../base/logger-port.ts'
import { type Deadline, type Priority, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { BackgroundTracer, Span } from '../../base/tracer-port.ts'
import { AllocationBreakers } from './allocation-breakers.ts'
import { beginEpoch, isInEpoch, markEpochRunning } from './epochs.ts'
import { MatchRejectedError } from './errors.ts'
import type { MatchRows } from './match-rows.ts'
import { currentEpoch, currentRegion, hasStarted, type Match, NO_STATE } from './match.ts'
import type { Proposal } from './matcher/proposal.ts'
import type { AllocationRequest, Allocator, MatchMetrics } from './ports.ts'
import type { Queue, Queues } from './queue.ts'
import { claimTicket } from './ticket-commands.ts'
import { joinToken, serverToken } from './tokens.ts'

const STORE_TIMEOUT_MS = 5_000
/** The delay between allocation attempts in a failover, so that a brief allocator outage does not end the match. */
const FAILOVER_RETRY_DELAY_MS = 1_000

export interface MatchStarterDeps {
  readonly queues: Queues
  readonly rows: MatchRows
  readonly allocator: Allocator
  /** Returns the regions that can host a match now. The list is never empty. */
  readonly regions: () => readonly string[]
  readonly metrics?: MatchMetrics | undefined
  readonly tracer?: BackgroundTracer | undefined
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Turns a proposal into a running match in three steps: claim the tickets, insert the match, and allocate a game
 * server. If this server crashes between steps, `TicketService.recover` on another server finishes the work.
 */
export class MatchStarter {
  readonly #deps: MatchStarterDeps
  readonly #breakers: AllocationBreakers
  readonly #stop = new AbortController()
  readonly #tasks = new Set<Promise<void>>()

  constructor(deps: MatchStarterDeps) {
    this.#deps = deps
    this.#breakers = new AllocationBreakers(deps.runtime)
  }

  /**
   * Returns the regions in which the queue can start a match. The list is empty while the queue's circuit breakers are
   * open in every region.
   */
  usableRegions(queue: string): readonly string[] {
    return this.#breakers.filter(queue, this.#deps.regions())
  }

  /** Resolves after the ticket claims succeed, fail or are abandoned. The allocation continues in the background. */
  start(queue: Queue, proposal: Proposal): Promise<void> {
    const { rows, metrics, runtime } = this.#deps
    metrics?.matchChanged(queue.name, 'proposed')
    return this.#track(async () => {
      const draft = draftMatch(runtime.newId(), queue, proposal, runtime.wallNowMs())
      const span = this.#startSpan('claim tickets', draft)
      let outcome = 'error'
      try {
        const claims = await this.#withTimeout(
          (deadline) =>
            Promise.allSettled(
              proposal.teams.flat().map((offer) => rows.claim(claimTicket(offer, draft.matchId), deadline)),
            ),
          span,
          'normal',
        )
        const isClaimed = claims.every((claim) => claim.status === 'fulfilled' && claim.value)
        const match = isClaimed ? this.#activate(draft, queue) : draft
        const isInserted = await this.#withTimeout((deadline) => rows.insertMatch(match, deadline), span)
        // If the row already exists, another server has voided the match.
        outcome = isInserted ? match.status : 'void'
        if (isInserted) this.#allocateIfPlacing(match)
      } finally {
        span?.end({ 'gamemesh.outcome': outcome }, outcome === 'error')
      }
    })
  }

  /** Begins the next epoch if the match still has the given epoch and status. Returns the current match. */
  replaceEpoch(
    matchId: string,
    status: 'placing' | 'running',
    epoch: number,
    deadline: Deadline,
  ): Promise<Match | undefined> {
    return this.#deps.rows.change(deadline, async (attempt) => {
      const match = await attempt.readMatch(matchId)
      if (!match || !isInEpoch(match, status, epoch)) return match
      // If this server has no allocator for the queue, every allocation attempt would fail and the match would end.
      // Reject the request instead, because during a rollout another server may have the allocator.
      if (hasStarted(match) && this.#deps.queues.get(match.queue)?.allocator === undefined)
        throw new MatchRejectedError('match_not_running', noAllocatorMessage(match))
      const usable = this.usableRegions(match.queue)
      const regions = usable.length > 0 ? usable : this.#deps.regions()
      const next = await attempt.writeMatch(match, beginEpoch(match, regions, this.#deps.runtime.wallNowMs()))
      // Only the server whose compare-and-set succeeded reaches this line, so the allocator is called at most once per
      // epoch.
      this.#allocateIfPlacing(next)
      return next
    })
  }

  /** Stops starting new allocations, and waits for the work in flight. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#tasks)
  }

  #activate(draft: Match, { allocator }: Queue): Match {
    const { runtime } = this.#deps
    const nowMs = runtime.wallNowMs()
    if (allocator === undefined) return { ...draft, status: 'running', startedAtMs: nowMs }
    const epochs = [{ region: currentRegion(draft), beganAtMs: nowMs, isAllocated: false }]
    return { ...draft, status: 'placing', hosting: { secret: runtime.newId() + runtime.newId(), epochs } }
  }

  #allocateIfPlacing(match: Match): void {
    if (match.status === 'placing' && !this.#stop.signal.aborted)
      void this.#track(() => this.#allocate(match))
  }

  async #allocate(match: Match): Promise<void> {
    const { rows, runtime, log } = this.#deps
    const { matchId } = match
    const epoch = currentEpoch(match)
    let server: unknown
    try {
      server = await this.#callAllocator(match)
    } catch (error) {
      const fields = { match_id: matchId, epoch, queue: match.queue, region: currentRegion(match) }
      log.warn('the allocator did not provide a game server', { ...fields, error: errorMessage(error) })
      if (hasStarted(match)) await runtime.sleep(FAILOVER_RETRY_DELAY_MS, this.#stop.signal)
      if (this.#stop.signal.aborted) return
      await this.#withTimeout((deadline) => this.replaceEpoch(matchId, 'placing', epoch, deadline))
      return
    }
    await this.#withTimeout((deadline) =>
      rows.change(deadline, async (attempt) => {
        const current = await attempt.readMatch(matchId)
        if (current)
          await attempt.writeMatch(current, markEpochRunning(current, epoch, server, runtime.wallNowMs()))
      }),
    )
  }

  async #callAllocator(match: Match): Promise<unknown> {
    const { queues, allocator, metrics, runtime } = this.#deps
    const queue = queues.get(match.queue)
    if (queue?.allocator === undefined || !match.hosting) throw new Error(noAllocatorMessage(match))
    const request = allocationRequest(match, match.hosting.secret)
    const url = queue.allocator.replaceAll('{region}', request.region)
    const { region, epoch } = request
    const span = this.#startSpan('call allocator', match)
    const record = (outcome: 'ok' | 'timeout' | 'error') => {
      metrics?.allocatorCalled(queue.name, region, outcome)
      span?.end(
        { 'gamemesh.to_region': region, 'gamemesh.epoch': epoch, 'gamemesh.outcome': outcome },
        outcome !== 'ok',
      )
    }
    return withDeadline(runtime, queue.allocatorTimeoutMs, async (deadline) => {
      try {
        const server = await this.#breakers.run(queue.name, region, () =>
          allocator.allocate(url, request, deadline, span?.trace ?? match.trace),
        )
        record('ok')
        return server
      } catch (error) {
        record(deadline.expired ? 'timeout' : 'error')
        throw error
      }
    })
  }

  #track(work: () => Promise<void>): Promise<void> {
    const { runtime, log } = this.#deps
    const task = work()
      .catch((error: unknown) => {
        if (!(error instanceof OperatingError)) runtime.reportError(error)
        else
          log.debug('failed to write a match; a later poll will recover it', { error: errorMessage(error) })
      })
      .finally(() => this.#tasks.delete(task))
    this.#tasks.add(task)
    return task
  }

  /** The writes that follow the claims have priority, because a ticket poll voids a match that is written too late. */
  #withTimeout<T>(
    work: (deadline: Deadline) => Promise<T>,
    span?: Span,
    priority: Priority = 'high',
  ): Promise<T> {
    return withDeadline(this.#deps.runtime, STORE_TIMEOUT_MS, (deadline) => {
      deadline.span = span
      deadline.priority = priority
      return work(deadline)
    })
  }

  /** Starts a tracing span, or returns undefined if none of the match's tickets is traced. */
  #startSpan(name: string, { trace, matchId, queue }: Match): Span | undefined {
    return (
      trace &&
      this.#deps.tracer?.resume(name, trace, { 'gamemesh.match_id': matchId, 'gamemesh.queue': queue })
    )
  }
}

function noAllocatorMessage({ queue }: Match): string {
  return `The queue "${queue}" has no allocator in this server's MATCH_QUEUES file.`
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
      team.map(({ userId, request, version, createdAtMs }) => ({
        userId,
        skill: request.skill,
        ticketVersion: version + 1,
        queuedAtMs: createdAtMs,
      })),
    ),
    expiresAtMs: nowMs + queue.maxDurationMs,
    trace: offers.find(({ trace }) => trace)?.trace,
  }
}

function allocationRequest(match: Match, secret: string): AllocationRequest {
  const epoch = currentEpoch(match)
  return {
    match_id: match.matchId,
    epoch,
    queue: match.queue,
    pool: match.pool,
    region: currentRegion(match),
    teams: match.teams.map((team) =>
      team
        .filter(({ userId }) => !match.left.includes(userId))
        .map(({ userId, skill }) => ({
          user_id: userId,
          skill,
          join_token: joinToken(secret, epoch, userId),
        })),
    ),
    server_token: serverToken(secret, epoch),
    state: parseWithEscapedKeys(match.stateJson),
    state_version: match.stateVersion,
  }
}

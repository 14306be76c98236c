import { errorMessage } from '../../../base/errors.ts'
import { parseWithEscapedKeys } from '../../../base/exact-json.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { type Deadline, type Runtime, withDeadline } from '../../../base/runtime-port.ts'
import type { BackgroundWork } from '../background-work.ts'
import { MatchRejectedError } from '../errors.ts'
import type { FailedStarts } from '../failed-starts.ts'
import type { MatchConfigs } from '../match-config.ts'
import type { MatchRows } from '../match-rows.ts'
import {
  currentEpoch,
  currentRegion,
  hasStarted,
  isRunningOnGameServer,
  type Match,
  type PlacingMatch,
} from '../match.ts'
import type { AllocationRequest, Allocator, AllocatorOutcome, MatchMetrics } from '../ports.ts'
import { matchLock } from '../writes/row-locks.ts'
import { groupByTeam } from '../roster.ts'
import { AllocationBreakers } from './allocation-breakers.ts'
import { advanceWait, failOver, isSameStep, type WaitEvent } from './epochs.ts'
import { FullPools } from './full-pools.ts'
import { joinToken, serverToken } from './tokens.ts'

/** The delay after a failed allocation in a failover, so that a brief allocator outage does not end the match. */
const FAILOVER_RETRY_DELAY_MS = 1_000
/**
 * If a claim or an allocation is overdue by this long, other servers assume that the responsible server has crashed.
 */
export const ABANDONED_AFTER_MS = 2_000

export interface GameServersDeps {
  readonly queues: MatchConfigs
  readonly rows: MatchRows
  readonly allocator: Allocator
  readonly failedStarts: FailedStarts
  readonly tokenKey: string
  /** Returns the regions that can host a match now. The list is never empty. */
  readonly regions: () => readonly string[]
  readonly background: BackgroundWork
  readonly metrics?: MatchMetrics | undefined
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Gets game servers for matches. The match row records each step of the wait, and the server that writes a step carries
 * it out. The allocator is therefore called at most once per epoch, and any server can continue an abandoned wait.
 */
export class GameServers {
  readonly #deps: GameServersDeps
  readonly #breakers: AllocationBreakers
  readonly #fullPools: FullPools

  constructor(deps: GameServersDeps) {
    this.#deps = deps
    this.#breakers = new AllocationBreakers(deps.runtime)
    this.#fullPools = new FullPools(deps.runtime)
  }

  /**
   * Returns the regions in which the queue can start a match.
   * The list is empty while its allocator is failing everywhere.
   */
  usableRegions(queue: string): readonly string[] {
    return this.#breakers.filter(queue, this.#deps.regions())
  }

  /** Like `usableRegions`, but returns all available regions instead of an empty list. */
  regionsFor(queue: string): readonly string[] {
    const usable = this.usableRegions(queue)
    return usable.length > 0 ? usable : this.#deps.regions()
  }

  /** Returns true while new matches in the pool are backing off. */
  isFull(queue: string, pool: string): boolean {
    return this.#fullPools.has(queue, pool)
  }

  /** Carries out the step that this server has just written, in the background. */
  allocate(match: Match): void {
    const { background, metrics, runtime } = this.#deps
    if (match.status !== 'placing' || background.stopped.aborted) return
    const { step, stepMs = 0, rounds } = match.wait
    const startedAtMs = runtime.monotonicNowMs()
    void background.run(async () => {
      let event: WaitEvent = { kind: 'timer' }
      if (step === 'calling') event = await this.#callAllocator(match)
      else if (step === 'starting') await runtime.sleep(stepMs, background.stopped)
      else {
        metrics?.waitingForCapacity(match.queue, 1)
        await runtime.sleep(stepMs, background.stopped)
        metrics?.waitingForCapacity(match.queue, -1)
      }
      if (hasStarted(match) && (event.kind === 'failed' || event.kind === 'rejected'))
        await runtime.sleep(FAILOVER_RETRY_DELAY_MS, background.stopped)
      // A server that is stopping must not begin an epoch, because it would not call the allocator.
      if (background.stopped.aborted && event.kind !== 'ready' && event.kind !== 'starting') return
      const elapsedMs = runtime.monotonicNowMs() - startedAtMs
      // A large fleet's retries must not crowd out the heartbeats of the game servers that are still running.
      const priority = rounds > 0 && event.kind !== 'ready' ? 'normal' : 'high'
      await background.withTimeout(priority, (deadline) => this.#advance(match, event, elapsedMs, deadline))
    })
  }

  /** Ends a step that another server has abandoned. Returns false if the step may still finish. */
  async recover(match: PlacingMatch, unchangedMs: number, deadline: Deadline): Promise<boolean> {
    const stepMs = match.wait.stepMs ?? this.#deps.queues.get(match.queue)?.allocatorTimeoutMs ?? 0
    if (unchangedMs - stepMs < ABANDONED_AFTER_MS) return false

    await this.#advance(match, { kind: 'timer' }, unchangedMs, deadline)
    return true
  }

  /** Ends the step that `seen` is in, unless the match has moved on in the meantime. */
  async #advance(seen: PlacingMatch, event: WaitEvent, elapsedMs: number, deadline: Deadline): Promise<void> {
    const { queues, failedStarts, runtime } = this.#deps
    const isFailingStart = !hasStarted(seen) && (event.kind === 'failed' || seen.wait.hasFailed)

    const next = await this.#change(seen.matchId, deadline, (match) => {
      if (match.status !== 'placing' || !isSameStep(match, seen)) return match
      return advanceWait(match, event, {
        available: this.#availableRegions(match),
        limitMs: queues.get(match.queue)?.allocationWaitMs ?? 0,
        elapsedMs,
        jitter: runtime.random('allocation').next(),
        nowMs: runtime.wallNowMs(),
      })
    })

    const isRoundOver = next?.status !== 'placing' || next.wait.step === 'backing-off'
    const retryAfterMs = event.kind === 'no_capacity' ? event.retryAfterMs : seen.wait.retryAfterMs
    if (event.kind === 'ready' || event.kind === 'starting') {
      this.#fullPools.reset(seen)
      failedStarts.succeeded(seen)
    } else if (isFailingStart) {
      // The pool does not pause, because the region that failed may have capacity for other tickets.
      if (next?.status === 'void') failedStarts.failed(seen)
    } else if (isRoundOver && retryAfterMs !== undefined) this.#fullPools.add(seen, retryAfterMs)
  }

  /** Replaces the game server if the epoch is still running. Returns the current match. */
  failOver(matchId: string, epoch: number, deadline: Deadline): Promise<Match | undefined> {
    return this.#change(matchId, deadline, (match) =>
      isRunningOnGameServer(match) && currentEpoch(match) === epoch
        ? failOver(match, this.#availableRegions(match), this.#deps.runtime.wallNowMs())
        : match,
    )
  }

  #change(matchId: string, deadline: Deadline, decide: (match: Match) => Match): Promise<Match | undefined> {
    return this.#deps.rows.change(matchLock(matchId), deadline, async (attempt) => {
      const match = await attempt.readMatch(matchId)
      const next = match && (await attempt.writeMatch(match, decide(match)))
      if (next && next !== match) this.allocate(next)
      return next
    })
  }

  #availableRegions(match: Match): readonly string[] {
    // If this server has no allocator for the queue, every allocation attempt would fail and the match would end.
    // Reject the request instead, because during a rollout another server may have the allocator.
    if (hasStarted(match) && this.#deps.queues.get(match.queue)?.allocator === undefined)
      throw new MatchRejectedError('match_not_running', noAllocatorMessage(match))
    return this.regionsFor(match.queue)
  }

  async #callAllocator(match: PlacingMatch): Promise<WaitEvent> {
    const { queues, allocator, tokenKey, background, metrics, runtime, log } = this.#deps
    const queue = queues.get(match.queue)
    const request = allocationRequest(match, tokenKey)
    const { region, epoch } = request
    const userIds = request.teams.flat().map((member) => member.user_id)
    const fields = { match_id: match.matchId, epoch, queue: match.queue, region }
    const span = background.startSpan('call allocator', match)
    let outcome: AllocatorOutcome = 'error'
    try {
      if (queue?.allocator === undefined) throw new Error(noAllocatorMessage(match))
      const url = queue.allocator.replaceAll('{region}', region)
      const allocation = await withDeadline(runtime, queue.allocatorTimeoutMs, (deadline) =>
        this.#breakers
          .run(queue.name, region, userIds, () =>
            allocator.allocate(url, request, deadline, span?.trace ?? match.trace),
          )
          .finally(() => deadline.expired && (outcome = 'timeout')),
      )
      outcome = allocation.kind === 'ready' ? 'ok' : allocation.kind
      if (outcome === 'rejected') log.warn('the allocator rejected a match with status 400 or 422', fields)
      return allocation
    } catch (error) {
      log.warn('the allocator did not provide a game server', { ...fields, error: errorMessage(error) })
      return { kind: 'failed' }
    } finally {
      metrics?.allocatorCalled(match.queue, region, outcome)
      const attributes = {
        'gamemesh.to_region': region,
        'gamemesh.epoch': epoch,
        'gamemesh.outcome': outcome,
      }
      span?.end(attributes, outcome !== 'ok' && outcome !== 'starting')
    }
  }
}

function noAllocatorMessage({ queue }: Match): string {
  return `The queue "${queue}" has no allocator in this server's MATCH_QUEUES file.`
}

function allocationRequest(match: PlacingMatch, tokenKey: string): AllocationRequest {
  const { secret } = match.hosting
  const epoch = currentEpoch(match)
  return {
    match_id: match.matchId,
    epoch,
    queue: match.queue,
    pool: match.pool,
    region: currentRegion(match),
    settings: parseWithEscapedKeys(match.settingsJson ?? 'null'),
    teams: groupByTeam(match, match.members).map((team) =>
      team
        .filter(({ departure }) => !departure)
        .map(({ userId, skill, dataJson = 'null' }) => ({
          user_id: userId,
          skill,
          data: parseWithEscapedKeys(dataJson),
          join_token: joinToken(secret, epoch, userId),
        })),
    ),
    server_token: serverToken(tokenKey, match.matchId, secret, epoch),
    state: parseWithEscapedKeys(match.stateJson),
    state_version: match.stateVersion,
  }
}

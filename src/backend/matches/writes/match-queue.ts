import { type Deadline, runGuarded } from '../../../base/runtime-port.ts'
import { OutcomeUnknownError } from '../../sessions/errors.ts'
import { hasRules, type Match } from '../match.ts'
import type { MatchReadLevel } from '../ports.ts'
import { readRow } from '../versioned-rows.ts'
import { type Batch, reduceBatch } from './batch.ts'
import { type CatchUpDeps, isBehind } from './catch-up.ts'
import { backOff, checkRoom, MAX_ATTEMPTS, MAX_TURN_MS, tooManyConflicts } from './limits.ts'
import { type MatchChange, QueuedRequest } from './queued-request.ts'
import { tryWriteMatch, type WriteMatchDeps } from './write-match.ts'

/** Applies to matches with rules. Other matches limit their updates in the row. */
const WRITE_INTERVAL_MS = 100
/** This many writes can follow each other at once, so that an ordinary move never waits. */
const WRITE_BURST = 6

export type MatchQueueDeps = CatchUpDeps & WriteMatchDeps

/** One attempt to commit the requests that were waiting when it began. */
interface Round {
  readonly requests: readonly QueuedRequest[]
  readonly startedAtMs: number
  readonly finished: Promise<void>
}

/** This server's pending changes and serial reads of one match. All that are waiting share one read and one write. */
export class MatchQueue {
  readonly #deps: MatchQueueDeps
  readonly #matchId: string
  readonly #onIdle: () => void
  /** In the order of arrival. Includes the requests of the rounds in flight. */
  #requests: QueuedRequest[] = []
  readonly #rounds = new Set<Round>()
  #timer: Deadline | undefined
  /** When a full burst of writes is allowed again. */
  #restedAtMs = -Infinity
  /** The version that the last failed write expected. A local read of this version cannot be trusted. */
  #staleVersion = -1

  constructor(deps: MatchQueueDeps, matchId: string, onIdle: () => void) {
    this.#deps = deps
    this.#matchId = matchId
    this.#onIdle = onIdle
  }

  /** Returns the match as of the end of the request's batch, or undefined if it does not exist. */
  add(change: MatchChange | undefined, deadline: Deadline): Promise<Match | undefined> {
    if (change)
      checkRoom(
        this.#requests.flatMap((other) => (other.isPending && other.change) || []),
        change,
      )

    const request = new QueuedRequest(change, this.#deps.runtime.wallNowMs(), deadline)
    const result = request.wait()
    this.#requests.push(request)
    this.#schedule()
    return result
  }

  /** Starts a round if one may start now, and otherwise sets a timer. */
  #schedule(): void {
    const { runtime } = this.#deps
    this.#timer?.dispose()
    this.#requests = this.#requests.filter(({ isPending }) => isPending)

    const inFlight = new Set([...this.#rounds].flatMap(({ requests }) => requests))
    const waiting = this.#requests.filter((request) => !inFlight.has(request))

    if (waiting.length > 0)
      this.#runAt(this.#nextRoundAtMs(waiting), () => runGuarded(runtime, () => this.#runRound(waiting)))
    else if (this.#rounds.size === 0) this.#runAt(this.#restedAtMs, this.#onIdle)
  }

  #runAt(atMs: number, action: () => void): void {
    const { runtime } = this.#deps
    const delayMs = atMs - runtime.monotonicNowMs()
    if (delayMs <= 0) return action()

    this.#timer = runtime.deadline(delayMs)
    this.#timer.onAbort(action)
  }

  #nextRoundAtMs(waiting: readonly QueuedRequest[]): number {
    const turnEndMs = ({ startedAtMs }: Round) => startedAtMs + MAX_TURN_MS
    if (!hasChange(waiting)) return Math.max(...[...this.#rounds].map(turnEndMs))

    // A move does not wait for a poll, which can have a lower priority in the store limit.
    const pacedAtMs = this.#restedAtMs - (WRITE_BURST - 1) * WRITE_INTERVAL_MS
    return Math.max(pacedAtMs, ...this.#roundsWithChanges().map(turnEndMs))
  }

  #roundsWithChanges(): Round[] {
    return [...this.#rounds].filter(({ requests }) => hasChange(requests))
  }

  async #runRound(requests: readonly QueuedRequest[]): Promise<void> {
    const { runtime } = this.#deps
    const overtaken = this.#roundsWithChanges()
    const deadline = this.#sharedDeadline(requests)
    const { promise: finished, resolve: finish } = Promise.withResolvers<void>()
    const round = { requests, startedAtMs: runtime.monotonicNowMs(), finished }
    this.#rounds.add(round)

    try {
      await this.#commit(requests, overtaken, deadline)
    } catch (error) {
      for (const request of requests) request.reject(error)
    }

    deadline.dispose()
    this.#rounds.delete(round)
    finish()
    this.#schedule()
  }

  /** A round has its own deadline, so that a caller who disconnects affects nobody else. */
  #sharedDeadline(requests: readonly QueuedRequest[]): Deadline {
    const deadlines = requests.map(({ deadline }) => deadline)
    const priorities = deadlines.map(({ priority = 'normal' }) => priority)

    const shared = this.#deps.runtime.deadline(Math.max(...deadlines.map((one) => one.remainingMs())))
    shared.priority = (['high', 'normal', 'low'] as const).find((priority) => priorities.includes(priority))
    shared.span = deadlines.find(({ span }) => span)?.span
    return shared
  }

  /** The requests that are still pending afterward go into the next round. */
  async #commit(
    requests: readonly QueuedRequest[],
    overtaken: readonly Round[],
    deadline: Deadline,
  ): Promise<void> {
    const levels: MatchReadLevel[] = hasChange(requests) ? ['local', 'serial'] : ['serial']
    let batch: Batch | undefined

    for (const level of levels) {
      const row = await readRow<Match>(this.#deps.store, 'matches', this.#matchId, level, deadline)
      if (level === 'local' && (!row || row.version <= this.#staleVersion)) continue
      if (batch && batch.match?.version === row?.version) break

      // A timer must not fire ahead of a move that arrived earlier, even if that move's round is slow.
      if (row && overtaken[0] && requests.some(({ arrivedAtMs }) => isBehind(this.#deps, row, arrivedAtMs)))
        return overtaken[0].finished

      batch = reduceBatch(this.#deps, row, requests)
      if (row && batch.match && batch.match !== row) return this.#write(row, batch.match, batch, deadline)
    }

    // There is nothing to write, and a serial read has confirmed the row.
    if (batch) respond(batch)
  }

  async #write(row: Match, next: Match, batch: Batch, deadline: Deadline): Promise<void> {
    const { runtime } = this.#deps
    const changes = batch.accepted.filter(({ change }) => change)
    if (hasRules(row))
      this.#restedAtMs = Math.max(this.#restedAtMs, runtime.monotonicNowMs()) + WRITE_INTERVAL_MS

    let isUnknown = false
    for (const request of changes) request.unconfirmedWrites += 1
    try {
      const match = await tryWriteMatch(this.#deps, row, next, deadline)
      if (match) return respond({ ...batch, match })
    } catch (error) {
      if (!(error instanceof OutcomeUnknownError)) throw error
      isUnknown = true
      // Contention between sites causes unknown outcomes. Unlike the client's retry, one retry here keeps the arrival time.
      for (const request of changes)
        if (!request.change?.isIdempotent || request.unconfirmedWrites > 1) request.reject(error)
    } finally {
      if (!isUnknown) for (const request of changes) request.unconfirmedWrites -= 1
    }

    this.#staleVersion = row.version
    await this.#prepareRetry([...batch.accepted, ...batch.rejected.keys()])
  }

  #prepareRetry(requests: readonly QueuedRequest[]): Promise<void> {
    for (const request of requests) {
      request.attempts += 1
      if (request.attempts >= MAX_ATTEMPTS) request.reject(tooManyConflicts())
    }
    return backOff(this.#deps.runtime, Math.max(...requests.map(({ attempts }) => attempts)))
  }
}

function hasChange(requests: readonly QueuedRequest[]): boolean {
  return requests.some(({ change }) => change)
}

function respond({ match, accepted, rejected }: Batch): void {
  for (const request of accepted) request.resolve(match)
  for (const [request, error] of rejected) request.reject(error)
}

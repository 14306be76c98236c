import type { Deadline } from '../../../base/runtime-port.ts'
import { OutcomeUnknownError } from '../../sessions/errors.ts'
import { hasRules, isRunningWithRules, type Match } from '../match.ts'
import type { MatchReadLevel } from '../ports.ts'
import { readRow } from '../versioned-rows.ts'
import { type Batch, reduceBatch } from './batch.ts'
import { type CatchUpDeps, needsCatchUp } from './catch-up.ts'
import { backOff, MAX_ATTEMPTS, tooManyConflicts } from './limits.ts'
import { hasChange, type QueuedRequest } from './queued-request.ts'
import type { WriteArbiter } from './write-arbiter.ts'
import { tryWriteMatch, type WriteMatchDeps } from './write-match.ts'

/** Applies to matches with rules, and to lobby updates. Other matches limit their updates in the row. */
const WRITE_INTERVAL_MS = 100
/** This many writes can follow each other at once, so that an ordinary move never waits. */
const WRITE_BURST = 6

export interface BatchWriterDeps extends CatchUpDeps, WriteMatchDeps {
  readonly writeArbiter: WriteArbiter
}

/** Commits the batches of one match. */
export class BatchWriter {
  readonly #deps: BatchWriterDeps
  readonly #matchId: string
  readonly #isContended: () => boolean
  #refilledAtMs = -Infinity
  /** The version that the last failed write expected. A local read of this version cannot be trusted. */
  #staleVersion = -1
  /** The row before the last write whose outcome was unknown. */
  #beforeUnknownWrite: Match | undefined
  /** The request for which this server notifies the others if its write is delayed. */
  #oldestRequest: QueuedRequest | undefined

  constructor(deps: BatchWriterDeps, matchId: string, isContended: () => boolean) {
    this.#deps = deps
    this.#matchId = matchId
    this.#isContended = isContended
  }

  /** When a full burst of writes is allowed again. */
  get refilledAtMs(): number {
    return this.#refilledAtMs
  }

  get nextWriteAtMs(): number {
    return this.#refilledAtMs - (WRITE_BURST - 1) * WRITE_INTERVAL_MS
  }

  /**
   * Makes one attempt to respond to the requests. Those that are still pending afterward need another.
   * `slowAttempt` resolves when a slow earlier attempt has finished.
   */
  async commit(
    requests: readonly QueuedRequest[],
    slowAttempt: Promise<void> | undefined,
    deadline: Deadline,
  ): Promise<void> {
    const levels: MatchReadLevel[] = hasChange(requests) ? ['local', 'serial'] : ['serial']
    let batch: Batch | undefined

    for (const level of levels) {
      if (level === 'serial' && (await this.#yieldToPeers(requests))) return

      const row = await this.#read(requests, level, deadline)
      if (level === 'local' && (!row || row.version <= this.#staleVersion)) continue
      if (batch && batch.match?.version === row?.version) break

      // A timer must not fire ahead of a move that arrived earlier, even if that move's write is slow.
      const ready =
        row && slowAttempt
          ? requests.filter(({ arrivedAtMs }) => !needsCatchUp(this.#deps, row, arrivedAtMs))
          : requests
      if (ready.length === 0) return slowAttempt

      batch = reduceBatch(this.#deps, row, ready)
      if (!row || !batch.match || batch.match === row) continue

      this.#requestPrecedence(requests)
      if (await this.#yieldToPeers(requests)) return
      return this.#write(row, batch.match, batch, deadline)
    }

    if (batch) await this.#finishWithoutWrite(batch, slowAttempt)
  }

  /** A known row replaces the first local read. A stale row is safe, because the write is conditional. */
  async #read(
    requests: readonly QueuedRequest[],
    level: MatchReadLevel,
    deadline: Deadline,
  ): Promise<Match | undefined> {
    const { change, attempts } = requests[0] ?? {}
    const known = level === 'local' && attempts === 0 ? change?.knownRow?.() : undefined

    if (known?.matchId === this.#matchId && known.version > this.#staleVersion) return known
    return readRow<Match>(this.#deps.store, 'matches', this.#matchId, level, deadline)
  }

  /** Responds to a batch that changed nothing, after a serial read has confirmed the row. */
  async #finishWithoutWrite(batch: Batch, slowAttempt: Promise<void> | undefined): Promise<void> {
    const { match, accepted, rejected } = batch
    const confirmsEarlierWrite = accepted.some(({ unconfirmedWrites }) => unconfirmedWrites > 0)
    // The server that applied a retried move may have crashed before it announced the row.
    const hasRetry = accepted.some(({ change }) => change?.isIdempotent && change.userId !== undefined)
    if (match && confirmsEarlierWrite) this.#deps.listener.matchChanged(match, this.#beforeUnknownWrite)
    else if (match && isRunningWithRules(match) && hasRetry)
      this.#deps.listener.matchMayHaveChanged(match, match)

    if (!slowAttempt || rejected.size === 0) return respond(batch)
    // The slow attempt may still apply an earlier copy of a rejected move.
    respond({ ...batch, rejected: new Map() })
    await slowAttempt
  }

  /** Only a batch that writes gets precedence, so that reads and rejected moves cannot delay other servers. */
  #requestPrecedence(requests: readonly QueuedRequest[]): void {
    const first = requests.find(({ isPending }) => isPending)
    if (!first || this.#oldestRequest?.isPending) return

    this.#oldestRequest = first
    void this.#deps.writeArbiter.requestIfDelayed(this.#matchId, first, this.#isContended)
  }

  async #yieldToPeers(requests: readonly QueuedRequest[]): Promise<boolean> {
    const first = requests.find(({ isPending }) => isPending)
    return first !== undefined && this.#deps.writeArbiter.yieldToPeers(this.#matchId, first)
  }

  async #write(row: Match, next: Match, batch: Batch, deadline: Deadline): Promise<void> {
    const { runtime } = this.#deps
    const changes = batch.accepted.filter(({ change }) => change)
    if (hasRules(row) || changes.some(({ change }) => change?.isPaced))
      this.#refilledAtMs = Math.max(this.#refilledAtMs, runtime.monotonicNowMs()) + WRITE_INTERVAL_MS

    let isUnknown = false
    for (const request of changes) request.unconfirmedWrites += 1
    try {
      const match = await tryWriteMatch(this.#deps, row, next, deadline)
      if (match) return respond({ ...batch, match })
    } catch (error) {
      if (!(error instanceof OutcomeUnknownError)) throw error
      isUnknown = true
      this.#beforeUnknownWrite = row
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

function respond({ match, accepted, rejected }: Batch): void {
  for (const request of accepted) request.resolve(match)
  for (const [request, error] of rejected) request.reject(error)
}

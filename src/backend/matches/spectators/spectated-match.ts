import type { ByteBudget } from '../../../base/byte-budget.ts'
import { type Runtime, withDeadline, within } from '../../../base/runtime-port.ts'
import type { ServerHealth } from '../../regions/health/server-health.ts'
import { MIN_OUTAGE_MS } from '../../regions/outages/outages.ts'
import { MatchRejectedError } from '../errors.ts'
import { expireMatch } from '../life-cycle.ts'
import { isRunningWithRules, type Match, type RulesMatch, withoutState } from '../match.ts'
import type { ClockReading, MatchClock } from '../rules/match-clock.ts'
import { readMatchRow, type RowReader } from '../versioned-rows.ts'
import { spectateFailed, type SpectatorViews } from './spectator-views.ts'

export const READ_INTERVAL_MS = 1_000
const READ_TIMEOUT_MS = 3_000
/** After this long, polls stop waiting for a read and get the previous snapshot. */
const SLOW_READ_MS = 250
/** Longer than it takes to detect an outage. */
const MAX_STALE_MS = MIN_OUTAGE_MS + 2 * READ_INTERVAL_MS
/** If anyone still follows an expired match, its real end is stored within this time. */
const EXPIRY_GRACE_MS = 60_000

const encoder = new TextEncoder()

export interface SpectatedMatchDeps extends RowReader {
  readonly views: SpectatorViews
  /** Returns the response without its view and its clock. */
  readonly serialize: (match: Match) => string
  readonly clock: MatchClock
  readonly health: Pick<ServerHealth, 'problem'>
  readonly runtime: Runtime
}

export interface SpectatorResponse {
  readonly detailsJson: string
  readonly view: Uint8Array | undefined
  readonly clock: ClockReading | undefined
}

/** Only what a poll needs, because a server keeps thousands. */
interface Snapshot extends Pick<Match, 'version' | 'stateVersion' | 'status'> {
  readonly detailsJson: string
  /** JSON in UTF-8, which can take half the memory of a string. Undefined if `spectate` failed. */
  readonly view: Uint8Array | undefined
  /** The row without its state and its log, while its clock runs. */
  readonly running: RulesMatch | undefined
}

/** One match ID that spectators poll. They share each read and its outcome, even if that is a failure. */
export class SpectatedMatch {
  /** Approximates the memory of the snapshot. */
  bytes = 0
  readonly #deps: SpectatedMatchDeps
  readonly #matchId: string
  /** Undefined if there is no match to show. */
  #snapshot: Snapshot | undefined
  #confirmedAtMs = -Infinity
  #readAtMs = -Infinity
  #pendingRead: { readonly finished: Promise<void>; readonly finishedOrSlow: Promise<void> } | undefined
  /** Why the last refresh failed. */
  #error: unknown

  constructor(deps: SpectatedMatchDeps, matchId: string) {
    this.#deps = deps
    this.#matchId = matchId
  }

  get readAgeMs(): number {
    return this.#deps.runtime.monotonicNowMs() - this.#readAtMs
  }

  get isReadDue(): boolean {
    return !this.#pendingRead && this.readAgeMs >= READ_INTERVAL_MS
  }

  /** Never rejects. */
  refresh(budget: ByteBudget | undefined): Promise<void> {
    const { runtime } = this.#deps
    this.#readAtMs = runtime.monotonicNowMs()

    const finished = this.#read(budget)
      .then((row) => this.#update(row))
      .catch((error: unknown) => void (this.#error = error))
      .finally(() => (this.#pendingRead = undefined))
    this.#pendingRead = { finished, finishedOrSlow: Promise.race([finished, runtime.sleep(SLOW_READ_MS)]) }
    return finished
  }

  async poll(): Promise<SpectatorResponse> {
    await this.#pendingRead?.finishedOrSlow
    if (!this.#isSnapshotUsable()) await this.#pendingRead?.finished

    if (this.#error && !this.#isSnapshotUsable()) throw this.#error
    if (!this.#snapshot)
      throw new MatchRejectedError(
        'match_not_found',
        `Match ${this.#matchId} was not found, or its rules do not export spectate.`,
      )

    const { status, detailsJson, view } = this.#snapshot
    // An ended match has no next state, and its spectators still need the result.
    if (!view && status !== 'ended') throw spectateFailed()
    return { detailsJson, view, clock: this.#readClock() }
  }

  /** A paused match is served from memory, so that the spectators' countdowns stop too. */
  #isSnapshotUsable(): boolean {
    const { health, runtime } = this.#deps
    if (!this.#snapshot) return false
    if (runtime.monotonicNowMs() - this.#confirmedAtMs < MAX_STALE_MS) return true
    return (this.#readClock()?.resumesInMs ?? 0) > 0 && !health.problem
  }

  #readClock(): ClockReading | undefined {
    const running = this.#snapshot?.running
    return running && this.#deps.clock.read(running)
  }

  /** Bypasses `MatchRows`, which would fire a due timer. Unlike a serial read, a local read contends with no write. */
  #read(budget: ByteBudget | undefined): Promise<Match | undefined> {
    return withDeadline(
      this.#deps.runtime,
      READ_TIMEOUT_MS,
      (deadline) =>
        within(deadline, 'reading the match', readMatchRow(this.#deps, this.#matchId, 'local', deadline)),
      { priority: 'low', budget },
    )
  }

  #update(row: Match | undefined): void {
    const { views, runtime } = this.#deps
    if (row && views.allowsSpectators(row)) this.#showIfNewer(this.#expire(row))
    else this.#snapshot = undefined

    this.#confirmedAtMs = runtime.monotonicNowMs()
    this.#error = undefined
  }

  #showIfNewer(match: Match): void {
    const previous = this.#snapshot
    if (previous && !isNewer(match, previous)) return

    const { version, stateVersion, status } = match
    const view = previous?.stateVersion === stateVersion ? previous.view : this.#computeView(match)
    const detailsJson = this.#deps.serialize(match)
    const running = isRunningWithRules(match) ? { ...withoutState(match), log: undefined } : undefined
    this.#snapshot = { version, stateVersion, status, detailsJson, view, running }
    // A character takes up to two bytes.
    this.bytes = (view?.length ?? 0) + 2 * (detailsJson.length + JSON.stringify(running ?? null).length)
  }

  #computeView(match: Match): Uint8Array | undefined {
    const json = this.#deps.views.compute(match)
    return json === undefined ? undefined : encoder.encode(json)
  }

  /** The end of a deserted match might never be stored, and its spectators would then poll forever. */
  #expire(match: Match): Match {
    const { clock, runtime } = this.#deps
    const nowMs = runtime.wallNowMs()
    const expired = expireMatch(clock.settleIfPaused(match, nowMs), nowMs - EXPIRY_GRACE_MS)
    return expired.status === 'ended' ? expired : match
  }
}

/** An expiry that is not stored has no version of its own. */
function isNewer(match: Match, shown: Snapshot): boolean {
  return match.version === shown.version ? match.status !== shown.status : match.version > shown.version
}

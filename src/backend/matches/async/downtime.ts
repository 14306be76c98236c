import { OverloadedError } from '../../../base/errors.ts'
import { jittered } from '../../../base/rng.ts'
import { type Deadline, every, type Runtime } from '../../../base/runtime-port.ts'
import { MIN_UPTIME_MS } from '../../regions/outages/outages.ts'
import type { BackgroundWork } from '../background-work.ts'
import type { MatchConfigs } from '../match-config.ts'
import type { MatchStore } from '../ports.ts'
import { readRow, tryWriteRow, type Versioned } from '../versioned-rows.ts'
import { LONG_TTL_MS } from './async-match.ts'

export const DOWNTIME_KEY = 'downtime'
const RENEW_INTERVAL_MS = 60_000
/** A shorter gap between two renewals is not downtime. */
const MAX_GAP_MS = 5 * 60_000
const MIN_RETRY_MS = 1_000
/** Much shorter than the 20 seconds for which servers confirm a jump of the cluster's time. */
const CHECK_INTERVAL_MS = 5_000

export interface DowntimeRow extends Versioned {
  /** The wall time of the last renewal by any server. */
  readonly aliveAtMs: number
  readonly downMs: number
}

export interface DowntimeDeps {
  readonly queues: MatchConfigs
  readonly store: MatchStore
  readonly background: BackgroundWork
  readonly runtime: Runtime
}

/**
 * The total time for which no server could use the store and stay up. The clocks of asynchronous matches leave it out.
 * The total changes only after a gap that has made every server's copy stale, so no two servers act on
 * different totals.
 */
export class Downtime {
  readonly #deps: DowntimeDeps
  #row: DowntimeRow | undefined
  #renewal: Promise<void> | undefined
  #renewedAtMs = -Infinity
  #servingSinceMs = Infinity

  constructor(deps: DowntimeDeps) {
    this.#deps = deps
  }

  get isNeeded(): boolean {
    return this.#deps.queues.values().some(({ isAsync }) => isAsync)
  }

  /** Undefined until the row has been read. */
  get totalMs(): number | undefined {
    return this.#row?.downMs
  }

  start(): void {
    const { background, runtime } = this.#deps
    this.#servingSinceMs = runtime.monotonicNowMs()
    const intervalMs = () => jittered(runtime.random('downtime'), RENEW_INTERVAL_MS, 0.25)
    void every(runtime, background.stopped, () => this.renew(), intervalMs)

    // If the time jumps away and back between two renewals, this server's copy looks current again, although the other
    // servers have changed the total meanwhile. A server must therefore notice each jump, even while it has no match.
    const checkIntervalMs = () => jittered(runtime.random('downtime-checks'), CHECK_INTERVAL_MS, 0.25)
    void every(runtime, background.stopped, () => this.ensureCurrent(), checkIntervalMs)
  }

  /** Returns false if `totalMs` may lack a gap. It then starts a renewal, so that a later call can succeed. */
  ensureCurrent(): boolean {
    const { runtime } = this.#deps
    if (this.#row && Math.abs(runtime.wallNowMs() - this.#row.aliveAtMs) <= MAX_GAP_MS) return true

    if (runtime.monotonicNowMs() >= this.#renewedAtMs + MIN_RETRY_MS) void this.renew()
    return false
  }

  /** Throws if the downtime applies to the queue's matches, and `totalMs` may lack a gap. */
  checkCurrent(queue: string): void {
    if (this.#deps.queues.get(queue)?.isAsync && !this.ensureCurrent())
      throw new OverloadedError("this server's copy of the cluster's downtime is out of date")
  }

  /** Makes one attempt, which concurrent callers share. Never rejects. */
  renew(): Promise<void> {
    const { background, runtime } = this.#deps
    this.#renewal ??= background
      .run(() => background.withTimeout('high', (deadline) => this.#renew(deadline)))
      .then(() => {
        this.#renewal = undefined
        this.#renewedAtMs = runtime.monotonicNowMs()
      })
    return this.#renewal
  }

  async #renew(deadline: Deadline): Promise<void> {
    const { store, runtime } = this.#deps
    const read = () => readRow<DowntimeRow>(store, 'match_values', DOWNTIME_KEY, 'serial', deadline)
    const previous = await read()

    const uptimeMs = runtime.monotonicNowMs() - this.#servingSinceMs
    // Losing the total would take time from every match, so a server restores a damaged row from its copy.
    const known = isIntact(previous) ? previous : this.#row && { ...this.#row, version: 0 }
    const next = renewed(known, runtime.wallNowMs(), uptimeMs)
    const write = { table: 'match_values', key: DOWNTIME_KEY, previous, next, ttlMs: LONG_TTL_MS } as const
    this.#row = next === previous ? next : ((await tryWriteRow(store, write, deadline)) ?? (await read()))
  }
}

function isIntact(row: DowntimeRow | undefined): boolean {
  return Number.isFinite(row?.aliveAtMs) && Number.isFinite(row?.downMs)
}

/**
 * A gap counts in both directions, so that match time stays continuous if a clock jumps ahead and is then corrected.
 */
function renewed(row: DowntimeRow | undefined, nowMs: number, uptimeMs: number): DowntimeRow {
  if (!row) return { version: 0, aliveAtMs: nowMs, downMs: 0 }

  const gapMs = nowMs - row.aliveAtMs
  if (Math.abs(gapMs) > MAX_GAP_MS) return { ...row, aliveAtMs: nowMs, downMs: row.downMs + gapMs }
  // The starts of a crash loop would otherwise cut one long gap into short ones that do not count.
  if (uptimeMs < MIN_UPTIME_MS) return row
  // However many servers there are, the row gets only a few writes per interval.
  return gapMs < RENEW_INTERVAL_MS / 2 ? row : { ...row, aliveAtMs: nowMs }
}

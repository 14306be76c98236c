// How loaded this server is. It has two bottlenecks, the event loop and the store, and everything that depends on their
// load reads it here.
//
// Suppose that `us` crashes, and its 3,000 players reconnect to `eu`:
//
// - Within 250 ms, the event loop of `eu` has almost no idle time (`isLoopSaturated`). `eu` sends `busy`, so that its
//   players wait instead of reconnecting, and it gives its peers more time to respond.
// - After a second, that saturation is sustained (`sustainedSinceMs`, `sustainedAtMs`). If a lease renewal now times
//   out, `eu` blames its load, and stays healthy. Since a crash explains the load, the match clocks stop (a surge).
// - Store calls wait for a second, or are shed (`isStoreSaturated`). That is a reason for `busy` too. With either
//   bottleneck (`isSaturated`), `eu` polls less, and rejects newcomers once moves are delayed.
// - Even moves wait for seconds, or keep-alives are shed (`isHighPriorityLate`, `highPriorityLateAtMs`). Sessions then
//   stop expiring. After a crash, this starts a surge too.
//
// Players can cause all of this with a flood. Load therefore never makes a server unhealthy, and never stops all of its
// match clocks unless a server has just failed or restarted.
import type { Runtime } from '../../base/runtime-port.ts'

/** Clients reconnect once a pong is a second late, so a server must notice a sudden overload much sooner. */
const MIN_SAMPLE_MS = 250
/** The event loop is saturated if it works for this share of the time. */
const SATURATED_UTILIZATION = 0.9
/** Any server has shorter bursts of work. They must neither excuse a bad link to the store nor stop the clocks. */
const SUSTAINED_MS = 1_000
/** Bridges a short lull. A longer memory would delay the failover from a server that has already caught up. */
const LOOP_MEMORY_MS = 2_000
/** Returning players come in waves, so saturation that resumes after a shorter lull keeps its start time. */
const MAX_LULL_MS = 8_000
/** How long a late or shed store call counts. */
export const STORE_MEMORY_MS = 5_000
/** The time constant of the moving average. */
const AVERAGE_MS = 10_000

/** Running totals. The simulation has none, because its code takes no time. */
export interface EventLoopTimes {
  readonly idleMs?: () => number
  /** The time that the server has spent working in long turns, during which it cannot read any response. */
  readonly longTurnMs?: () => number
}

export interface ServerLoadDeps extends EventLoopTimes {
  readonly storeLimit: {
    readonly inFlight: number
    readonly current: number
    readonly saturatedAtMs: number
    readonly highPriorityLateAtMs: number
  }
  readonly runtime: Pick<Runtime, 'monotonicNowMs' | 'wallNowMs'>
}

interface Sample {
  readonly atMs: number
  readonly idleMs: number
}

/**
 * This class has no timer, because a saturated event loop runs timers late. Each read takes a sample if one is due, and
 * `LiveFeeds` reads every second. Times that end in `AtMs` are monotonic.
 */
export class ServerLoad {
  readonly idleMs: () => number
  readonly longTurnMs: () => number
  readonly #deps: ServerLoadDeps
  /** Newest first. There are enough to cover `SUSTAINED_MS`. */
  #samples: readonly [Sample, ...Sample[]]
  #loopSaturatedAtMs = -Infinity
  #sustainedAtMs = -Infinity
  #sustainedSinceMs = 0
  #average = 0

  constructor(deps: ServerLoadDeps) {
    const { runtime, idleMs = () => runtime.monotonicNowMs(), longTurnMs = () => 0 } = deps
    this.#deps = deps
    this.idleMs = idleMs
    this.longTurnMs = longTurnMs
    this.#samples = [{ atMs: runtime.monotonicNowMs(), idleMs: idleMs() }]
  }

  /** Starting to serve counts as sustained saturation, so the players who return a few seconds later continue it. */
  start(): void {
    const { runtime } = this.#deps
    this.#sustainedAtMs = runtime.monotonicNowMs()
    this.#sustainedSinceMs = runtime.wallNowMs() - SUSTAINED_MS
  }

  get isSaturated(): boolean {
    return this.isLoopSaturated || this.isStoreSaturated
  }

  get isLoopSaturated(): boolean {
    this.#sample()
    return this.#ageMs(this.#loopSaturatedAtMs) < LOOP_MEMORY_MS
  }

  get isStoreSaturated(): boolean {
    return this.#ageMs(this.#deps.storeLimit.saturatedAtMs) < STORE_MEMORY_MS
  }

  /** When the event loop had last been saturated for a whole second. */
  get sustainedAtMs(): number {
    this.#sample()
    return this.#sustainedAtMs
  }

  /** The wall time at which the sustained saturation began, or undefined if there is none now. */
  get sustainedSinceMs(): number | undefined {
    return this.#ageMs(this.sustainedAtMs) < LOOP_MEMORY_MS ? this.#sustainedSinceMs : undefined
  }

  /** When the store limit last shed a keep-alive or another high-priority call, or delayed a move for seconds. */
  get highPriorityLateAtMs(): number {
    return this.#deps.storeLimit.highPriorityLateAtMs
  }

  get isHighPriorityLate(): boolean {
    return this.#ageMs(this.highPriorityLateAtMs) < STORE_MEMORY_MS
  }

  /** The recent utilization of the event loop or of the store limit, whichever is higher. Only a metric reads it. */
  get ratio(): number {
    this.#sample()
    return this.#average
  }

  #sample(): void {
    const { runtime, storeLimit } = this.#deps
    const [previous] = this.#samples
    const atMs = runtime.monotonicNowMs()
    const elapsedMs = atMs - previous.atMs
    if (elapsedMs < MIN_SAMPLE_MS) return

    const idleMs = this.idleMs()
    const utilizationSince = (start: Sample) => 1 - (idleMs - start.idleMs) / (atMs - start.atMs)
    if (utilizationSince(previous) >= SATURATED_UTILIZATION) this.#loopSaturatedAtMs = atMs

    const start = this.#samples.find((sample) => atMs - sample.atMs >= SUSTAINED_MS)
    if (start && utilizationSince(start) >= SATURATED_UTILIZATION) {
      if (start.atMs - this.#sustainedAtMs >= MAX_LULL_MS)
        this.#sustainedSinceMs = runtime.wallNowMs() - SUSTAINED_MS
      this.#sustainedAtMs = atMs
    }
    this.#samples = [{ atMs, idleMs }, ...this.#samples.slice(0, SUSTAINED_MS / MIN_SAMPLE_MS - 1)]

    const ratio = Math.min(1, Math.max(utilizationSince(previous), storeLimit.inFlight / storeLimit.current))
    this.#average += (ratio - this.#average) * (1 - Math.exp(-elapsedMs / AVERAGE_MS))
  }

  #ageMs(atMs: number): number {
    return this.#deps.runtime.monotonicNowMs() - atMs
  }
}

import { EventHeap } from '../../base/event-heap.ts'
import type { Logger } from '../../base/logger-port.ts'
import type { Deadline, Priority, Runtime } from '../../base/runtime-port.ts'
import { AdaptiveLimit } from './adaptive-limit.ts'
import { LimitError } from './admission.ts'
import { MAX_STORE_WAIT_MS, MAX_WAIT_RATIO } from './deadlines.ts'
import { STORE_MEMORY_MS } from './server-load.ts'

/** While calls of every priority are queued, they start in these proportions, so that no priority starves. */
const SHARES: Readonly<Record<Priority, number>> = { move: 8, high: 8, normal: 4, low: 1 }
/** The maximum queue length for each priority. */
export const MAX_QUEUED_CALLS = 20_000
/** The store is saturated if a call is shed, or has waited this long. */
const SATURATED_WAIT_MS = 1_000
/** A move that has waited this long is not shed, but counts like a shed high-priority call, which can start a surge. */
const DELAYED_MOVE_MS = 2_500

const SHED = new LimitError(
  'overloaded',
  'store_queue',
  'The store is overloaded. Nothing was changed; try again.',
)

/** The calls of one priority. The call that would be shed soonest starts first. */
interface Queue {
  readonly calls: EventHeap
  length: number
  shed: number
}

/** Runs a call. `waitedMs` is the time that the call spent in the queue. */
export type StoreCall<T> = (waitedMs: number) => Promise<T>

/**
 * Admission control for all of a server's store calls. Calls over the `AdaptiveLimit` wait here, where priorities and
 * deadlines apply, instead of in the store, which would run even the calls that nobody is waiting for anymore.
 */
export class StoreLimit {
  /** Only `ServerLoad` reads these two times. */
  saturatedAtMs = -Infinity
  highPriorityLateAtMs = -Infinity
  readonly #runtime: Runtime
  readonly #log: Logger
  readonly #idleMs: () => number
  readonly #limit = new AdaptiveLimit()
  readonly #queues: Readonly<Record<Priority, Queue>> = {
    move: { calls: new EventHeap(), length: 0, shed: 0 },
    high: { calls: new EventHeap(), length: 0, shed: 0 },
    normal: { calls: new EventHeap(), length: 0, shed: 0 },
    low: { calls: new EventHeap(), length: 0, shed: 0 },
  }
  /** The order of a weighted round robin, in which each queue appears as often as its share. */
  readonly #turns = (['move', 'high', 'normal', 'low'] as const).flatMap((priority) =>
    Array.from({ length: SHARES[priority] }, () => this.#queues[priority]),
  )
  #turn = 0
  /**
   * Calls that share a deadline belong to one request. After its first call has started, the others skip the queue,
   * because shedding them would waste the work that the store has already done.
   */
  readonly #admitted = new WeakSet<Deadline>()
  #inFlight = 0

  /** `idleMs` returns the total time that the event loop has been idle. */
  constructor(runtime: Runtime, log: Logger, idleMs = () => runtime.monotonicNowMs()) {
    this.#idleMs = idleMs
    this.#runtime = runtime
    this.#log = log
  }

  /** The number of calls that may be in flight. */
  get current(): number {
    return this.#limit.current
  }

  get inFlight(): number {
    return this.#inFlight
  }

  /** Returns the number of calls that are queued, or that have ever been shed, by priority. */
  count(calls: 'queued' | 'shed'): [priority: string, count: number][] {
    return Object.entries(this.#queues).map(([priority, { length, shed }]) => [
      priority,
      calls === 'queued' ? length : shed,
    ])
  }

  /** Runs `call` when the store has room for it. If the call is shed instead, rejects with `overloaded`. */
  run<T>(operation: string, priority: Priority, deadline: Deadline, call: StoreCall<T>): Promise<T> {
    if (this.#inFlight < this.current || this.#admitted.has(deadline))
      return this.#start(operation, deadline, call, 0)
    this.#shedOverdue()
    const queue = this.#queues[priority]
    if (queue.length >= MAX_QUEUED_CALLS) return this.#shed(queue)
    const queuedAtMs = this.#runtime.monotonicNowMs()
    const maxWaitMs = priority === 'move' ? Infinity : MAX_STORE_WAIT_MS
    const shedAtMs = queuedAtMs + Math.min(deadline.remainingMs() * MAX_WAIT_RATIO, maxWaitMs)
    return new Promise((resolve) => {
      queue.length += 1
      const cancel = queue.calls.add(shedAtMs, () => {
        queue.length -= 1
        stopListening()
        const nowMs = this.#runtime.monotonicNowMs()
        deadline.queuedMs += nowMs - queuedAtMs
        if (nowMs >= shedAtMs && !this.#admitted.has(deadline)) return resolve(this.#shed(queue))
        if (nowMs - queuedAtMs >= SATURATED_WAIT_MS) this.#recordSaturation()
        if (priority === 'move' && nowMs - queuedAtMs >= DELAYED_MOVE_MS) this.highPriorityLateAtMs = nowMs
        resolve(this.#start(operation, deadline, call, nowMs - queuedAtMs))
      })
      const stopListening = deadline.onAbort(() => {
        queue.length -= 1
        cancel()
        // A client that disconnects early is no sign of overload.
        resolve(this.#runtime.monotonicNowMs() < shedAtMs ? Promise.reject(SHED) : this.#shed(queue))
      })
    })
  }

  /** Runs a call of one round trip at once, and learns the store's latency from it. */
  async probe(call: () => Promise<void>): Promise<void> {
    const startedAtMs = this.#runtime.monotonicNowMs()
    await call()
    this.#limit.recordProbe(this.#runtime.monotonicNowMs() - startedAtMs)
  }

  async #start<T>(operation: string, deadline: Deadline, call: StoreCall<T>, waitedMs: number): Promise<T> {
    this.#admitted.add(deadline)
    const inFlight = ++this.#inFlight
    const startedAtMs = this.#runtime.monotonicNowMs()
    const idleBeforeMs = this.#idleMs()
    let hasSucceeded = false
    let kind = operation
    try {
      const result = await call(waitedMs)
      hasSucceeded = true
      // A call that finds nothing often skips round trips, and any client can cause such calls.
      if (result === undefined) kind += ' without a result'
      return result
    } finally {
      this.#inFlight -= 1
      const latencyMs = this.#runtime.monotonicNowMs() - startedAtMs
      const idleMs = this.#idleMs() - idleBeforeMs
      this.#limit.record({ operation: kind, latencyMs, idleMs, inFlight, hasSucceeded })
      this.#startQueued()
    }
  }

  get #hasQueuedCalls(): boolean {
    const { move, high, normal, low } = this.#queues
    return move.length + high.length + normal.length + low.length > 0
  }

  #startQueued(): void {
    if (this.#hasQueuedCalls) this.#shedOverdue()
    while (this.#hasQueuedCalls && this.#inFlight < this.current)
      this.#turns[this.#turn++ % this.#turns.length]?.calls.take()?.fire()
  }

  #shedOverdue(): void {
    const nowMs = this.#runtime.monotonicNowMs()
    for (const { calls } of Object.values(this.#queues))
      for (let call = calls.take(nowMs); call; call = calls.take(nowMs)) call.fire()
  }

  #shed(queue: Queue): Promise<never> {
    queue.shed += 1
    if (queue === this.#queues.high || queue === this.#queues.move)
      this.highPriorityLateAtMs = this.#runtime.monotonicNowMs()
    this.#recordSaturation()
    return Promise.reject(SHED)
  }

  #recordSaturation(): void {
    if (this.#runtime.monotonicNowMs() - this.saturatedAtMs >= STORE_MEMORY_MS)
      this.#log.warn('the store is overloaded, so calls are being delayed or rejected', {
        remedy:
          'if this lasts, add capacity to the store; see GamemeshStoreOverloaded in docs/operate/runbook.md',
      })
    this.saturatedAtMs = this.#runtime.monotonicNowMs()
  }
}

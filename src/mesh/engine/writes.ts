import { type QueuedWrite, QueuedWrites, UpdateRate } from './flow-control.ts'
import type { DigestRow } from '../wire/messages.ts'
import { type EngineDeps, Overload } from './deps.ts'
import type { Rumors } from './rumors.ts'

interface WriteDeps extends EngineDeps {
  readonly rumors: Rumors
}

/** Applies writes to this node's key space. Writes that exceed the flow control rate are queued. */
export class Writes {
  readonly #deps: WriteDeps
  readonly #rate: UpdateRate
  readonly #waiting: QueuedWrites
  readonly #overload: Overload

  constructor(deps: WriteDeps, nowMs: number) {
    this.#deps = deps
    this.#overload = new Overload(deps.outbox)
    this.#rate = new UpdateRate(deps.config.updateRate, nowMs)
    this.#waiting = new QueuedWrites(deps.config.maxWaitingWrites)
  }

  get waiting(): number {
    return this.#waiting.size
  }

  get perSecond(): number {
    return this.#rate.perSecond
  }

  get overloads(): number {
    return this.#overload.rejections
  }

  write(write: QueuedWrite, nowMs: number): void {
    if (this.#waiting.size === 0 && this.#rate.take(nowMs)) return this.#apply(write, nowMs)
    if (!this.#waiting.add(write)) this.recordRejected(1, nowMs)
  }

  recordRejected(count: number, nowMs: number, detail?: string): void {
    this.#overload.reject(
      detail ?? `the write queue is full (${this.#deps.config.maxWaitingWrites} keys)`,
      nowMs,
      count,
    )
  }

  broadcast(id: string, name: string, bytes: Uint8Array, nowMs: number): void {
    const { state, rumors } = this.#deps
    const result = state.publish(nowMs, name, bytes)
    if (result.ok) return rumors.addBroadcast({ id, version: result.entry.version })
    this.#overload.reject(`could not store the broadcast "${name}" (${result.code})`, nowMs)
    rumors.addBroadcast({ id, version: 0 })
  }

  /** Uses a peer's digest to measure how many of this node's changes the peer is missing. */
  observe({ generation, max }: DigestRow): void {
    const local = this.#deps.state.version(this.#deps.state.self)
    if (local) this.#rate.recordBacklog(generation === local.generation ? local.max - max : local.max)
  }

  wake(nowMs: number): void {
    this.#rate.adapt(nowMs)
    while (this.#waiting.size > 0 && this.#rate.take(nowMs)) {
      const write = this.#waiting.take()
      if (write) this.#apply(write, nowMs)
    }
    this.#overload.wake(nowMs)
  }

  nextWakeMs(nowMs: number): number {
    return this.#waiting.size > 0 ? this.#rate.nextMs(nowMs) : Number.POSITIVE_INFINITY
  }

  #apply(write: QueuedWrite, nowMs: number): void {
    const { state, rumors, outbox } = this.#deps
    if (write.kind === 'delete') {
      const entry = state.delete(nowMs, write.key)
      if (!entry) return
      rumors.markKeysChanged()
      return outbox.event({ kind: 'entry', owner: state.self, entry })
    }
    const result = state.set(write.key, write.type, write.bytes)
    if (!result.ok)
      return this.#overload.reject(`could not set the key "${write.key}" (${result.code})`, nowMs)
    if (!result.changed) return
    rumors.markKeysChanged()
    outbox.event({ kind: 'entry', owner: state.self, entry: result.entry })
  }
}

import { type QueuedWrite, QueuedWrites, UpdateRate } from './flow-control.ts'
import type { DigestRow } from '../wire/messages.ts'
import { type EngineDeps, Overload } from './parts.ts'
import type { Rumours } from './rumours.ts'

interface WriteDeps extends EngineDeps {
  readonly rumours: Rumours
}

/** Changes this node's own key space, at once or as soon as flow control permits. */
export class Writes {
  readonly #parts: WriteDeps
  readonly #rate: UpdateRate
  readonly #waiting: QueuedWrites
  readonly #overload: Overload

  constructor(parts: WriteDeps, nowMs: number) {
    this.#parts = parts
    this.#overload = new Overload('writes', parts.outbox)
    this.#rate = new UpdateRate(parts.config.updateRate, nowMs)
    this.#waiting = new QueuedWrites(parts.config.maxWaitingWrites)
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
    if (this.#waiting.add(write)) return
    this.#overload.reject(`more than ${this.#parts.config.maxWaitingWrites} keys wait to be changed`, nowMs)
  }

  broadcast(id: string, name: string, bytes: Uint8Array, nowMs: number): void {
    const { state, rumours } = this.#parts
    const result = state.publish(nowMs, name, bytes)
    if (result.ok) return rumours.addBroadcast({ id, version: result.entry.version })
    this.#overload.reject(`the broadcast "${name}" has no room (${result.code})`, nowMs)
    rumours.addBroadcast({ id, version: 0 })
  }

  /** A peer's digest shows how many changes of this node it misses. */
  observe({ generation, max }: DigestRow): void {
    const own = this.#parts.state.version(this.#parts.state.self)
    if (own) this.#rate.recordBacklog(generation === own.generation ? own.max - max : own.max)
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
    const { state, rumours, outbox } = this.#parts
    if (write.kind === 'delete') {
      const entry = state.delete(nowMs, write.key)
      if (!entry) return
      rumours.markKeysChanged()
      return outbox.event({ kind: 'entry', owner: state.self, entry })
    }
    const result = state.set(write.key, write.type, write.bytes)
    if (!result.ok) return this.#overload.reject(`the key "${write.key}" was not set (${result.code})`, nowMs)
    if (!result.changed) return
    rumours.markKeysChanged()
    outbox.event({ kind: 'entry', owner: state.self, entry: result.entry })
  }
}

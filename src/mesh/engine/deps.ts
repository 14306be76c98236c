import type { RandomStream } from '../../base/rng.ts'
import type { MemberTable } from '../membership/member-table.ts'
import type { Membership } from '../membership/membership.ts'
import type { MeshState } from '../state/mesh-state.ts'
import { encodeFrame } from '../wire/frame.ts'
import { type Message, SENT_VERSION } from '../wire/messages.ts'
import type { EngineConfig } from './config.ts'
import type { Effect, MeshEvent } from './port.ts'

export interface EngineDeps {
  readonly config: EngineConfig
  readonly membership: Membership
  readonly table: MemberTable
  readonly state: MeshState
  readonly random: RandomStream
  readonly outbox: Outbox
}

/** Collects the effects of one engine step. */
export class Outbox {
  #effects: Effect[] = []

  send(to: string, message: Message, urgent = false): void {
    this.#effects.push({ kind: 'send', to, bytes: encodeFrame(message, SENT_VERSION), urgent })
  }

  event(event: MeshEvent): void {
    this.#effects.push({ kind: 'event', event })
  }

  close(address: string, reason: string): void {
    this.#effects.push({ kind: 'close', address, reason })
  }

  take(): Effect[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }
}

/** An overload is considered over after this much time without a rejection. */
const OVERLOAD_COOLDOWN_MS = 5000

/** Emits one event when an overload starts and one when it ends, instead of one per rejection. */
export class Overload {
  readonly #outbox: Outbox
  #lastMs: number | undefined
  #rejections = 0

  constructor(outbox: Outbox) {
    this.#outbox = outbox
  }

  get rejections(): number {
    return this.#rejections
  }

  reject(detail: string, nowMs: number, count = 1): void {
    this.#rejections += count
    const begins = this.#lastMs === undefined
    this.#lastMs = nowMs
    if (begins) this.#outbox.event({ kind: 'overload', what: 'writes', begins, detail })
  }

  wake(nowMs: number): void {
    if (this.#lastMs === undefined || nowMs - this.#lastMs < OVERLOAD_COOLDOWN_MS) return
    this.#lastMs = undefined
    this.#outbox.event({ kind: 'overload', what: 'writes', begins: false, detail: '' })
  }
}

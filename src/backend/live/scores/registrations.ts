import type { Runtime } from '../../../base/runtime-port.ts'
import type { ChangeMetrics } from '../change-events.ts'
import type { Role, SendEvent } from './score-events.ts'

/** Renewals repair the effects of lost messages. */
export const RENEWAL_INTERVAL_MS = 60_000
/** How long a registration, route or floor lasts. It survives one lost renewal. */
export const LEASE_MS = 2.5 * RENEWAL_INTERVAL_MS
export const MAX_REGISTERED_PLAYERS = 100_000

export interface RegistrationsDeps {
  /** Returns undefined while this server has no peers. */
  readonly homeOf: (id: string) => string | undefined
  readonly send: SendEvent
  readonly metrics: ChangeMetrics
  readonly runtime: Runtime
}

interface Registration {
  readonly home: string | undefined
  readonly renewAtMs: number
  usedAtMs: number
}

/** Keeps this server registered, in one role, at the homes of a set of players. */
export class Registrations {
  readonly #role: Role
  readonly #deps: RegistrationsDeps
  readonly #byPlayer = new Map<string, Registration>()

  constructor(role: Role, deps: RegistrationsDeps) {
    this.#role = role
    this.#deps = deps
  }

  add(id: string): void {
    const usedAtMs = this.#deps.runtime.monotonicNowMs()
    const known = this.#byPlayer.get(id)

    if (known) known.usedAtMs = usedAtMs
    else if (this.#byPlayer.size >= MAX_REGISTERED_PLAYERS)
      this.#deps.metrics.changeEventDropped('score_route')
    else this.#register(id, usedAtMs)
  }

  /** Ends the registrations that are no longer needed, and renews those that are due. */
  renewOrExpire(isNeeded: (id: string, idleMs: number) => boolean): void {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    for (const [id, { home, renewAtMs, usedAtMs }] of this.#byPlayer) {
      if (!isNeeded(id, nowMs - usedAtMs)) this.#unregister(id, home)
      else if (nowMs >= renewAtMs) this.#register(id, usedAtMs)
    }
  }

  /** Registers the players whose home has changed. The registrations at their old homes expire. */
  moveToNewHomes(): void {
    for (const [id, { home, usedAtMs }] of this.#byPlayer)
      if (home !== this.#deps.homeOf(id)) this.#register(id, usedAtMs)
  }

  #register(id: string, usedAtMs: number): void {
    const { homeOf, send, runtime } = this.#deps
    const home = homeOf(id)
    this.#byPlayer.set(id, { home, renewAtMs: runtime.monotonicNowMs() + RENEWAL_INTERVAL_MS, usedAtMs })
    if (home !== undefined) send([home], { type: this.#role, id })
  }

  #unregister(id: string, home: string | undefined): void {
    this.#byPlayer.delete(id)
    if (home !== undefined) this.#deps.send([home], { type: this.#role, id, hasStopped: true })
  }
}

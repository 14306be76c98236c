import { type Runtime, withDeadline, within } from '../../base/runtime-port.ts'
import type { ServerLoad } from '../admission/server-load.ts'
import type { SessionStore } from '../sessions/ports.ts'
import type { OpenedStore } from '../storage/opened-store.ts'
import type { StoreHealth } from './state.ts'

const CHECK_TIMEOUT_MS = 2_000
const CHECK_INTERVAL_MS = 1_000
const MAX_RESULT_AGE_MS = 5_000

export interface StoreInfo extends Pick<OpenedStore, 'nodes'> {
  readonly kind: string
}

/** Checks the store on demand, so that the store gets no extra queries while no console is open. */
export class StoreMonitor {
  readonly #store: Pick<SessionStore, 'check'>
  readonly #info: StoreInfo
  readonly #load: Pick<ServerLoad, 'isStoreSaturated'>
  readonly #runtime: Runtime
  #latencyMs: number | null = null
  #checkedAtMs = -Infinity
  #isChecking = false

  constructor(
    store: Pick<SessionStore, 'check'>,
    info: StoreInfo,
    load: Pick<ServerLoad, 'isStoreSaturated'>,
    runtime: Runtime,
  ) {
    this.#store = store
    this.#info = info
    this.#load = load
    this.#runtime = runtime
  }

  /** The result of the last check, or undefined if there is no recent result. */
  get health(): StoreHealth | undefined {
    if (this.#ageMs() > MAX_RESULT_AGE_MS) return undefined
    const { kind, nodes } = this.#info
    const isOverloaded = this.#load.isStoreSaturated
    return { kind, latencyMs: this.#latencyMs, isOverloaded, ...(nodes && { nodes: nodes() }) }
  }

  /** Checks the store unless a check is in flight or has just finished. It never rejects. */
  async refresh(): Promise<void> {
    if (this.#isChecking || this.#ageMs() < CHECK_INTERVAL_MS) return
    this.#isChecking = true
    const startedAtMs = this.#runtime.monotonicNowMs()
    try {
      await withDeadline(this.#runtime, CHECK_TIMEOUT_MS, (deadline) =>
        within(deadline, 'checking the store', this.#store.check(deadline)),
      )
      this.#latencyMs = Math.round((this.#runtime.monotonicNowMs() - startedAtMs) * 10) / 10
    } catch {
      this.#latencyMs = null
    }
    this.#checkedAtMs = this.#runtime.monotonicNowMs()
    this.#isChecking = false
  }

  #ageMs(): number {
    return this.#runtime.monotonicNowMs() - this.#checkedAtMs
  }
}

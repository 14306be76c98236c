import type { Runtime } from '../../base/runtime-port.ts'
import type { Session } from '../sessions/session.ts'
import { AUDIT_SAMPLE_SIZE } from './state.ts'
import { HISTORY_SLOTS, slotAt } from './traffic-recorder.ts'

/** A full sample accepts one new session per interval, so that it covers several minutes even under heavy load. */
const REPLACE_INTERVAL_MS = 1_000
/** Half of a mesh message. The traffic history uses the other half. */
const MAX_REPORT_BYTES = 16_000

export type SampledSession = readonly [sessionId: string, userId: string, startedAtMs: number]

/**
 * A sample of the active sessions whose start or relocation this server has recently acknowledged. Every server copies
 * the sample into its `SessionAudit`, so the sessions can still be checked after this server has crashed.
 */
export class SessionSample {
  readonly #clock: Pick<Runtime, 'wallNowMs' | 'monotonicNowMs'>
  /** Ordered from oldest to newest. */
  readonly #entries = new Map<string, { readonly slot: number; readonly session: SampledSession }>()
  #replacedAtMs = -Infinity

  constructor(clock: Pick<Runtime, 'wallNowMs' | 'monotonicNowMs'>) {
    this.#clock = clock
  }

  record({ sessionId, userId, startedAtMs, status }: Session): void {
    this.#entries.delete(sessionId)
    if (status !== 'active') return
    if (this.#entries.size >= AUDIT_SAMPLE_SIZE) {
      const nowMs = this.#clock.monotonicNowMs()
      if (nowMs - this.#replacedAtMs < REPLACE_INTERVAL_MS) return
      this.#replacedAtMs = nowMs
      this.#entries.delete(this.#entries.keys().next().value ?? '')
    }
    const slot = slotAt(this.#clock.wallNowMs())
    this.#entries.set(sessionId, { slot, session: [sessionId, userId, startedAtMs] })
  }

  /** Returns the newest sessions that were recorded after the slot and fit in one report. Also drops old entries. */
  sessionsAfter(afterSlot: number): SampledSession[] {
    const oldestSlot = slotAt(this.#clock.wallNowMs()) - HISTORY_SLOTS
    const sessions: SampledSession[] = []
    let bytes = 0
    for (const [id, { slot, session }] of [...this.#entries].toReversed()) {
      if (slot < oldestSlot) this.#entries.delete(id)
      else if (slot > afterSlot) {
        bytes += new TextEncoder().encode(JSON.stringify(session)).length + 1
        if (bytes <= MAX_REPORT_BYTES) sessions.unshift(session)
      }
    }
    return sessions
  }
}

// oxlint-disable no-console -- a page has no other log
// oxlint-disable-next-line no-restricted-imports -- this file implements the Runtime port
import { v4 } from 'uuid'
import { type Logger, silentLogger } from '../base/logger-port.ts'
import { Deadline, type Runtime, type SetTimer, sleep } from '../base/runtime-port.ts'

export const pageLog: Logger = {
  ...silentLogger,
  warn: (message, fields) => console.warn(message, fields),
  error: (message, fields) => console.error(message, fields),
}

const setTimer: SetTimer = (ms, fire) => {
  const timer = setTimeout(fire, ms)
  return () => clearTimeout(timer)
}

/** Passes its own random bytes, because a page that is served over plain HTTP has no `crypto.randomUUID`. */
export function newId(): string {
  return v4({ random: crypto.getRandomValues(new Uint8Array(16)) })
}

/**
 * The engine's source of time in a page, a worker or Node. Its wall time continues from a given time, and stands still
 * while it is paused. To the engine, a week with the tab closed therefore never happened.
 */
export class PageRuntime implements Runtime {
  readonly clock = { systemLeadMs: () => 0, correct: () => {}, followJump: () => {} }
  readonly clockUncertaintyMs = () => 0
  readonly monotonicNowMs = () => performance.now()
  readonly sleep: Runtime['sleep'] = (ms, signal) => sleep(setTimer, ms, signal)
  readonly deadline: Runtime['deadline'] = (ms) => new Deadline(this.monotonicNowMs, ms, setTimer)
  readonly random = () => ({ next: Math.random })
  readonly newId = newId
  readonly reportError = (error: unknown) => console.error(error)
  /** The wall time when the runtime was last paused or resumed. */
  #wallMs: number
  /** In monotonic time. Undefined while paused. */
  #resumedAtMs: number | undefined

  constructor(wallMs: number) {
    this.#wallMs = wallMs
  }

  get isPaused(): boolean {
    return this.#resumedAtMs === undefined
  }

  wallNowMs(): number {
    if (this.#resumedAtMs === undefined) return this.#wallMs
    return this.#wallMs + Math.floor(performance.now() - this.#resumedAtMs)
  }

  setPaused(isPaused: boolean): void {
    this.#wallMs = this.wallNowMs()
    this.#resumedAtMs = isPaused ? undefined : performance.now()
  }
}

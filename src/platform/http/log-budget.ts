import type { LogFields, Logger } from '../../base/logger-port.ts'

export const LINES_PER_MINUTE = 60
const MINUTE_MS = 60_000

/** Limits the number of log lines per minute, so that an attacker cannot fill the disk. */
export class LogBudget {
  readonly #log: Logger
  readonly #nowMs: () => number
  #minuteEndsAtMs = -Infinity
  #lines = 0

  constructor(log: Logger, nowMs: () => number) {
    this.#log = log
    this.#nowMs = nowMs
  }

  /** Logs at info level, or at debug level if this minute's budget is spent. */
  info(message: string, fields: LogFields): void {
    const nowMs = this.#nowMs()
    if (nowMs >= this.#minuteEndsAtMs) {
      this.#minuteEndsAtMs = nowMs + MINUTE_MS
      this.#lines = 0
    }
    this.#lines += 1
    if (this.#lines <= LINES_PER_MINUTE) return this.#log.info(message, fields)
    if (this.#lines === LINES_PER_MINUTE + 1)
      this.#log.warn(
        'too many rejected or unauthenticated requests; logging the rest at debug level for up to a minute',
      )
    this.#log.debug(message, fields)
  }
}

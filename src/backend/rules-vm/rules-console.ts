import type { LogFields, Logger } from '../../base/logger-port.ts'
import type { Output } from './messages.ts'

const WINDOW_MS = 10_000

/** Logs the output of one queue's rules, and drops what exceeds the rate limit. */
export class RulesConsole {
  readonly #log: Logger
  readonly #maxLines: number
  #windowEndsAtMs = 0
  #lineCount = 0

  constructor(log: Logger, maxLines: number) {
    this.#log = log
    this.#maxLines = maxLines
  }

  write({ type, text }: Output, fields: LogFields): void {
    if (!this.#takeLine()) return

    if (type === 'printed') this.#log.info('the rules printed', { ...fields, output: text })
    else
      this.#log.error('a promise in the rules was rejected', {
        ...fields,
        error: text,
        remedy: 'make the rules synchronous',
      })
  }

  #takeLine(): boolean {
    const nowMs = performance.now()
    if (nowMs >= this.#windowEndsAtMs) {
      this.#windowEndsAtMs = nowMs + WINDOW_MS
      this.#lineCount = 0
    }
    return this.#lineCount++ < this.#maxLines
  }
}

import { format } from 'node:util'
import type { LogFields, Logger } from '../../base/logger-port.ts'

const WINDOW_MS = 10_000
const LINES_PER_WINDOW = 100
const MAX_LINE_LENGTH = 2_000

/** Logs the output of one queue's rules, and drops what exceeds the rate limit. */
export class RulesConsole {
  readonly #log: Logger
  readonly #pending: string[] = []
  #windowEndsAtMs = 0
  #lineCount = 0

  constructor(log: Logger) {
    this.#log = log
  }

  /** Only collects the line, because a timeout could interrupt the logger in the middle of a write. */
  print(values: unknown[]): void {
    if (this.#takeLine()) this.#pending.push(format(...values).slice(0, MAX_LINE_LENGTH))
  }

  flush(fields: LogFields): void {
    for (const output of this.#pending.splice(0)) this.#log.info('the rules printed', { ...fields, output })
  }

  reportRejection(message: string): void {
    if (!this.#takeLine()) return
    this.#log.error('a promise in the rules was rejected', {
      error: message.slice(0, MAX_LINE_LENGTH),
      remedy: 'make the rules synchronous',
    })
  }

  #takeLine(): boolean {
    const nowMs = performance.now()
    if (nowMs >= this.#windowEndsAtMs) {
      this.#windowEndsAtMs = nowMs + WINDOW_MS
      this.#lineCount = 0
    }
    return this.#lineCount++ < LINES_PER_WINDOW
  }
}

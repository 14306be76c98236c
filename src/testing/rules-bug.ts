import { printable } from '../base/printable.ts'

/**
 * The rules have a bug. An `{error}` that they return to a player is not a bug.
 * The message is escaped, because it can quote a move.
 */
export class RulesBugError extends Error {
  override readonly name = 'RulesBugError'

  constructor(summary: string, frames = '') {
    // The frames are part of the message, because test runners filter and rewrite stack traces.
    super(`${summary}\n${frames}`.split('\n').filter(Boolean).map(printable).join('\n    '))
  }
}

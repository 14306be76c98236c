import { OperatingError } from '../../base/errors.ts'
import type { ProblemCode } from '../../platform/http/problems.ts'
import type { LimitName } from '../admission/admission.ts'
import type { Match } from './match.ts'

/** The current match. It is included in the error, so that the caller can recover without another request. */
interface Current {
  readonly match?: Match
  /** The player whose view of the match the error includes. Without a player, it includes the whole state. */
  readonly userId?: string | undefined
}

/** A request violated a matchmaking rule. The error message is sent to the client. */
export class MatchRejectedError extends OperatingError {
  readonly code: ProblemCode
  readonly current: Current

  constructor(code: ProblemCode, message: string, current: Current = {}) {
    super(message)
    this.code = code
    this.current = current
  }
}

/**
 * A match or a ticket is damaged, or a newer version wrote it in a way that this version cannot interpret. Unlike a
 * `MatchRejectedError`, this can be temporary, so it must not cancel a ticket or void a claim.
 */
export class UnsupportedRowError extends OperatingError {
  readonly code = 'match_unsupported'
  /** When the match expires, or Infinity if the row does not say. */
  readonly expiresAtMs: number

  constructor(kind: 'match' | 'ticket', expiresAtMs = Infinity) {
    super(
      `this ${kind} is damaged, or a newer version of Gamemesh wrote it; upgrade this server, or run "gamemesh doctor"`,
    )
    this.expiresAtMs = expiresAtMs
  }
}

/** Returns a handler for `catch` that replaces an `UnsupportedRowError` with `fallback`. */
export function ifUnsupported<T>(fallback: T): (error: unknown) => T {
  return (error) => {
    if (error instanceof UnsupportedRowError) return fallback
    throw error
  }
}

/** The rules returned an error. */
export class RulesRejectedError extends MatchRejectedError {
  /** The players whom the rules named in `reject`. */
  readonly userIds: readonly string[]

  constructor(message: string, userIds: readonly string[] = []) {
    super('illegal_move', message)
    this.userIds = userIds
  }
}

/** A limit on a match or a ticket has rejected a change. Such a limit can depend on the row, unlike a `LimitError`. */
export class MatchLimitError extends MatchRejectedError {
  readonly limit: LimitName

  constructor(limit: LimitName, message: string, code: ProblemCode = 'rate_limited') {
    super(code, message)
    this.limit = limit
  }
}

/** The rules cannot run now. This says nothing about the event, so it can be retried. */
export class RulesThrottledError extends MatchRejectedError {
  readonly limit: LimitName | undefined

  /** Pass `reason` if the cause is not the limit on the rules' time. */
  constructor(reason?: string) {
    super('rate_limited', reason ?? 'The rules of this game are taking too much time. Try again.')
    this.limit = reason === undefined ? 'player_rules_time' : undefined
  }
}

/** The event was throttled for the server's load, and not for the time that its sender has used. */
export class RulesOverloadedError extends RulesThrottledError {
  override readonly limit = 'rules_time'
}

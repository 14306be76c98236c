import { OperatingError } from '../../base/errors.ts'
import { type ActiveSession, describeRules, type SessionRules } from './session.ts'

/** The store cannot be reached, or refuses to work; nothing was written. */
export class StoreUnavailableError extends OperatingError {
  readonly code = 'store_unavailable'
}

/** A write was sent and its outcome is unknown. A retry with the same idempotency key tells it. */
export class OutcomeUnknownError extends OperatingError {
  readonly code = 'outcome_unknown'
  override readonly stateChanged = 'unknown'
}

/** The session id that came with a start belongs to another user's session. */
export class SessionIdTakenError extends OperatingError {
  readonly code = 'session_id_taken'
}

/** The policy is `reject` and the user is in a session. */
export class ActiveSessionExistsError extends OperatingError {
  readonly code = 'active_session_exists'
  readonly session: ActiveSession

  constructor(session: ActiveSession) {
    super(`the user is in session ${session.sessionId} in region ${session.region}; exit it first`)
    this.session = session
  }
}

/** The start needs a free slot in the region, and there is none. Nothing was written. */
export class RegionFullError extends OperatingError {
  readonly code = 'region_full'

  constructor(region: string) {
    super(`region ${region} is at capacity; send the start to the main server, or try again later`)
  }
}

/** A session that has ended cannot be kept alive. */
export class SessionEndedError extends OperatingError {
  readonly code = 'session_ended'
}

export class SessionNotFoundError extends OperatingError {
  readonly code = 'session_not_found'
}

/** The stored data has other session rules than this server. `store` names the data. */
export class DifferentRulesError extends Error {
  override readonly name = 'DifferentRulesError'

  constructor(store: string, stored: SessionRules, own: SessionRules) {
    super(`${store} keeps sessions by ${describeRules(stored)} and this server has ${describeRules(own)}`)
  }
}

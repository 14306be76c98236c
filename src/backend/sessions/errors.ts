import { OperatingError } from '../../base/errors.ts'
import type { LimitName } from '../admission/admission.ts'
import { type ActiveSession, describeSettings, type SessionSettings } from './session.ts'

/** The session ID in a start request belongs to another user's session. */
export class SessionIdTakenError extends OperatingError {
  readonly code = 'session_id_taken'
}

/** The user already has an active session, and the policy is `reject`. */
export class ActiveSessionExistsError extends OperatingError {
  readonly code = 'active_session_exists'
  readonly session: ActiveSession

  constructor(session: ActiveSession) {
    super(
      `The user already has an active session (${session.sessionId}) in region ${session.region}. Exit that session first.`,
    )
    this.session = session
  }
}

/** The region has no capacity for a new session. Nothing was written. */
export class RegionFullError extends OperatingError {
  readonly code = 'region_full'
  readonly limit: LimitName = 'region_capacity'

  constructor(region: string) {
    super(`Region ${region} is at capacity. Send the request to the main server, or try again later.`)
  }
}

/** The operation requires an active session, but the session has ended. */
export class SessionEndedError extends OperatingError {
  readonly code = 'session_ended'
}

export class SessionNotFoundError extends OperatingError {
  readonly code = 'session_not_found'
}

/** This server's session settings differ from the settings saved in the store. `store` is the store's display name. */
export class SettingsMismatchError extends Error {
  override readonly name = 'SettingsMismatchError'

  constructor(store: string, stored: SessionSettings, configured: SessionSettings) {
    super(
      `${store} uses ${describeSettings(stored)}, but this server is configured with ${describeSettings(configured)}`,
    )
  }
}

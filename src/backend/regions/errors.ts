import { OperatingError } from '../../base/errors.ts'
import type { LimitName } from '../admission/admission.ts'

/** No region can accept the session, and the main server does not run sessions itself. */
export class NoRegionError extends OperatingError {
  readonly code = 'no_region'
  readonly limit: LimitName | undefined

  constructor(message: string, options: { limit?: LimitName | undefined; cause?: unknown } = {}) {
    super(message, options)
    this.limit = options.limit
  }
}

/** An operator has drained the region, so it accepts no new sessions. Nothing was written. */
export class RegionDrainingError extends OperatingError {
  readonly code = 'region_draining'

  constructor(region: string) {
    super(`Region ${region} is draining. Send the request to another region or to the main server.`)
  }
}

/** A request names a region that does not exist in this cluster. */
export class RegionNotFoundError extends OperatingError {
  readonly code = 'region_not_found'
  readonly knownRegions: readonly string[]

  constructor(region: string, knownRegions: readonly string[]) {
    super(`unknown region "${region}"; the known regions are ${knownRegions.join(', ')}`)
    this.knownRegions = knownRegions
  }
}

/** An operator tried to remove a region that still has a live server. */
export class RegionInUseError extends OperatingError {
  readonly code = 'region_in_use'

  constructor(region: string) {
    super(
      `Region ${region} still has a live server. Stop all of its servers, wait a few seconds, and try again.`,
    )
  }
}

/** A registration uses a reserved region name, or the instance name of an authenticated server. */
export class RegistrationRejectedError extends OperatingError {
  readonly code: 'region_name_reserved' | 'forbidden'

  constructor(code: RegistrationRejectedError['code'], message: string) {
    super(message)
    this.code = code
  }
}

/** The connection to another server failed or closed before the response was complete. */
export class RegionUnreachableError extends OperatingError {
  readonly code = 'region_unreachable'
  /** 'no' if the connection was never established, which means that the request was not sent. */
  override readonly stateChanged: 'no' | 'unknown'

  constructor(message: string, options?: { cause?: unknown; stateChanged?: 'no' | 'unknown' }) {
    super(message, options)
    this.stateChanged = options?.stateChanged ?? 'unknown'
  }
}

/** The cluster requires player authentication, but this server has no PLAYER_KEY. */
export class ClusterProtectedError extends Error {
  override readonly name = 'ClusterProtectedError'
}

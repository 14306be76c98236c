import { OperatingError } from '../../base/errors.ts'

/** No region can take the session, and main runs none itself. */
export class NoRegionError extends OperatingError {
  readonly code = 'no_region'
}

/** A move or drain names a region that this cluster does not have. */
export class RegionNotFoundError extends OperatingError {
  readonly code = 'region_not_found'
  readonly knownRegions: readonly string[]

  constructor(region: string, knownRegions: readonly string[]) {
    super(`unknown region "${region}"; the known regions are ${knownRegions.join(', ')}`)
    this.knownRegions = knownRegions
  }
}

/** Main refuses a registration: the name is main's own, the server is another's, or the registry is full. */
export class RegistrationRejectedError extends OperatingError {
  readonly code: 'region_name_reserved' | 'registry_full' | 'forbidden'

  constructor(code: RegistrationRejectedError['code'], message: string) {
    super(message)
    this.code = code
  }
}

/** No connection to another server, or it closed before the answer was complete. */
export class RegionUnreachableError extends OperatingError {
  readonly code = 'region_unreachable'
  /** 'no' when there was no connection, so the request was not sent. */
  override readonly stateChanged: 'no' | 'unknown'

  constructor(message: string, options?: { cause?: unknown; stateChanged?: 'no' | 'unknown' }) {
    super(message, options)
    this.stateChanged = options?.stateChanged ?? 'unknown'
  }
}

/** The cluster is protected, and this server has no PLAYER_KEY. */
export class ClusterProtectedError extends Error {
  override readonly name = 'ClusterProtectedError'
}

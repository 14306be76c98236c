import type { ServerDescriptor } from './server-registry.ts'

/** The session count is advertised immediately only if it changes by more than this fraction. */
const MIN_COUNT_CHANGE = 0.01
/**
 * The session count is advertised at least this often. A main server's estimate drifts upward between counts, because
 * the main server adds new sessions but never subtracts ended sessions.
 */
const MAX_COUNT_AGE_MS = 30_000

/** Returns true if the server should advertise its descriptor to the mesh again. */
export function hasSignificantChange(advertised: ServerDescriptor, current: ServerDescriptor): boolean {
  const {
    activeSessions: previousCount = 0,
    countedAt: previousCountedAt = 0,
    ...previousFields
  } = advertised
  const { activeSessions = 0, countedAt = 0, ...currentFields } = current
  return (
    Math.abs(activeSessions - previousCount) > previousCount * MIN_COUNT_CHANGE ||
    countedAt - previousCountedAt >= MAX_COUNT_AGE_MS ||
    JSON.stringify(currentFields) !== JSON.stringify(previousFields)
  )
}

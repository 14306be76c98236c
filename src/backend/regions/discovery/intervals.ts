/**
 * How often a server renews its lease and reads the registry. Even without mesh peers, a server detects another
 * server's crash within four intervals.
 */
export const REGISTRY_INTERVAL_MS = 2_000
export const JOIN_TIMEOUT_MS = 4_000
/** Another server normally responds to a message within this time. */
export const RESPONSE_MS = 1_000
/** A saturated server responds late, but within this time. */
export const LATE_RESPONSE_MS = 8_000

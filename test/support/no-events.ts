import type { GossiperEvents } from '#src/gossiper/events.ts'
import type { KnownRegions, SessionEvents, StoreEvents } from '#src/backend/sessions/ports.ts'

export const noStoreEvents: StoreEvents = { sessionExpired: () => {} }

export const noSessionEvents: SessionEvents = {
  sessionStarted: () => {},
  sessionExited: () => {},
  sessionReplaced: () => {},
  sessionRelocated: () => {},
}

/** All regions have available servers. */
export const allRegionsAvailable: KnownRegions = { isUnavailable: () => false }

export const noGossiperEvents: GossiperEvents = {
  requestFinished: () => {},
  roundStarted: () => {},
  exchanged: () => {},
  exchangeFailed: () => {},
  gossipBytes: () => {},
  merged: () => {},
  leftOut: () => {},
}

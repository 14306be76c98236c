import type { GossiperEvents } from '../../src/gossiper/events.ts'
import type { KnownRegions, SessionEvents, StoreEvents } from '../../src/backend/sessions/ports.ts'

export const noStoreEvents: StoreEvents = { sessionExpired: () => {} }

export const noSessionEvents: SessionEvents = {
  sessionStarted: () => {},
  sessionExited: () => {},
  sessionReplaced: () => {},
  sessionMoved: () => {},
}

/** All regions have available servers. */
export const noneGone: KnownRegions = { isGone: () => false }

export const noGossiperEvents: GossiperEvents = {
  requestFinished: () => {},
  roundBegan: () => {},
  exchanged: () => {},
  exchangeFailed: () => {},
  gossipBytes: () => {},
  merged: () => {},
  leftOut: () => {},
}

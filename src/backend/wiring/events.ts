import type { EventEmitter } from 'node:events'
import type { PlayerState } from '../players/player.ts'
import type { SessionListener } from '../sessions/session-events.ts'

/**
 * Carries changes between the features of one server, so that a feature does not need to know who follows its changes.
 */
export type ServerEvents = EventEmitter<{
  /** This server has started, relocated or ended a session. */
  localSessionChange: Parameters<SessionListener>
  sessionsRelocated: [from: string, to: string, sessions: number]
  playerChanged: [id: string, state: PlayerState]
  playerRemoved: [id: string, timestamp: bigint]
  requestFinished: [route: string, status: number, seconds: number]
}>

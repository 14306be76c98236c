import type { GameSession, Match } from '@gamemesh/client'
import type * as rules from '../rules.ts'

export type Rules = typeof rules & { profile: { name: string } }
export type Session = GameSession<Rules>
export type Room = Match<Rules>

export interface RoomProps {
  session: Session
  room: Room
  isConnected: boolean
}

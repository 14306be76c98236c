import type { GameSession, Match, MatchEntry, SpectatedMatch } from '@gamemesh/client'
import type * as rules from '../rules.ts'

export type Rules = typeof rules
export type ChessSession = GameSession<Rules>
export type ChessMatch = Match<Rules>
export type GameEntry = MatchEntry<Rules>
export type WatchedMatch = SpectatedMatch<Rules>

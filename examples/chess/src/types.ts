import type { GameSession, Match } from '@gamemesh/client'
import type * as rules from '../rules.ts'

export type ChessSession = GameSession<typeof rules>
export type ChessMatch = Match<typeof rules>

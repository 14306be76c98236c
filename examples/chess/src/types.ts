import type { GameSession, Match } from '@gamemesh/client'
import type { View } from '../rules.ts'
import type { Move } from '../shared/game.ts'

export type ChessSession = GameSession<View, Move>
export type ChessMatch = Match<View, Move>

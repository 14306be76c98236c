import {
  type BoardgameOptions,
  type BoardgameRules,
  fromBoardgameIO,
  type GameDefinition,
} from '#src/boardgame-io/index.ts'
import { type MatchOptions, TestMatch } from '#src/testing/test-match.ts'
import { directRules } from '../direct-rules.ts'
import type { Version } from './versions.ts'

export const THREE = { players: ['ann', 'bob', 'cy'] }
export const ALONE = { players: ['ann'] }

export const move = (name: string, ...args: unknown[]) => ({ move: name, args })

/** Returns a function that starts a match of a game on this version, by default for Ann and Bob. */
export function starterFor({ engine, adapt }: Version) {
  return <G>(game: GameDefinition<G>, options?: BoardgameOptions<G>, setup?: Partial<MatchOptions>) =>
    startRules(fromBoardgameIO(engine, adapt(game), options), setup)
}

export function startRules<G>(rules: BoardgameRules<G>, setup?: Partial<MatchOptions>) {
  const module = { ...directRules(rules), listMoves: undefined, leakCheck: undefined }
  return new TestMatch<BoardgameRules<G>>(module, { players: ['ann', 'bob'], ...setup })
}

// The compiler runs these checks: `npm run typecheck` fails if a pair of types differs.
import { expect, it } from '@jest/globals'
import type { RulesEvent, RulesOutcome } from '../../../src/backend/index.ts'
import type {
  GameSession,
  GameTypes,
  Match,
  MatchEntry,
  MatchEvents,
  SessionEvents,
  SpectatedMatch,
  SpectatedMatchEvents,
} from '../../../src/client/index.ts'

// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- this form compares types exactly
type Equals<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
type Fits<A, B> = [A] extends [B] ? true : false

/** Compiles only if every check is `true`. */
type AllPass<Checks extends true[]> = Checks[number]

/** The types that a game gets from the client's API. */
type Api<Game extends GameTypes> = [
  state: Match<Game>['state'],
  move: Parameters<Match<Game>['move']>[0],
  result: MatchEvents<Game>['ended']['result'],
  summary: Match<Game>['summary'],
  logData: MatchEvents<Game>['log']['data'],
]

type State = { deck: string[] }
type View = { cards: number }
type Move = 'draw' | { card: string }
type Result = { winner: string }
type LogData = { type: 'drew' } | { type: 'played'; card: string }
type Summary = { round: number }

interface Cards {
  reduce(state: State | null, event: RulesEvent): RulesOutcome<State, Result, LogData, Summary>
  view(state: State, userId: string): View
  spectate(state: State): number
  moves(view: View): Move[]
}

const unannotated = {
  reduce(state: number | null, event: RulesEvent) {
    if (state === null) return { state: 0, summary: 'new' as string }
    if (event.type !== 'move') return { error: 'Only moves count.' }
    return state > 9 ? { state, result: { winner: event.userId } } : { state, log: [{ data: state }] }
  },
  view: (state: number) => [state],
}

it('[CLIENT-805] the types come from a rules module', () => {
  const passes: AllPass<
    [
      Equals<Api<Cards>, [View | null, Move, Result | null, Summary | null, LogData]>,
      Equals<Match<Cards>['pendingMoves'], readonly Move[]>,
      Equals<SessionEvents<Cards>['matches'], readonly MatchEntry<Cards>[]>,
      Equals<MatchEntry<Cards>['summary' | 'result'], Summary | Result | null>,
      Equals<SpectatedMatch<Cards>['state'], number | null>,
      Equals<SpectatedMatchEvents<Cards>['ended']['result'], Result | null>,
      Equals<Api<typeof unannotated>, [number[] | null, unknown, Result | null, string | null, number]>,
      Equals<Api<typeof unannotated & { move: Move }>[1], Move>,
      Equals<Extract<RulesEvent, { type: 'move' }>['move'], unknown>,
    ]
  > = true
  expect(passes).toBe(true)
})

it('[CLIENT-805] a game without rules declares the types that it needs', () => {
  const passes: AllPass<
    [
      Equals<Api<{ state: View; result: Result }>, [View | null, unknown, Result | null, unknown, unknown]>,
      Equals<MatchEvents<{ server: URL }>['server']['server'], URL>,
      Equals<Api<GameTypes>, [unknown, unknown, unknown, unknown, unknown]>,
    ]
  > = true
  expect(passes).toBe(true)

  // @ts-expect-error -- A bare state would silently make every type unknown.
  type _Mistake = Match<View>
})

it('[CLIENT-805] a function that needs no types accepts any session or match', () => {
  const passes: AllPass<[Fits<GameSession<Cards>, GameSession>, Fits<Match<Cards>, Match>]> = true
  expect(passes).toBe(true)
})

// Reads types from `typeof rules`. Moves and log entries have the same types as in the client.
import type * as client from '../client/game-types.ts'

/** The type of a rules module. Pass `typeof rules` after `import type * as rules from './rules.ts'`. */
export interface RulesModule {
  readonly reduce: (...args: never[]) => unknown
  readonly view: (...args: never[]) => unknown
}

/** The state that `reduce` receives after the start. */
export type FullStateOf<Module extends RulesModule> = Exclude<Parameters<Module['reduce']>[0], null>

/** What `view` returns. */
export type ViewOf<Module extends RulesModule> = ReturnType<Module['view']>

export type MoveOf<Module> = client.MoveOf<Module>

export type LogDataOf<Module> = client.LogDataOf<Module>

/** The `task` that `reduce` returns. */
export type TaskOf<Module extends RulesModule> = Exclude<Field<ReturnType<Module['reduce']>, 'task'>, null>

/** The `answer` of the event that `reduce` receives. */
export type AnswerOf<Module extends RulesModule> = Field<Parameters<Module['reduce']>[1], 'answer'>

/** Collects a field from those members of a union that have it. */
type Field<Union, Key> = Union extends unknown ? Union[Key & keyof Union] : never

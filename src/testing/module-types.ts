// Reads types from `typeof rules`. The others come from the client and from the server's `onTask` hook.

/** The type of a rules module. Pass `typeof rules` after `import type * as rules from './rules.ts'`. */
export interface RulesModule {
  readonly reduce: (...args: never[]) => unknown
  readonly view: (...args: never[]) => unknown
}

/** The state that `reduce` receives after the start. */
export type FullStateOf<Module extends RulesModule> = Exclude<Parameters<Module['reduce']>[0], null>

/** What `view` returns. */
export type ViewOf<Module extends RulesModule> = ReturnType<Module['view']>

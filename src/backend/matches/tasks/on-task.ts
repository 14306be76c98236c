import type { RulesPlayer } from '../rules/rules.ts'

/**
 * Performs the `task` that the rules returned, and returns its answer, which can be up to 4 KiB of JSON. It runs on any
 * server, at least once for each task. If it throws or takes more than 30 seconds, the task runs again later.
 *
 * `Game` is the type of your rules module, from which the types of the task and the answer are inferred.
 *
 * @example
 * ```ts
 * import type * as rules from './rules.ts'
 *
 * await serve<typeof rules>({
 *   onTask: ({ task, signal }) => workers.run(task, { signal }),
 * })
 * ```
 */
export type OnTask<Game = unknown> = (
  request: TaskRequest<TaskOf<Game>>,
) => AnswerOf<Game> | Promise<AnswerOf<Game>>

/** The argument of `onTask`. It omits the match's state, so that no secret reaches a service by accident. */
export interface TaskRequest<Task = unknown> {
  /** The same for every run of one task. Use it as the idempotency key of a paid call. */
  readonly id: string
  readonly matchId: string
  readonly queue: string
  /** The current members, as the rules see them. */
  readonly players: readonly RulesPlayer[]
  /** What the rules returned as `task`. */
  readonly task: Task
  /** Aborts if the task is canceled, the time is up or the server stops before the hook has returned. */
  readonly signal: AbortSignal
}

/** The `task` that the rules' `reduce` returns. */
export type TaskOf<Game> = Game extends { reduce: (...args: never[]) => infer Outcome }
  ? Exclude<FieldOf<Outcome, 'task'>, null | undefined>
  : unknown

/** The `answer` of the events that the rules' `reduce` accepts. */
export type AnswerOf<Game> = Game extends {
  reduce: (state: never, event: infer Event, context: never) => unknown
}
  ? FieldOf<Event, 'answer'>
  : unknown

/** Collects a field from those members of a union that have it. */
type FieldOf<Union, Key> = Union extends unknown ? Union[Key & keyof Union] : never

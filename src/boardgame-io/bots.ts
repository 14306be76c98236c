import type { Action, Position } from '../client/boardgame-io/messages.ts'

/** What the rules ask `onTask` to decide. `position` is the bot's own view. */
export interface BotTask<G = unknown> {
  readonly playerID: string
  readonly position: Position<G>
}

/** A bot of `boardgame.io/ai`, such as `MCTSBot`. */
export interface Bot {
  play(state: never, playerID: string): Promise<{ readonly action?: object | undefined }>
}

/**
 * Returns an `onTask` hook that lets a bot of `boardgame.io/ai` choose each action, if `bots.useTasks` is set. The bot
 * runs on the server's main thread, so keep its search short. If it throws, the seat plays at random.
 *
 * @example
 * ```ts
 * await serve({ onTask: botTask(() => new MCTSBot({ game, enumerate: game.ai.enumerate, iterations: 200 })) })
 * ```
 */
export function botTask(createBot: () => Bot): (call: { readonly task: BotTask }) => Promise<Action | null> {
  return async ({ task: { position, playerID } }) => {
    try {
      const { action } = await createBot().play({ ...position, _undo: [], _redo: [] } as never, playerID)
      return action ? toAction(action) : null
    } catch (error) {
      // A search runs the game's moves, which can throw on a view that lacks the secrets. A retry would throw again.
      // oxlint-disable-next-line no-console -- this runs in the studio's own server file
      console.error('The bot failed, so it plays at random.', error)
      return null
    }
  }
}

/** A bot, and optionally `ai.enumerate`, returns an action in the format of boardgame.io's reducer. */
export function toAction(action: object): Action {
  const { args, ...name } = 'payload' in action ? fromReducerAction(action) : (action as Action)
  // boardgame.io also accepts a single argument without an array.
  return args === undefined ? name : { ...name, args: [args].flat() }
}

function fromReducerAction(action: object): Action {
  const { type, payload } = action as { type: string; payload: { type: string; args?: unknown[] } }
  const { type: name, args } = payload
  return type === 'MAKE_MOVE' ? { move: name, args } : { event: name, args }
}

/** Returns up to `limit` of the items. */
export function inRandomOrder<Item>(items: readonly Item[], random: () => number, limit = Infinity): Item[] {
  const remaining = [...items]
  const picked: Item[] = []
  while (remaining.length > 0 && picked.length < limit)
    picked.push(...remaining.splice(Math.floor(random() * remaining.length), 1))
  return picked
}

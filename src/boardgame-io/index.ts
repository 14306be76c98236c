// The public API of `gamemesh/boardgame-io`. See docs/start/boardgame-io.md, and start reading at `adapter.ts`.
export type { Action, Ctx, LogData, Move, Position, View } from '../client/boardgame-io/messages.ts'
export { type BoardgameResult, type BoardgameRules, type BoardgameState, fromBoardgameIO } from './adapter.ts'
export { type Bot, type BotTask, botTask } from './bots.ts'
export type { BoardgameEngine, GameDefinition } from './engine.ts'
export type { BoardgameOptions, BotOptions, PlayerContext } from './options.ts'

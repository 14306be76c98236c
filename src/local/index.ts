// The public API of `@gamemesh/client/local`. Start reading at local-game.ts.
export { LocalGame } from './local-game.ts'
export type { LocalOptions, LocalPlayer, LocalQueue, SaveStorage } from './options.ts'

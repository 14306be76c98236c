// Converts the games of `games.ts` for a version of boardgame.io. This file is also a part of bundled rules.
import type { GameDefinition } from '#src/boardgame-io/index.ts'

type GameFunction = (...args: unknown[]) => unknown
type Convert = (key: string, original: GameFunction) => GameFunction

/** These parts of a game have the same signatures in both versions. */
const UNCHANGED = ['plugins', 'ai', 'validateSetupData']

/** Before 0.50, a game's functions took `G` and `ctx`, and `ctx` also had the plugins and the player's ID. */
export function forOldest<G>(game: GameDefinition<G>): GameDefinition<G> {
  return mapFunctions(game, (key, original) => {
    if (key === 'setup') return (ctx, setupData) => original({ ...Object(ctx), ctx }, setupData)
    if (key === 'playerView') return (G, ctx, playerID) => original({ G, ctx, playerID })
    return (G, ctx, ...args) => original({ ...Object(ctx), G, ctx }, ...args)
  })
}

/** Only copies the game, because boardgame.io would add this version's defaults to the original. */
export function forNewest<G>(game: GameDefinition<G>): GameDefinition<G> {
  return mapFunctions(game, (_key, original) => original)
}

function mapFunctions(part: object, convert: Convert): object {
  const mapValue = (key: string, value: unknown) => {
    if (UNCHANGED.includes(key)) return value
    if (typeof value === 'function') return convert(key, value as GameFunction)
    return typeof value === 'object' && value !== null ? mapFunctions(value, convert) : value
  }
  return Object.fromEntries(Object.entries(part).map(([key, value]) => [key, mapValue(key, value)]))
}

// The public API of `@gamemesh/client/boardgame-io`. See docs/start/boardgame-io.md.
import { GamemeshError } from '../errors.ts'
import type { GameTypes } from '../game-types.ts'
import { type ClientPort, GamemeshTransport, type MatchSource, type TransportOptions } from './transport.ts'

export type { MatchSource, TransportOptions } from './transport.ts'

/** The `multiplayer` option of boardgame.io's `Client`. That client's own types supply `Transport`. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- boardgame.io's class has private members
export type TransportFactory = <Transport>(client: object) => Transport

/**
 * Connects boardgame.io's own client to a match whose rules come from `fromBoardgameIO`. It replaces `SocketIO()` and
 * `Local()`. It is experimental, and supports boardgame.io 0.49.2 to 0.50.2.
 *
 * @example
 * ```tsx
 * const Game = Client({ game, board, multiplayer: gamemeshTransport(match, { session }) })
 *
 * root.render(<Game playerID={match.state.playerID} />)
 * ```
 */
export function gamemeshTransport<Game extends GameTypes>(
  match: MatchSource<Game>,
  options: TransportOptions<Game> = {},
): TransportFactory {
  if (typeof match !== 'function' && typeof match?.on !== 'function')
    throw new GamemeshError(
      'invalid_argument',
      'gamemeshTransport needs a match or a spectated match. For a LocalGame, pass game.seat(userId).',
    )

  return (client) => {
    if (!('transportDataCallback' in client))
      throw new GamemeshError('unsupported_runtime', 'gamemeshTransport needs boardgame.io 0.49.2 to 0.50.2.')
    return new GamemeshTransport(match, options, client as ClientPort) as never
  }
}

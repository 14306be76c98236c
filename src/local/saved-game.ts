// The format of a save. Players keep saves across a game's updates, so it changes only by the rules in CONTRIBUTING.md.
import type { MatchConfig } from '../backend/matches/match-config.ts'
import { isSupported, type Match } from '../backend/matches/match.ts'
import { currentMembers } from '../backend/matches/roster.ts'
import { isObject, tryParseJson } from '../base/exact-json.ts'
import { fnv1a } from '../base/rng.ts'
import { errorWithCause, GamemeshError } from '../client/errors.ts'
import { createEngine, initialStateFields } from './engine.ts'
import { pageLog } from './page-runtime.ts'

const FORMAT = 1
export const DEFAULT_RULES_VERSION = 1

export interface SavedGame {
  /** The same row that a server would store. */
  readonly row: Match
  /** The time from which the match continues. */
  readonly nowMs: number
  readonly rulesVersion: number
  /** See `initialStateFields`. */
  readonly stateFields: readonly string[] | undefined
}

/** The checksum detects damage that leaves the JSON valid. It does not stop a player who edits the save on purpose. */
export function serializeGame(game: SavedGame): string {
  const json = JSON.stringify(game)
  return `{"format":${FORMAT},"checksum":${fnv1a(json)},"game":${json}}`
}

export function parseGame(json: string): SavedGame {
  const { format, checksum, game } = Object(tryParseJson(json))
  if (format > FORMAT) throw incompatible('a newer version of Gamemesh wrote the save')
  if (!isObject(game?.row) || checksum !== fnv1a(JSON.stringify(game)))
    throw new GamemeshError('save_damaged', 'The saved game is damaged, and cannot be continued.')
  if (!isSupported(game.row)) throw incompatible('a newer version of Gamemesh wrote the match')
  return game
}

/**
 * A studio renames `state.cells` to `state.board`, and a player returns with last week's save. The new rules would
 * misread it, and their first move would overwrite it. A hash of the code cannot detect this, because it changes with
 * every build. Instead, we compare the fields that the rules start a match with, unless the studio sets `rulesVersion`.
 */
export function checkSameRules(
  saved: SavedGame,
  config: MatchConfig,
  rulesVersion: number | undefined,
): void {
  const { row, nowMs, stateFields } = saved
  if (row.queue !== config.name) throw incompatible(`the save belongs to the queue "${row.queue}"`)
  if (saved.rulesVersion !== (rulesVersion ?? DEFAULT_RULES_VERSION))
    throw incompatible(`the save has rulesVersion ${saved.rulesVersion}`)
  if (rulesVersion === undefined && String(stateFields) !== String(initialStateFields(config, row)))
    throw incompatible(
      'the fields of the state have changed; if the rules can continue such a save, pass rulesVersion: 1',
    )

  const { rules } = createEngine(config, nowMs, pageLog)
  if (currentMembers(row).some(({ userId }) => rules.view(row, userId) === undefined))
    throw incompatible('view failed for the saved state')
}

/** The message is for the player, and the cause is for the developer. */
function incompatible(cause: string): GamemeshError {
  return errorWithCause('save_incompatible', 'The saved game comes from another version of this game.', cause)
}

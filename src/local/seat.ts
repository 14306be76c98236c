// Builds the client's own `Match` for one player, and responds to its requests in place of the server's routes.
import { MatchRejectedError } from '../backend/matches/errors.ts'
import { serializeInput } from '../backend/matches/json-input.ts'
import { filterForPlayer, readTail } from '../backend/matches/log/match-log.ts'
import { checkWriter } from '../backend/matches/match-access.ts'
import { MAX_MOVE_BYTES } from '../backend/matches/match-config.ts'
import type { Match as Row } from '../backend/matches/match.ts'
import { applyMove } from '../backend/matches/rules/moves.ts'
import type { RulesEngine } from '../backend/matches/rules/rules-engine.ts'
import { logPageView } from '../backend/schemas/log-views.ts'
import { matchDetailsView, playView } from '../backend/schemas/match-views.ts'
import { OperatingError } from '../base/errors.ts'
import { stringifyJson } from '../base/serialized-json.ts'
import { GamemeshError } from '../client/errors.ts'
import type { GameTypes } from '../client/game-types.ts'
import { retry } from '../client/http.ts'
import { MatchClock } from '../client/match-clock.ts'
import type { MatchSnapshot } from '../client/match-snapshot.ts'
import { Match } from '../client/match.ts'
import { toProblem } from '../platform/http/problems.ts'
import type { MatchHost } from './match-host.ts'

interface SeatDeps {
  readonly rematch: () => Promise<Match>
  readonly closed: () => void
}

interface Write {
  readonly userId: string
  /** The last segment of the route, such as `moves`. */
  readonly action: string
  readonly body: unknown
}

export function createSeat<Game extends GameTypes>(
  host: MatchHost,
  userId: string,
  { rematch, closed }: SeatDeps,
): Match<Game> {
  const { engine, stopped } = host
  // The engine follows the same monotonic clock, so a new reading after the device has slept would change nothing.
  const clock = new MatchClock(() => {})
  let sentVersion = host.row.stateVersion
  let unsubscribe: () => void

  function nextSnapshot(): MatchSnapshot {
    const snapshot = snapshotOf(host, userId, sentVersion)
    sentVersion = host.row.stateVersion
    clock.apply(snapshot)
    return snapshot
  }

  async function respond(path: string, body: unknown) {
    const [, action = '', query] = /(\w+)(?:\?(.*))?$/.exec(path) ?? []
    if (action === 'log') return readLog(host.row, userId, Number(new URLSearchParams(query).get('after')))

    const decide = (row: Row, nowMs: number) =>
      withClientErrors(() => applyWrite(row, { userId, action, body }, engine.rules, nowMs))
    // As online, the listeners see a move as pending before it is applied.
    await Promise.resolve()
    // A move that exceeds the rate limit waits. The response is empty, because the subscription delivers the state.
    await retry(() => host.change({ decide }), stopped)
    return undefined
  }

  return new Match<Game>(nextSnapshot(), {
    userId,
    clock,
    stopped,
    rematch,
    request: (_method, path, options) => respond(path, options?.body),
    subscribe: (apply) => (unsubscribe = host.subscribe(() => apply(nextSnapshot()))),
    close: () => {
      unsubscribe()
      closed()
    },
    // A seat has no socket, ticket or list of matches.
    sendMove: () => undefined,
    sendChat: async () => {},
    onRecovery: () => () => {},
    ticketVersion: () => undefined,
    updated: () => {},
  })
}

/** Turns the engine's errors into those that a client would get from a server. */
export function withClientErrors<Result>(work: () => Result): Result {
  try {
    return work()
  } catch (error) {
    if (!(error instanceof OperatingError)) throw error

    const { document: problem, headers } = toProblem(error, '')
    const retryAfterMs = 1_000 * Number(headers['retry-after'] ?? 0)
    throw new GamemeshError(problem.code, problem.detail, problem.status, { ...problem }, retryAfterMs)
  }
}

function applyWrite(row: Row, { userId, action, body }: Write, rules: RulesEngine, nowMs: number): Row {
  const { move, state_version: stateVersion, update_id: updateId, removed_by: removerId } = Object(body)

  if (action === 'moves') {
    const moveJson = serializeInput('move', MAX_MOVE_BYTES, move)
    return applyMove(row, { userId, moveJson, stateVersion, updateId }, rules, nowMs)
  }
  if (action === 'leave' && removerId === undefined) return rules.leave(row, userId, nowMs)
  // This always throws for a match with rules.
  if (['state', 'end', 'backfill'].includes(action)) checkWriter(row, { kind: 'player', userId })
  throw new MatchRejectedError('lobby_closed', 'A local match has no lobby.')
}

/** Omits the log entries up to the state version `after`, as a server's socket does. */
function snapshotOf({ row, engine }: MatchHost, userId: string, after: number): MatchSnapshot {
  const snapshot = toPlainJson({
    ...matchDetailsView(row, userId, engine, false),
    ...playView(row, userId, engine, after),
  })
  return engine.runtime.isPaused ? { ...snapshot, resumes_in_ms: Infinity } : snapshot
}

/** Only a server moves entries out of the row, so here its tail is the whole log. */
function readLog(row: Row, userId: string, after: number) {
  const range = filterForPlayer(row, readTail(row, after), userId)
  return toPlainJson(logPageView({ ...range, hasMore: false }, false))
}

function toPlainJson(view: object) {
  return JSON.parse(stringifyJson(view))
}

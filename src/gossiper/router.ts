import type { Request, RequestHandler, Router } from 'express'
import { parseBigIntJson } from '../base/exact-json.ts'
import type { Logger } from '../base/logger-port.ts'
import type { Runtime } from '../base/runtime-port.ts'
import { nanosOfMs } from '../mesh/crdt/hlc.ts'
import {
  isScore,
  leaderboard,
  MAX_METADATA_LENGTH,
  MAX_SCORE,
  MIN_SCORE,
  playerIdFault,
  type PlayerUpdate,
  type Ranked,
  readMetadata,
  stateFields,
} from '../backend/players/player.ts'
import type { Board } from './player-board.ts'
import type { GossiperEvents } from './events.ts'
import { hasToken } from './shared-token.ts'
import { createRouter, methodNotAllowed } from '../platform/http/express.ts'
import type { MetricsSource } from '../platform/http/metrics-router.ts'
import type { Auth } from '../platform/http/middleware/auth.ts'
import { isCrossSite } from '../platform/http/origins.ts'
import { GOSSIPER_PAGE_HEADERS } from '../platform/http/page-headers.ts'
import { RequestRejectedError } from '../platform/http/problems.ts'
import type { PlayersPage, ShownPlayer } from '../platform/http/web-files.ts'

type Query = Request['query']

export interface PlayerDeps {
  readonly id: string
  readonly board: Board
  readonly runtime: Runtime
  readonly log: Logger
  readonly events: GossiperEvents
  readonly metrics: MetricsSource
  readonly page: (shown: PlayersPage) => string
  /** Resolves when all changes so far are on disk; at once without a data folder. */
  readonly saved: () => Promise<void>
  /** Takes frames of a peer's engine and returns those for it; absent: full states are exchanged. */
  readonly frames?: (from: string, bytes: Uint8Array) => FramesAnswer
  readonly token?: string
  /** Names of this node besides addresses and `localhost`, if requests to others are to be refused. */
  readonly hostNames?: readonly string[]
  /** Gossip is taken only from peers that show a certificate of the cluster. */
  readonly certifiedPeers?: boolean
}

interface FramesAnswer {
  /** The address of this node for its peers. */
  readonly from: string
  readonly frames: Uint8Array
}

const SHOWN_PLAYERS = 100

export function playersRouter(deps: PlayerDeps, { allow }: Auth): Router {
  const { board, token } = deps
  const router = createRouter()

  router
    .route('/update')
    .head(methodNotAllowed)
    .get(allow('operator'), rejectCrossSite, async (req, res) => {
      const { playerId, ...change } = readUpdate(req.query)
      const outcome = board.update(playerId, change, wallNanos(deps.runtime))
      if (!outcome.ok) throw new RequestRejectedError('too_many_players', outcome.detail)
      // Read before the save, so that the response shows this update and not a later one.
      const player = board.playerText(playerId) ?? '{}'
      await deps.saved().catch(() => {
        throw new RequestRejectedError(
          'not_saved',
          'the update was applied in memory but not written to disk',
        )
      })
      res.type('json').send(player)
    })
    .all(methodNotAllowed)

  router
    .route('/state')
    .get(allow('operator'), (_req, res) => void res.type('json').send(board.bytes()))
    .all(methodNotAllowed)

  router
    .route('/leaderboard')
    .get(allow('operator'), (req, res) => {
      const rows = leaderboard(board.states(), readLimit(req.query)).map(
        ({ rank, id, state }) => `{"rank":${rank},"playerId":${JSON.stringify(id)},${stateFields(state)}}`,
      )
      res.type('json').send(`{"total":${board.size},"players":[${rows.join(',')}]}`)
    })
    .all(methodNotAllowed)

  router
    .route('/')
    .get((req, res) => {
      const isAuthorized = token === undefined || hasToken(req.headers, token)
      const players = isAuthorized && { players: leaderboard(board.states(), SHOWN_PLAYERS).map(shownPlayer) }
      res.set(GOSSIPER_PAGE_HEADERS).send(deps.page({ node: deps.id, total: board.size, ...players }))
    })
    .all(methodNotAllowed)

  return router
}

/** An update is a GET request, so any web page could otherwise change a score with an image link. */
const rejectCrossSite: RequestHandler = (req, res, next) => {
  if (res.locals.caller.kind === 'anonymous' && isCrossSite(req.headers))
    throw new RequestRejectedError(
      'cross_site',
      "a browser can send this only from this node's page: use the form at /, or a program such as curl",
    )
  next()
}

function shownPlayer({ rank, id, state: { score, timestamp } }: Ranked): ShownPlayer {
  return { rank, id, score: String(score), updatedMs: Number(timestamp / 1_000_000n) }
}

export function wallNanos(runtime: Runtime): bigint {
  return nanosOfMs(runtime.wallNowMs())
}

const WHOLE_NUMBER = /^-?\d{1,19}$/
const DEFAULT_LIMIT = 100
const MAX_LIMIT = 1000

function readUpdate(query: Query): PlayerUpdate & { readonly playerId: string } {
  const playerId = parameter(query, 'playerId')
  const score = parameter(query, 'score')
  if (playerId === undefined) throw invalid('the parameter "playerId" is missing')
  const idFault = playerIdFault(playerId)
  if (idFault !== undefined) throw invalid(`the parameter "playerId" ${idFault}`)
  if (score === undefined) throw invalid('the parameter "score" is missing')
  if (!WHOLE_NUMBER.test(score) || !isScore(BigInt(score)))
    throw invalid(`the parameter "score" must be an integer from ${MIN_SCORE} to ${MAX_SCORE}`)
  return { playerId, score: BigInt(score), metadata: readMetadataChange(parameter(query, 'metadata')) }
}

/** The number of players that a leaderboard shows. */
function readLimit(query: Query): number {
  const text = parameter(query, 'limit')
  if (text === undefined) return DEFAULT_LIMIT
  const limit = Number(text)
  if (/^\d{1,4}$/.test(text) && limit >= 1 && limit <= MAX_LIMIT) return limit
  throw invalid(`the parameter "limit" must be an integer from 1 to ${MAX_LIMIT}`)
}

function readMetadataChange(text: string | undefined): PlayerUpdate['metadata'] {
  if (text === undefined) return 'keep'
  const value = text.length > 2 * MAX_METADATA_LENGTH ? undefined : parseBigIntJson(text)
  const read = value === undefined ? undefined : readMetadata(value)
  if (!read)
    throw invalid(`the parameter "metadata" must be JSON of at most ${MAX_METADATA_LENGTH} characters`)
  if (!read.ok) throw invalid(`the parameter "metadata" ${read.detail}`)
  return { text: read.text }
}

function parameter(query: Query, name: string): string | undefined {
  const value = query[name]
  if (value === undefined || typeof value === 'string') return value
  throw invalid(`the parameter ${JSON.stringify(name)} came twice`)
}

function invalid(detail: string): RequestRejectedError {
  return new RequestRejectedError('invalid_request', detail)
}

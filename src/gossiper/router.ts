import { isUtf8 } from 'node:buffer'
import type { Request, RequestHandler, Router } from 'express'
import { parseBigIntJson } from '../base/exact-json.ts'
import type { Logger } from '../base/logger-port.ts'
import type { Runtime } from '../base/runtime-port.ts'
import { msToNanos } from '../mesh/crdt/hlc.ts'
import {
  isScore,
  leaderboard,
  MAX_METADATA_LENGTH,
  MAX_SCORE,
  MIN_SCORE,
  playerIdError,
  type PlayerUpdate,
  type RankedPlayer,
  readMetadata,
  stateJsonFields,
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
import type { PlayersPage, LeaderboardRow } from '../platform/http/web-files.ts'

type Query = Request['query']

export interface GossiperAppDeps {
  readonly id: string
  readonly board: Board
  readonly runtime: Runtime
  readonly log: Logger
  readonly events: GossiperEvents
  readonly metrics: MetricsSource
  readonly renderPage: (page: PlayersPage) => string
  /** Resolves when all pending changes are on disk, or immediately if there is no data directory. */
  readonly saved: () => Promise<void>
  /** Passes a peer's frames to the engine and returns the frames to send back. Set only in `--delta` mode. */
  readonly exchangeFrames?: (from: string, bytes: Uint8Array) => FramesResponse
  readonly token?: string
  /** If set, the Host header must be one of these names, an IP address or `localhost`. */
  readonly hostNames?: readonly string[]
  /** If true, gossip is accepted only from peers with a certificate signed by the cluster's CA. */
  readonly requiresPeerCertificate?: boolean
}

interface FramesResponse {
  /** The address at which peers reach this node. */
  readonly from: string
  readonly frames: Uint8Array
}

const PLAYERS_ON_PAGE = 100
const UPDATE_ERRORS = { full: 'too_many_players', closed: 'node_closed' } as const

export function playersRouter(deps: GossiperAppDeps, { allow }: Auth): Router {
  const { board, token } = deps
  const router = createRouter()

  router
    .route('/update')
    .head(methodNotAllowed)
    .get(allow('operator'), rejectCrossSite, async (req, res) => {
      checkUtf8(req.url)
      const { playerId, ...change } = parseUpdate(req.query)
      const outcome = board.update(playerId, change, wallNanos(deps.runtime))
      if (!outcome.ok) throw new RequestRejectedError(UPDATE_ERRORS[outcome.code], outcome.detail)
      // Read the player before waiting for the disk write. A later update could arrive during the wait and end up in
      // this response.
      const player = board.playerJson(playerId) ?? '{}'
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
      const rows = leaderboard(board.states(), parseLimit(req.query)).map(
        ({ rank, id, state }) =>
          `{"rank":${rank},"playerId":${JSON.stringify(id)},${stateJsonFields(state)}}`,
      )
      res.type('json').send(`{"total":${board.size},"players":[${rows.join(',')}]}`)
    })
    .all(methodNotAllowed)

  router
    .route('/')
    .get((req, res) => {
      const isAuthorized = token === undefined || hasToken(req.headers, token)
      const players = isAuthorized && { players: leaderboard(board.states(), PLAYERS_ON_PAGE).map(toPageRow) }
      res.set(GOSSIPER_PAGE_HEADERS).send(deps.renderPage({ node: deps.id, total: board.size, ...players }))
    })
    .all(methodNotAllowed)

  return router
}

/** `/update` is a GET request, so without this check any web page could change a score with an image tag. */
const rejectCrossSite: RequestHandler = (req, res, next) => {
  if (res.locals.caller.kind === 'anonymous' && isCrossSite(req.headers))
    throw new RequestRejectedError(
      'cross_site',
      'cross-site browser requests are not allowed; use the form at / or a client such as curl',
    )
  next()
}

function toPageRow({ rank, id, state: { score, timestamp } }: RankedPlayer): LeaderboardRow {
  return { rank, id, score: String(score), updatedMs: Number(timestamp / 1_000_000n) }
}

export function wallNanos(runtime: Runtime): bigint {
  return msToNanos(runtime.wallNowMs())
}

const INTEGER = /^-?\d{1,19}$/
const PERCENT_ESCAPES = /(?:%[\da-f]{2})+/gi
const DEFAULT_LIMIT = 100
const MAX_LIMIT = 1000

/** The query parser replaces invalid bytes with U+FFFD, which would give different players the same ID. */
function checkUtf8(url: string): void {
  for (const [escapes] of url.matchAll(PERCENT_ESCAPES)) {
    if (!isUtf8(Buffer.from(escapes.replaceAll('%', ''), 'hex')))
      throw invalid('the parameters must be percent-encoded UTF-8')
  }
}

function parseUpdate(query: Query): PlayerUpdate & { readonly playerId: string } {
  const playerId = queryParam(query, 'playerId')
  const score = queryParam(query, 'score')
  if (playerId === undefined) throw invalid('the parameter "playerId" is missing')
  const idError = playerIdError(playerId)
  if (idError !== undefined) throw invalid(`the parameter "playerId" ${idError}`)
  if (score === undefined) throw invalid('the parameter "score" is missing')
  if (!INTEGER.test(score) || !isScore(BigInt(score)))
    throw invalid(`the parameter "score" must be an integer from ${MIN_SCORE} to ${MAX_SCORE}`)
  return { playerId, score: BigInt(score), metadata: parseMetadataChange(queryParam(query, 'metadata')) }
}

function parseLimit(query: Query): number {
  const value = queryParam(query, 'limit')
  if (value === undefined) return DEFAULT_LIMIT
  const limit = Number(value)
  if (/^\d{1,4}$/.test(value) && limit >= 1 && limit <= MAX_LIMIT) return limit
  throw invalid(`the parameter "limit" must be an integer from 1 to ${MAX_LIMIT}`)
}

function parseMetadataChange(json: string | undefined): PlayerUpdate['metadata'] {
  if (json === undefined) return 'keep'
  const value = json.length > 2 * MAX_METADATA_LENGTH ? undefined : parseBigIntJson(json)
  const metadata = value === undefined ? undefined : readMetadata(value)
  if (!metadata)
    throw invalid(`the parameter "metadata" must be JSON of at most ${MAX_METADATA_LENGTH} characters`)
  if (!metadata.ok) throw invalid(`the parameter "metadata" ${metadata.detail}`)
  return { text: metadata.text }
}

function queryParam(query: Query, name: string): string | undefined {
  const value = query[name]
  if (value === undefined || typeof value === 'string') return value
  throw invalid(`the parameter ${JSON.stringify(name)} must appear only once`)
}

function invalid(detail: string): RequestRejectedError {
  return new RequestRejectedError('invalid_request', detail)
}

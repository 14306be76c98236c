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
import { carriesToken } from './shared-token.ts'
import { isFromOtherSite } from '../platform/http/web-pages.ts'
import type { HttpRequest, HttpResponse, Query } from '../platform/http/messages.ts'
import { GOSSIPER_PAGE_HEADERS } from '../platform/http/page-headers.ts'
import { RequestRejectedError } from '../platform/http/problems.ts'
import { HTML, type Route } from '../platform/http/router.ts'
import { metricsRoute } from '../platform/http/metrics-route.ts'
import type { MetricsSource } from '../backend/api/ports.ts'

/** What the page shows before its script has run. */
export interface PlayersPage {
  readonly node: string
  readonly total: number
  /** Absent: the reader has to give the token first. */
  readonly players?: readonly ShownPlayer[]
}

export interface ShownPlayer {
  readonly rank: number
  readonly id: string
  /** In digits: it may be beyond 2^53. */
  readonly score: string
  readonly updatedMs: number
}

export interface PlayerDeps {
  readonly id: string
  readonly board: Board
  readonly runtime: Runtime
  readonly log: Logger
  readonly events: GossiperEvents
  readonly metrics: MetricsSource
  readonly page: (shown: PlayersPage) => string
  /** The files that the page needs. */
  readonly pageFiles: readonly Route[]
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

export function playerRoutes(parts: PlayerDeps): Route[] {
  const { id, board, token } = parts
  const callers = ['operator'] as const
  return [
    // HEAD would change the score like GET.
    {
      method: 'GET',
      path: '/update',
      callers,
      rejectsHead: true,
      handle: (request) => update(request, parts),
    },
    { method: 'GET', path: '/state', callers, handle: () => ({ status: 200, body: board.bytes() }) },
    { method: 'GET', path: '/leaderboard', callers, handle: (request) => showLeaderboard(request, board) },
    { ...metricsRoute(parts.metrics), callers },
    {
      method: 'GET',
      path: '/',
      callers: 'everyone',
      handle({ headers }) {
        const isAuthorized = token === undefined || carriesToken(headers, token)
        const players = isAuthorized && {
          players: leaderboard(board.states(), SHOWN_PLAYERS).map(shownPlayer),
        }
        const body = parts.page({ node: id, total: board.size, ...players })
        return { status: 200, contentType: HTML, body, headers: GOSSIPER_PAGE_HEADERS }
      },
    },
    ...parts.pageFiles,
  ]
}

function shownPlayer({ rank, id, state: { score, timestamp } }: Ranked): ShownPlayer {
  return { rank, id, score: String(score), updatedMs: Number(timestamp / 1_000_000n) }
}

async function update({ query, raw, caller }: HttpRequest, parts: PlayerDeps): Promise<HttpResponse> {
  // Any page could otherwise change a score with an image link.
  if (caller.kind === 'anonymous' && isFromOtherSite(raw))
    throw new RequestRejectedError(
      'cross_site',
      'a browser may send this only for a page of this node: use the form at /, or a program such as curl',
    )
  const { playerId, ...change } = readUpdate(query)
  const outcome = parts.board.update(playerId, change, wallNanos(parts.runtime))
  if (!outcome.ok) throw new RequestRejectedError('too_many_players', outcome.detail)
  // Read before the first wait: this is the state that the update made.
  const body = parts.board.playerText(playerId) ?? '{}'
  await parts.saved().catch(() => {
    throw new RequestRejectedError(
      'not_saved',
      'the update counts on the nodes that run, but was not written to disk',
    )
  })
  return { status: 200, body }
}

function showLeaderboard({ query }: HttpRequest, board: Board): HttpResponse {
  const ranked = leaderboard(board.states(), readLimit(query))
  const rows = ranked.map(
    ({ rank, id, state }) => `{"rank":${rank},"playerId":${JSON.stringify(id)},${stateFields(state)}}`,
  )
  return { status: 200, body: `{"total":${board.size},"players":[${rows.join(',')}]}` }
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

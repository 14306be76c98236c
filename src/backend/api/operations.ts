import { z } from 'zod'
import type { ZodOpenApiOperationObject, ZodOpenApiResponseObject } from 'zod-openapi'
import type { Role } from '../../platform/http/callers.ts'
import { JSON_TYPE, PROBLEM_TYPE } from '../../platform/http/headers.ts'
import { healthResponse, readyResponse } from './schemas/health.ts'
import { explanation } from './schemas/placement.ts'
import {
  bestPlayers,
  bestPlayersQuery,
  gameRegions,
  newPlayerParams,
  playerParams,
  playerRequest,
  playerView,
} from './schemas/player.ts'
import { problemDocument } from './schemas/problem.ts'
import {
  drainAnswer,
  regionList,
  regionParams,
  registerAnswer,
  registerRequest,
  serverList,
} from './schemas/region.ts'
import { sessionListQuery } from './schemas/session-list.ts'
import {
  exitAnswer,
  exitRequest,
  heartbeatAnswer,
  liveQuery,
  moveRequest,
  sessionPage,
  sessionParams,
  sessionWithMoves,
  startAnswer,
  startHeaders,
  startRequest,
} from './schemas/session.ts'

/** The description of one route. A test checks that these match the routers. */
export interface Operation extends ZodOpenApiOperationObject {
  readonly method: 'get' | 'put' | 'post' | 'delete'
  readonly path: string
  /** The roles that the route passes to `allow`. Absent if the route is public. */
  readonly roles?: readonly Role[]
}

function jsonResponse(description: string, schema: z.ZodType): ZodOpenApiResponseObject {
  return { description, content: { [JSON_TYPE]: { schema } } }
}

export function problemResponse(description: string): ZodOpenApiResponseObject {
  return { description, content: { [PROBLEM_TYPE]: { schema: problemDocument } } }
}

function jsonBody(schema: z.ZodType) {
  return { required: true, content: { [JSON_TYPE]: { schema } } }
}

const REJECTED_BODY = {
  400: problemResponse('The request is not valid.'),
  413: problemResponse('The body is too large.'),
  415: problemResponse('The body is not JSON in UTF-8, or it is compressed.'),
}

const UNAVAILABLE = problemResponse('Try again after the number of seconds in Retry-After.')

/** The routes of every server. */
export const COMMON_OPERATIONS: readonly Operation[] = [
  {
    method: 'post',
    path: '/game/start',
    roles: ['player', 'main', 'operator'],
    operationId: 'startSession',
    summary: 'Start a session, or get the one that the player is in',
    tags: ['sessions'],
    requestParams: { header: startHeaders },
    requestBody: jsonBody(startRequest),
    responses: {
      200: jsonResponse('The session that there was already, as it is now.', startAnswer),
      201: jsonResponse('A new session.', startAnswer),
      ...REJECTED_BODY,
      409: problemResponse(
        'The user is in a session (`active_session_exists`, under the policy `reject`), or the session id belongs to another session.',
      ),
      429: problemResponse(
        'The player sends too many requests, or the start was sent directly to a region that is at capacity (`region_full`).',
      ),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'post',
    path: '/game/exit',
    roles: ['player', 'operator'],
    operationId: 'exitSession',
    summary: 'End a session, at any server; every repetition gets the same answer',
    tags: ['sessions'],
    requestBody: jsonBody(exitRequest),
    responses: {
      200: jsonResponse('The session has ended.', exitAnswer),
      ...REJECTED_BODY,
      404: problemResponse('There is no such session.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'post',
    path: '/game/sessions/{session_id}/heartbeat',
    roles: ['player', 'operator'],
    operationId: 'keepSessionAlive',
    summary: 'Tell that the player is still there, at any server',
    tags: ['sessions'],
    requestParams: { path: sessionParams },
    responses: {
      200: jsonResponse('The session goes on.', heartbeatAnswer),
      400: problemResponse('The id is not a UUID.'),
      404: problemResponse('There is no such session.'),
      409: problemResponse('The session has ended.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'post',
    path: '/game/sessions/{session_id}/move',
    roles: ['operator'],
    operationId: 'moveSession',
    summary: 'Move an active session to another region, at any server',
    tags: ['sessions'],
    requestParams: { path: sessionParams },
    requestBody: jsonBody(moveRequest),
    responses: {
      200: jsonResponse('The session is in that region.', sessionWithMoves),
      ...REJECTED_BODY,
      404: problemResponse(
        'There is no such session, or the region is unknown; `known_regions` then lists the known ones.',
      ),
      409: problemResponse('The session has ended.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/sessions/{session_id}',
    roles: ['player', 'operator'],
    operationId: 'getSession',
    summary: 'A session as it is now, at any server',
    tags: ['sessions'],
    requestParams: { path: sessionParams },
    responses: {
      200: jsonResponse('The session.', sessionWithMoves),
      400: problemResponse('The id is not a UUID.'),
      404: problemResponse('There is no such session.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/sessions',
    roles: ['player', 'operator'],
    operationId: 'listSessions',
    summary: 'A user’s sessions, or a region’s active sessions, newest first',
    tags: ['sessions'],
    requestParams: { query: sessionListQuery },
    responses: {
      200: jsonResponse('One page.', sessionPage),
      400: problemResponse('The query is not valid.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/sessions/{session_id}/live',
    roles: ['player', 'operator'],
    operationId: 'followSession',
    summary:
      'A WebSocket that tells of a session and of players, at any server; docs/client.md has its messages',
    tags: ['sessions'],
    requestParams: { path: sessionParams, query: liveQuery },
    responses: {
      101: { description: 'The connection is a WebSocket now.' },
      400: problemResponse('The id is not a UUID.'),
      404: problemResponse('There is no such session.'),
      426: problemResponse('The request is not one for a WebSocket.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'put',
    path: '/game/players/{player_id}',
    roles: ['player', 'operator'],
    operationId: 'putPlayer',
    summary: 'Set the score of a player, at any server',
    tags: ['players'],
    requestParams: { path: newPlayerParams },
    requestBody: jsonBody(playerRequest),
    responses: {
      200: jsonResponse('Stored, and the same at every server.', playerView),
      ...REJECTED_BODY,
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/players/{player_id}',
    roles: ['player', 'operator'],
    operationId: 'getPlayer',
    summary: 'The score of a player, at any server',
    tags: ['players'],
    requestParams: { path: playerParams },
    responses: {
      200: jsonResponse('The player.', playerView),
      400: problemResponse('The id is not valid.'),
      404: problemResponse('The player has no score.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/players',
    roles: ['player', 'operator'],
    operationId: 'listBestPlayers',
    summary: 'The players with the highest scores',
    tags: ['players'],
    requestParams: { query: bestPlayersQuery },
    responses: {
      200: jsonResponse('Best first; of equal scores the earlier one.', bestPlayers),
      400: problemResponse('The query is not valid.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/regions',
    operationId: 'listGameRegions',
    summary: 'The regions that take sessions, and where players reach them',
    tags: ['sessions'],
    responses: { 200: jsonResponse('By name.', gameRegions) },
  },
  {
    method: 'get',
    path: '/api/servers',
    roles: ['region', 'operator'],
    operationId: 'listServers',
    summary: 'All servers in the mesh, main ones too, as the asked server sees them',
    tags: ['regions'],
    responses: { 200: jsonResponse('All of them.', serverList) },
  },
  {
    method: 'get',
    path: '/health',
    operationId: 'health',
    summary: 'Whether the process runs, whatever it depends on',
    tags: ['server'],
    responses: { 200: jsonResponse('It runs.', healthResponse) },
  },
  {
    method: 'get',
    path: '/ready',
    operationId: 'ready',
    summary: 'Whether the server can serve requests now, and what is missing',
    tags: ['server'],
    responses: {
      200: jsonResponse('It can.', readyResponse),
      503: jsonResponse('Something is missing.', readyResponse),
    },
  },
  {
    method: 'get',
    path: '/metrics',
    operationId: 'metrics',
    summary: 'Counters and latencies, for Prometheus',
    tags: ['server'],
    responses: { 200: { description: 'In the Prometheus text format.', content: { 'text/plain': {} } } },
  },
  {
    method: 'get',
    path: '/openapi.json',
    operationId: 'openapi',
    summary: 'This document',
    tags: ['server'],
    responses: { 200: jsonResponse('OpenAPI 3.1.', z.looseObject({ openapi: z.string() })) },
  },
]

const DRAIN = {
  roles: ['operator'],
  tags: ['regions'],
  requestParams: { path: regionParams },
  responses: {
    200: jsonResponse('The region, with the sessions that it still has.', drainAnswer),
    400: problemResponse('The region name is not valid.'),
    404: problemResponse('The region is unknown; `known_regions` lists the known ones.'),
    503: UNAVAILABLE,
  },
} satisfies Partial<Operation>

/** The routes that only main has. */
export const MAIN_OPERATIONS: readonly Operation[] = [
  {
    method: 'post',
    path: '/api/regions/register',
    roles: ['region', 'operator'],
    operationId: 'registerRegion',
    summary: 'Register a regional server, again and again: each registration is a heartbeat',
    tags: ['regions'],
    requestBody: jsonBody(registerRequest),
    responses: {
      200: jsonResponse('The server is registered.', registerAnswer),
      ...REJECTED_BODY,
      429: problemResponse('The registry is full.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/api/regions',
    roles: ['region', 'operator'],
    operationId: 'listRegions',
    summary: 'The regional servers that have registered',
    tags: ['regions'],
    responses: { 200: jsonResponse('All of them.', regionList) },
  },
  {
    method: 'post',
    path: '/api/regions/{region}/drain',
    operationId: 'drainRegion',
    summary: 'Stop new sessions in a region, and move its sessions to other regions',
    ...DRAIN,
  },
  {
    method: 'delete',
    path: '/api/regions/{region}/drain',
    operationId: 'releaseRegion',
    summary: 'Let a drained region accept sessions again',
    ...DRAIN,
  },
  {
    method: 'post',
    path: '/api/placement/explain',
    roles: ['operator'],
    operationId: 'explainPlacement',
    summary: 'Where a start would go now, and why. It starts nothing',
    tags: ['regions'],
    requestBody: jsonBody(startRequest),
    responses: {
      200: jsonResponse('All servers that main knows.', explanation),
      ...REJECTED_BODY,
      503: UNAVAILABLE,
    },
  },
]

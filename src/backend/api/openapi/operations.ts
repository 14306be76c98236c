import { z } from 'zod'
import { MATCH_OPERATIONS } from './match-operations.ts'
import {
  BODY_ERRORS,
  jsonBody,
  jsonResponse,
  type Operation,
  problemResponse,
  retryableResponse,
  UNAVAILABLE,
} from './operation-helpers.ts'
import { PLAYER_OPERATIONS } from './player-operations.ts'
import { healthResponse, readyResponse } from '../../schemas/health.ts'
import { placementExplanation } from '../../schemas/placement.ts'
import { gameRegions } from '../../schemas/player.ts'
import { lobbyCodeParams, lobbyCodeResponse } from '../../schemas/lobby-code.ts'
import { queueList } from '../../schemas/queue.ts'
import { failedCall, failureList, failureParams, failuresQuery } from '../../schemas/rules-failure.ts'
import {
  drainResponse,
  regionList,
  regionParams,
  regionStatusList,
  registerResponse,
  registerRequest,
  removalResponse,
  serverList,
} from '../../schemas/region.ts'
import { sessionListQuery } from '../../schemas/session-list.ts'
import {
  exitResponse,
  exitRequest,
  heartbeatResponse,
  liveHeaders,
  liveQuery,
  relocationRequest,
  sessionPage,
  sessionParams,
  sessionWithRelocations,
  startResponse,
  startHeaders,
  startRequest,
  userParams,
} from '../../schemas/session.ts'

/** The routes that every server has. */
export const COMMON_OPERATIONS: readonly Operation[] = [
  {
    method: 'post',
    path: '/game/start',
    roles: ['player', 'game-server', 'main', 'operator'],
    operationId: 'startSession',
    summary: 'Start or resume a session',
    description:
      'If the user already has an active session, the default ACTIVE_SESSION_POLICY returns that session with 200, even if the request names another region. To retry safely, send an `Idempotency-Key`: if the request has created a session, the key returns that session even after it has ended, until it is deleted. If the request has only resumed a session that has since ended, the key starts a new one.',
    tags: ['sessions'],
    requestParams: { header: startHeaders },
    requestBody: jsonBody(startRequest),
    responses: {
      200: jsonResponse('An existing session, in its current state.', startResponse),
      201: jsonResponse('A new session.', startResponse),
      ...BODY_ERRORS,
      409: problemResponse(
        'The user already has an active session and the policy is `reject` (`active_session_exists`), or the session ID is taken.',
      ),
      429: retryableResponse(
        'The player exceeded the rate limit, or the request was sent directly to a region that is at capacity (`region_full`) or draining (`region_draining`).',
      ),
      '4XX': problemResponse(
        'The `beforeStart` hook rejected the request (`rejected`). The hook sets the HTTP status.',
      ),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'post',
    path: '/game/exit',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'exitSession',
    summary: 'End a session',
    description: 'Safe to retry: a repeated request gets the same response.',
    tags: ['sessions'],
    requestBody: jsonBody(exitRequest),
    responses: {
      200: jsonResponse('The session has ended.', exitResponse),
      ...BODY_ERRORS,
      404: problemResponse('The session does not exist.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'post',
    path: '/game/sessions/{session_id}/heartbeat',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'keepSessionAlive',
    summary: 'Send a heartbeat to keep a session alive',
    description:
      'Sessions expire only if SESSION_TTL_SECONDS is set. An open WebSocket keeps a session alive without heartbeats.',
    tags: ['sessions'],
    requestParams: { path: sessionParams },
    responses: {
      200: jsonResponse('The session is still active.', heartbeatResponse),
      400: problemResponse('The session ID is not a UUID.'),
      404: problemResponse('The session does not exist.'),
      409: problemResponse('The session has ended.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'post',
    path: '/game/sessions/{session_id}/relocate',
    roles: ['operator'],
    operationId: 'relocateSession',
    summary: 'Relocate an active session to another region',
    tags: ['sessions'],
    requestParams: { path: sessionParams },
    requestBody: jsonBody(relocationRequest),
    responses: {
      200: jsonResponse('The session, now in the requested region.', sessionWithRelocations),
      ...BODY_ERRORS,
      404: problemResponse(
        'The session or the region does not exist. For an unknown region, `known_regions` lists the valid names.',
      ),
      409: problemResponse('The session has ended.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/sessions/{session_id}',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'getSession',
    summary: 'Get a session',
    tags: ['sessions'],
    requestParams: { path: sessionParams },
    responses: {
      200: jsonResponse('The session.', sessionWithRelocations),
      400: problemResponse('The session ID is not a UUID.'),
      404: problemResponse('The session does not exist.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/sessions',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'listSessions',
    summary: 'List a user’s sessions or a region’s active sessions',
    // Only the description states which query parameters can be combined. A `oneOf` schema would need an object
    // parameter, which clients such as openapi-fetch would serialize as `filter[user_id]`.
    description:
      'Pass either `user_id`, or `region` with `status=active`. Passing both or neither returns 400.',
    tags: ['sessions'],
    requestParams: { query: sessionListQuery },
    responses: {
      200: jsonResponse('One page of sessions, newest first.', sessionPage),
      400: problemResponse('The query is invalid.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/sessions/{session_id}/live',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'followSession',
    summary: 'Stream session, score and match updates over a WebSocket',
    description:
      'Connect with a WebSocket client, which sets the handshake headers. Unknown query parameters are ignored. docs/reference/protocol.md describes the messages.',
    tags: ['sessions'],
    requestParams: { path: sessionParams, query: liveQuery, header: liveHeaders },
    responses: {
      101: {
        description:
          'The connection was upgraded to a WebSocket. If the session does not exist, it closes with 4404.',
      },
      400: problemResponse('The session ID, the query or the handshake is invalid.'),
      426: problemResponse('The request is not a WebSocket handshake.'),
      503: UNAVAILABLE,
    },
  },
  ...PLAYER_OPERATIONS,
  ...MATCH_OPERATIONS,
  {
    method: 'get',
    path: '/game/regions',
    operationId: 'listGameRegions',
    summary: 'List the regions that accept sessions',
    description: 'Clients use the list to choose a server.',
    tags: ['sessions'],
    responses: { 200: jsonResponse('The regions and their URLs, sorted by name.', gameRegions) },
  },
  {
    method: 'delete',
    path: '/api/users/{user_id}',
    roles: ['operator'],
    operationId: 'eraseUser',
    summary: 'Erase a user',
    description:
      "Ends the user's active session, and deletes all of the user's sessions, scores and metadata. Safe to retry.",
    tags: ['players'],
    requestParams: { path: userParams },
    responses: {
      204: { description: 'The store holds no data about the user.' },
      400: BODY_ERRORS[400],
      503: retryableResponse('The erasure is incomplete. Repeat the request to continue it.'),
    },
  },
  {
    method: 'get',
    path: '/api/regions/status',
    roles: ['region', 'operator'],
    operationId: 'listRegionStatuses',
    summary: 'List the status of every region',
    description: 'Includes regions that have no running server.',
    tags: ['regions'],
    responses: {
      200: jsonResponse('One entry for each region, sorted by name.', regionStatusList),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/api/servers',
    roles: ['region', 'operator'],
    operationId: 'listServers',
    summary: 'List all servers in the mesh',
    tags: ['regions'],
    responses: { 200: jsonResponse('The main and regional servers, as this server sees them.', serverList) },
  },
  {
    method: 'get',
    path: '/api/lobby-codes/{code}',
    roles: ['operator'],
    operationId: 'resolveLobbyCode',
    summary: 'Convert a lobby’s code to its match ID',
    tags: ['matches'],
    requestParams: { path: lobbyCodeParams },
    responses: {
      200: jsonResponse('The match ID, whether or not the lobby exists.', lobbyCodeResponse),
      400: problemResponse('The code is invalid.'),
    },
  },
  {
    method: 'get',
    path: '/api/queues',
    roles: ['operator'],
    operationId: 'listQueues',
    summary: 'List the matchmaking queues and recent matches',
    description: 'A server loses its statistics when it restarts.',
    tags: ['matches'],
    responses: {
      200: jsonResponse(
        'Queue statistics, merged from the servers that responded within one second.',
        queueList,
      ),
    },
  },
  {
    method: 'get',
    path: '/api/rules-failures',
    roles: ['operator'],
    operationId: 'listRulesFailures',
    summary: 'List recent failures of the rules',
    tags: ['matches'],
    requestParams: { query: failuresQuery },
    responses: { 200: jsonResponse('The failures that the servers have in memory.', failureList) },
  },
  {
    method: 'get',
    path: '/api/rules-failures/{match_id}/{bug_id}',
    roles: ['operator'],
    operationId: 'getFailedCall',
    summary: 'Get the input of a failed call of the rules',
    tags: ['matches'],
    requestParams: { path: failureParams },
    responses: {
      200: jsonResponse('The state, event, time and random numbers of the call.', failedCall),
      404: problemResponse('No server has this failure.'),
    },
  },
  {
    method: 'get',
    path: '/health',
    operationId: 'health',
    summary: 'Check that the process is running',
    tags: ['server'],
    responses: {
      200: jsonResponse('The process is running. Its dependencies are not checked.', healthResponse),
    },
  },
  {
    method: 'get',
    path: '/ready',
    operationId: 'ready',
    summary: 'Check that the server is ready for requests',
    description: 'Unlike `/health`, it also checks the store.',
    tags: ['server'],
    responses: {
      200: jsonResponse('The server is ready.', readyResponse),
      503: jsonResponse('The server is not ready, and `checks` says why.', readyResponse),
    },
  },
  {
    method: 'get',
    path: '/metrics',
    operationId: 'metrics',
    summary: 'Get Prometheus metrics',
    tags: ['server'],
    responses: {
      200: {
        description: 'Metrics in the Prometheus text format.',
        content: { 'text/plain': { schema: z.string() } },
      },
    },
  },
  {
    method: 'get',
    path: '/openapi.json',
    operationId: 'openapi',
    summary: 'Get this OpenAPI document',
    tags: ['server'],
    responses: { 200: jsonResponse('An OpenAPI 3.1 document.', z.looseObject({ openapi: z.string() })) },
  },
]

const DRAIN = {
  roles: ['operator'],
  tags: ['regions'],
  requestParams: { path: regionParams },
  responses: {
    200: jsonResponse('The region’s drain state and its number of active sessions.', drainResponse),
    400: problemResponse('The region name is invalid.'),
    404: problemResponse('The region does not exist. `known_regions` lists the valid names.'),
    503: UNAVAILABLE,
  },
} satisfies Partial<Operation>

/** The routes that only the main server has. */
export const MAIN_OPERATIONS: readonly Operation[] = [
  {
    method: 'post',
    path: '/api/regions/register',
    roles: ['region', 'operator'],
    operationId: 'registerRegion',
    summary: 'Register a regional server',
    description: [
      'Regional servers call this automatically. You can also register a third-party server that implements `POST /game/start`. The main server passes on its response, including extra fields, if that is a valid session for the user or a valid rejection.',
      'Repeat the request every `interval_seconds`, on each main server. A server gets no new sessions after it misses three heartbeats, and is removed after it misses ten, or when the token of its last heartbeat stops working. A server that registers without a token is tried last, unless a start request names its region.',
      'A request without a token cannot change a running Gamemesh server. It succeeds if it has that server’s region and URL, and gets 403 if it has the same region and instance but another URL.',
      'Drains and failovers never relocate sessions to a third-party server in bulk. If a region has only third-party servers, the sessions that Gamemesh stores for it fail over to other regions.',
    ].join('\n\n'),
    tags: ['regions'],
    requestBody: jsonBody(registerRequest),
    responses: {
      200: jsonResponse('The server is registered.', registerResponse),
      ...BODY_ERRORS,
      400: problemResponse(
        'The request is invalid, or the region name is reserved for the main server (`region_name_reserved`).',
      ),
      429: retryableResponse('The server registry is full.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/api/regions',
    roles: ['region', 'operator'],
    operationId: 'listRegions',
    summary: 'List the registered regional servers',
    tags: ['regions'],
    responses: { 200: jsonResponse('One entry for each server.', regionList) },
  },
  {
    method: 'post',
    path: '/api/regions/{region}/drain',
    operationId: 'drainRegion',
    summary: 'Drain a region',
    description:
      'The region stops accepting sessions, and its active sessions relocate to other regions. Repeat the request to see how many sessions remain.',
    ...DRAIN,
  },
  {
    method: 'delete',
    path: '/api/regions/{region}/drain',
    operationId: 'releaseRegion',
    summary: 'Let a drained region accept sessions again',
    description:
      'Connected players whom the drain relocated return gradually, once they are not in a queue, lobby or match.',
    ...DRAIN,
  },
  {
    method: 'delete',
    path: '/api/regions/{region}',
    operationId: 'removeRegion',
    summary: 'Remove a retired region',
    description:
      'Stop the region’s servers first. The console, the metrics and `gamemesh doctor` stop reporting the region as unavailable. The region is listed again if one of its servers starts.',
    ...DRAIN,
    responses: {
      ...DRAIN.responses,
      200: jsonResponse('The region was removed.', removalResponse),
      409: problemResponse('The region still has a live server (`region_in_use`).'),
    },
  },
  {
    method: 'post',
    path: '/api/placement/explain',
    roles: ['operator'],
    operationId: 'explainPlacement',
    summary: 'Explain where a session would be placed',
    description: 'This is a dry run: no session is started.',
    tags: ['regions'],
    requestBody: jsonBody(startRequest),
    responses: {
      200: jsonResponse(
        'The servers that could host the session, in order of preference, and the servers that would be skipped.',
        placementExplanation,
      ),
      ...BODY_ERRORS,
      503: UNAVAILABLE,
    },
  },
]

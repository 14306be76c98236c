import type { ZodOpenApiPathsObject } from 'zod-openapi'
import {
  BODY_ERRORS,
  jsonBody,
  jsonResponse,
  type Operation,
  problemResponse,
  retryableResponse,
  UNAVAILABLE,
} from './operation-helpers.ts'
import { lobbyListQuery, lobbyListResponse } from '../../schemas/lobby-list.ts'
import {
  backfillRequest,
  cancelQuery,
  chatRequest,
  ticketQuery,
  endRequest,
  leaveRequest,
  lobbyRequest,
  logQuery,
  matchParams,
  matchQuery,
  moveRequest,
  readyRequest,
  startMatchRequest,
  stateRequest,
  ticketRequest,
  unreachableRequest,
} from '../../schemas/match-requests.ts'
import {
  allocationRequest,
  logPageResponse,
  matchEndedEvent,
  matchListResponse,
  matchResponse,
  matchTurnEvent,
  noTicketResponse,
  stateProblem,
  ticketProblem,
  ticketResponse,
} from '../../schemas/match.ts'
import { playerParams } from '../../schemas/player.ts'
import { spectatedMatchResponse } from '../../schemas/spectator.ts'

const TICKET_ROUTE = {
  path: '/game/players/{player_id}/ticket',
  roles: ['player', 'game-server', 'operator'],
  tags: ['matches'],
  requestParams: { path: playerParams },
} satisfies Partial<Operation>

const INVALID_TICKET = problemResponse(
  'The request is invalid, or `number` is higher than the player’s next ticket number.',
  ticketProblem,
)
const NO_TICKET = problemResponse(
  'The player has never had a ticket, or it has expired, so the next `number` is 1.',
)

const MATCH_ROUTE = { tags: ['matches'], requestParams: { path: matchParams } }

const MATCH_RESPONSES = {
  200: jsonResponse('The current match.', matchResponse),
  404: problemResponse('The match does not exist, or the player is not a member.'),
  503: UNAVAILABLE,
}

const SUPERSEDED = problemResponse('The game server must stop (`superseded`).')
const SERVER_ROUTE = { ...MATCH_ROUTE, method: 'post', roles: [], acceptsServerToken: true } as const

const RULES_ERRORS = {
  422: problemResponse('The rules returned an error, which is in `detail` (`illegal_move`).'),
  500: problemResponse(
    'The rules threw an error, timed out or returned an invalid value, and nothing changed (`rules_failed`).',
  ),
}

const WRITERS =
  'In shared-state mode, any remaining member can call this. With rules, players cannot. In game-server mode, the current game server calls it with its `server_token`, retries on 503, and must stop on `superseded`.'

export const MATCH_OPERATIONS: readonly Operation[] = [
  {
    ...TICKET_ROUTE,
    method: 'put',
    operationId: 'createTicket',
    summary: 'Enter a matchmaking queue, a lobby or a rematch',
    description:
      'The ticket stays in the queue while the player has an open WebSocket, and for 10 s after each `PUT` or `GET`. If the queue sets `tickets_by` to `operator`, only game servers and operators can create tickets. A seat in an asynchronous match does not hold the ticket, so the next `number` can be used at once. Such a ticket is matched within about 3 s, with a lobby if nobody else is waiting. An attempt to join a lobby counts as nine more requests against the rate limit, and so does a ticket in an asynchronous queue.',
    requestBody: jsonBody(ticketRequest),
    responses: {
      201: jsonResponse(
        'The ticket. A retry returns its current state. If the player already has a seat in the asynchronous match that the request leads to, this is the earlier ticket that took the seat, and `number` is not used up.',
        ticketResponse,
      ),
      ...BODY_ERRORS,
      400: INVALID_TICKET,
      404: problemResponse(
        'No lobby has this code in this queue and pool (`lobby_not_found`), or the player was never in the match in `rematch_of` (`match_not_found`).',
      ),
      409: problemResponse(
        'The player is already waiting or in a live match (`ticket_open`), has 50 open asynchronous matches or 3 public ones without a move (`too_many_matches`), `number` belongs to another ticket (`ticket_number_used`), or the lobby has no seat for the player (`lobby_full`, `lobby_closed`). A rematch needs a match that was played to its end (`match_not_started`, `match_not_ended`) by enough players (`not_enough_players`).',
        ticketProblem,
      ),
      429: retryableResponse(
        'The player exceeded the rate limit, or left a match early or was matched too often (`cooldown`).',
      ),
      503: UNAVAILABLE,
    },
  },
  {
    ...TICKET_ROUTE,
    method: 'get',
    operationId: 'getTicket',
    summary: 'Get a player’s ticket and its match',
    description:
      'Keeps a waiting ticket in the queue for 10 s, unless the token is read-only or `keep_alive` is `false`.',
    requestParams: { path: playerParams, query: ticketQuery },
    responses: {
      200: jsonResponse('The player’s most recent ticket.', ticketResponse.or(noTicketResponse)),
      400: problemResponse('The player ID is invalid.'),
      404: NO_TICKET,
      503: UNAVAILABLE,
    },
  },
  {
    ...TICKET_ROUTE,
    method: 'delete',
    operationId: 'cancelTicket',
    summary: 'Cancel a ticket',
    description: 'A player whose ticket is already matched must leave the match instead.',
    requestParams: { path: playerParams, query: cancelQuery },
    responses: {
      200: jsonResponse('The ticket, which is canceled or had already closed.', ticketResponse),
      400: INVALID_TICKET,
      404: NO_TICKET,
      409: problemResponse(
        'The player is in a match or a lobby (`already_matched`), `number` belongs to an earlier ticket (`ticket_number_used`), or the previous ticket is still open (`ticket_open`).',
        ticketProblem,
      ),
      503: UNAVAILABLE,
    },
  },
  {
    ...TICKET_ROUTE,
    method: 'get',
    path: '/game/players/{player_id}/matches',
    operationId: 'listPlayerMatches',
    summary: 'List a player’s open matches, and the 20 that ended last',
    description:
      'The list has live and asynchronous matches, and counts as 21 requests against the rate limit.',
    responses: {
      200: jsonResponse('The matches.', matchListResponse),
      400: problemResponse('The player ID is invalid.'),
      503: UNAVAILABLE,
    },
  },
  {
    ...SERVER_ROUTE,
    path: '/game/matches/{match_id}/ready',
    operationId: 'markServerReady',
    summary: 'Report that the game server has started',
    description: 'Call this if the allocator responded with 202. Safe to retry with the same `server`.',
    requestBody: jsonBody(readyRequest),
    responses: { ...MATCH_RESPONSES, ...BODY_ERRORS, 409: SUPERSEDED },
  },
  {
    ...SERVER_ROUTE,
    path: '/game/matches/{match_id}/heartbeat',
    operationId: 'sendMatchHeartbeat',
    summary: 'Report that the game server is alive',
    description: 'Send a heartbeat or a save about three times per `server_timeout_seconds`.',
    responses: {
      ...MATCH_RESPONSES,
      400: problemResponse('The request has a query string.'),
      409: SUPERSEDED,
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'get',
    path: '/game/matches/{match_id}',
    roles: ['player', 'game-server', 'operator'],
    acceptsServerToken: true,
    operationId: 'getMatch',
    summary: 'Get a match',
    requestParams: { path: matchParams, query: matchQuery },
    responses: {
      ...MATCH_RESPONSES,
      400: problemResponse('The match ID or the query is invalid.'),
      409: SUPERSEDED,
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'get',
    path: '/game/matches/{match_id}/log',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'getMatchLog',
    summary: 'Get a page of a match’s log',
    description:
      'A player gets the public entries, even from before they joined, and their own private ones, up to their departure if they have left. A game server or an operator that omits `user_id` gets every entry.',
    requestParams: { path: matchParams, query: logQuery },
    responses: {
      ...MATCH_RESPONSES,
      200: jsonResponse('The entries that follow `after`.', logPageResponse),
      400: problemResponse('The match ID or the query is invalid, or `after` is a future state version.'),
    },
  },
  {
    method: 'get',
    path: '/game/lobbies',
    roles: ['player', 'game-server', 'operator'],
    tags: ['matches'],
    operationId: 'listLobbies',
    summary: 'List the open lobbies of a queue',
    description:
      'The list has the lobbies of every region that were created with `listed`, while their code admits a stranger and a member is connected. Poll it every few seconds.',
    requestParams: { query: lobbyListQuery },
    responses: {
      200: jsonResponse('One page, usually as of the last second.', lobbyListResponse),
      400: problemResponse('The queue is unknown, or the pool or the cursor is invalid.'),
      503: UNAVAILABLE,
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'get',
    path: '/game/matches/{match_id}/public',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'spectateMatch',
    summary: 'Get a match as a spectator',
    description: 'Poll this about once per second, and ignore a response with an older `version`.',
    responses: {
      200: jsonResponse('The match, usually as of the last second.', spectatedMatchResponse),
      400: problemResponse('The match ID is invalid, or the request has a query string.'),
      404: problemResponse('The match does not exist, or its rules do not export `spectate`.'),
      500: problemResponse('`spectate` failed for the current state (`rules_failed`).'),
      503: UNAVAILABLE,
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'put',
    path: '/game/matches/{match_id}/state',
    roles: ['player', 'operator'],
    acceptsServerToken: true,
    operationId: 'updateMatchState',
    summary: 'Replace a match’s state',
    description: `The update succeeds only if \`state_version\` is current. ${WRITERS}`,
    requestBody: jsonBody(stateRequest),
    responses: {
      ...MATCH_RESPONSES,
      ...BODY_ERRORS,
      409: problemResponse(
        'The state has changed (`version_conflict`), the outcome of this `update_id` is no longer stored (`version_too_old`), the match is not running (`match_not_started`, `match_ended`), or the game server must stop (`superseded`).',
        stateProblem,
      ),
      429: retryableResponse(
        'The caller exceeded its rate limit, or the match exceeded five updates per second (one per second in game-server mode).',
      ),
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'post',
    path: '/game/matches/{match_id}/end',
    roles: ['player', 'operator'],
    acceptsServerToken: true,
    operationId: 'endMatch',
    summary: 'End a match',
    description: `The first request sets the result, and every request returns that result. A game server gets 200 only if the match has its result. ${WRITERS}`,
    requestBody: { ...jsonBody(endRequest), required: false },
    responses: {
      ...MATCH_RESPONSES,
      ...BODY_ERRORS,
      409: problemResponse(
        'The match has not started (`match_not_started`), or the game server must stop (`superseded`).',
      ),
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'post',
    path: '/game/matches/{match_id}/moves',
    roles: ['player', 'operator'],
    operationId: 'sendMove',
    summary: 'Make a move in a match with rules',
    description:
      'The rules apply the move to the current state. The response has the player’s view of the new state.',
    requestBody: jsonBody(moveRequest),
    responses: {
      ...MATCH_RESPONSES,
      ...BODY_ERRORS,
      409: problemResponse(
        'The match is not running (`match_not_started`, `match_ended`), or the outcome of this `update_id` is no longer stored (`version_too_old`).',
        stateProblem,
      ),
      ...RULES_ERRORS,
      429: retryableResponse(
        'The player exceeded the rate limit or five moves per second, has too many pending requests, or the rules are throttled.',
      ),
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'put',
    path: '/game/matches/{match_id}/lobby',
    roles: ['player', 'operator'],
    operationId: 'updateLobby',
    summary: 'Change a member’s readiness or profile, or a lobby’s settings',
    description:
      'An omitted field stays as it is, and a rejected request changes nothing. Safe to retry. A request with a `user_id` has only that member’s permissions. To change the settings as an operator, send `settings` without `user_id` or any other field.',
    requestBody: jsonBody(lobbyRequest),
    responses: {
      ...MATCH_RESPONSES,
      ...BODY_ERRORS,
      409: problemResponse(
        'The match is not a lobby (`lobby_closed`), `ready` is for other settings (`settings_changed`), or the member has made a change since `version` (`version_conflict`).',
      ),
      429: retryableResponse(
        'The player exceeded the rate limit, or one change per second after a burst of ten.',
      ),
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'post',
    path: '/game/matches/{match_id}/chat',
    roles: ['player', 'operator'],
    operationId: 'sendChat',
    summary: 'Send a chat message',
    description:
      'Each connected member, including the sender, gets a `chat` message on their socket. The text is not stored. Do not retry if the outcome is unknown, because the members could get the message twice.',
    requestBody: jsonBody(chatRequest),
    responses: {
      204: { description: 'The message is on its way.' },
      ...BODY_ERRORS,
      403: problemResponse('The queue does not set `chat`, or the player has left or was removed.'),
      404: MATCH_RESPONSES[404],
      409: problemResponse('The match ended more than five minutes ago (`match_ended`).'),
      429: retryableResponse(
        'The player exceeded two messages per second after a burst of ten, or the members together sent too many.',
      ),
      503: UNAVAILABLE,
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'post',
    path: '/game/matches/{match_id}/start',
    roles: ['player', 'operator'],
    operationId: 'startLobby',
    summary: 'Start a lobby’s match',
    description:
      'Only the host or an operator can call this. Safe to retry. If no game server can be allocated, the match becomes a lobby again and has a `start_error`.',
    requestBody: { ...jsonBody(startMatchRequest), required: false },
    responses: {
      ...MATCH_RESPONSES,
      ...BODY_ERRORS,
      409: problemResponse(
        'The lobby has fewer than `min_players` or is a rematch that must still wait for the others (`not_enough_players`), or it has ended (`lobby_closed`).',
      ),
      ...RULES_ERRORS,
      429: retryableResponse('The host exceeded the rate limit, or started too many matches (`cooldown`).'),
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'put',
    path: '/game/matches/{match_id}/backfill',
    roles: ['player', 'operator'],
    acceptsServerToken: true,
    operationId: 'setBackfill',
    summary: 'Open or close a running match’s free seats',
    description: `The matcher fills a public match from the queue, and a private match’s code works again. A member can open a public match only if its queue has backfill. ${WRITERS}`,
    requestBody: jsonBody(backfillRequest),
    responses: {
      ...MATCH_RESPONSES,
      ...BODY_ERRORS,
      409: problemResponse(
        'The match is not running (`match_not_started`, `match_ended`), or the game server must stop (`superseded`).',
      ),
    },
  },
  {
    ...MATCH_ROUTE,
    method: 'post',
    path: '/game/matches/{match_id}/leave',
    roles: ['player', 'game-server', 'operator'],
    acceptsServerToken: true,
    operationId: 'leaveMatch',
    summary: 'Leave a match, or remove a member',
    description:
      'The match ends when its last member leaves, but a game server has 30 more seconds to send the result. A game server or an operator can remove any member, and so can the host of a lobby that has not started. A removed member cannot rejoin. Safe to retry.',
    requestBody: { ...jsonBody(leaveRequest), required: false },
    responses: { ...MATCH_RESPONSES, ...BODY_ERRORS, 409: SUPERSEDED },
  },
  {
    ...MATCH_ROUTE,
    method: 'post',
    path: '/game/matches/{match_id}/unreachable',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'reportUnreachable',
    summary: 'Report that a match’s game server is unreachable',
    description:
      'A member repeats the report every few seconds. The match fails over once the game server has been silent for `server_timeout_seconds`. If an operator or the `game-server` role omits `user_id`, the match fails over immediately.',
    requestBody: jsonBody(unreachableRequest),
    responses: { ...MATCH_RESPONSES, ...BODY_ERRORS },
  },
]

const SIGNED = 'The request is signed with MATCH_WEBHOOK_SECRET according to Standard Webhooks.'

/** The requests that Gamemesh sends to the URLs in the MATCH_QUEUES file. */
export const MATCH_WEBHOOKS: ZodOpenApiPathsObject = {
  allocate: {
    post: {
      tags: ['matches'],
      summary: 'Request a game server from the queue’s `allocator`',
      description: `${SIGNED} It is never repeated.`,
      requestBody: jsonBody(allocationRequest),
      responses: {
        200: jsonResponse('The game server is ready.', readyRequest),
        202: { description: 'The game server is starting, and will call `ready`.' },
        400: { description: 'These tickets cannot be served. 422 means the same.' },
        429: { description: 'The region has no capacity. 503 means the same. `Retry-After` is honored.' },
      },
    },
  },
  'match.turn': {
    post: {
      tags: ['matches'],
      summary: 'Notify the queue’s `webhook` of a turn in an asynchronous match',
      description: `${SIGNED} It is sent 10 to 30 s after the rules return \`turn\`, if that turn is still open. \`timestamp\` is when the turn began. The event is delivered at least once, and every delivery for a turn has the same \`webhook-id\`.`,
      requestBody: jsonBody(matchTurnEvent),
      responses: {
        '2XX': {
          description:
            'The event was received. Any other response is retried for 24 hours, or until the turn is over.',
        },
      },
    },
  },
  'match.ended': {
    post: {
      tags: ['matches'],
      summary: 'Send a match’s result to the queue’s `webhook`',
      description: `${SIGNED} It is delivered at least once, and its retries have the same \`webhook-id\`. After a restore, a match can end again under another ID, so apply one result per \`match_id\` and \`started_at\`.`,
      requestBody: jsonBody(matchEndedEvent),
      responses: {
        '2XX': { description: 'The result was received. Any other response is retried for 24 hours.' },
      },
    },
  },
}

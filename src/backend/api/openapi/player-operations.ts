import {
  BODY_ERRORS,
  jsonBody,
  jsonResponse,
  type Operation,
  problemResponse,
  retryableResponse,
  UNAVAILABLE,
} from './operation-helpers.ts'
import { guestView } from '../../schemas/guest.ts'
import {
  bestPlayers,
  bestPlayersQuery,
  playerParams,
  playerRequest,
  playerView,
  scoreListQuery,
  scorePage,
} from '../../schemas/player.ts'

export const PLAYER_OPERATIONS: readonly Operation[] = [
  {
    method: 'post',
    path: '/game/guests',
    operationId: 'loginAsGuest',
    summary: 'Create a guest, or renew a guest’s token',
    description:
      'Send no token to create a guest, or a guest’s token to renew it. Requires `GUESTS=true`. Safe to retry, because nothing is stored.',
    tags: ['players'],
    security: [{ token: [] }, {}],
    responses: {
      200: jsonResponse('The same guest, with a renewed token.', guestView),
      201: jsonResponse('A new guest, whose ID starts with `guest-`.', guestView),
      400: problemResponse('The request has a query.'),
      401: problemResponse('The token is invalid or has expired.'),
      403: problemResponse('The token is not a guest’s.'),
      404: problemResponse('Guest login is off.'),
      429: retryableResponse('The address created too many guests, or the guest exceeded the rate limit.'),
    },
  },
  {
    method: 'put',
    path: '/game/players/{player_id}',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'putPlayer',
    summary: 'Set a player’s score and metadata',
    description:
      'A player gets 403 if the request sets `protected_metadata`, or if `SCORE_WRITERS` is `servers`.',
    tags: ['players'],
    requestParams: { path: playerParams },
    requestBody: jsonBody(playerRequest),
    responses: {
      200: jsonResponse(
        'The updated player. It includes `protected_metadata` only if the request set it.',
        playerView,
      ),
      ...BODY_ERRORS,
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/players/{player_id}',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'getPlayer',
    summary: 'Get a player’s score and metadata',
    tags: ['players'],
    requestParams: { path: playerParams },
    responses: {
      200: jsonResponse('The player.', playerView),
      400: problemResponse('The player ID is invalid.'),
      404: problemResponse('The player has no score, and no `protected_metadata` that the caller can read.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'delete',
    path: '/game/players/{player_id}',
    roles: ['game-server', 'operator'],
    operationId: 'deletePlayer',
    summary: 'Delete a player’s score and public metadata',
    description:
      'The player keeps its sessions and `protected_metadata`, and can save a new score. Safe to retry.',
    tags: ['players'],
    requestParams: { path: playerParams },
    responses: {
      204: { description: 'The score was deleted or did not exist.' },
      400: problemResponse('The player ID is invalid.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/game/players',
    roles: ['player', 'game-server', 'operator'],
    operationId: 'listBestPlayers',
    summary: 'List the players with the highest scores',
    tags: ['players'],
    requestParams: { query: bestPlayersQuery },
    responses: {
      200: jsonResponse(
        'The players, highest score first. In a tie, the player who set the score earlier comes first. ' +
          'The list can be a second old.',
        bestPlayers,
      ),
      400: problemResponse('The query is invalid.'),
      503: UNAVAILABLE,
    },
  },
  {
    method: 'get',
    path: '/api/scores',
    roles: ['operator'],
    operationId: 'listScores',
    summary: 'List every player’s score',
    description:
      'Use it to archive or reset a season. You can delete scores between pages. A player can appear twice, and one who saves their first score after the first page may be missing.',
    tags: ['players'],
    requestParams: { query: scoreListQuery },
    responses: {
      200: jsonResponse('One page of up to 2,000 scores, in no particular order.', scorePage),
      400: problemResponse('The query is invalid.'),
      503: UNAVAILABLE,
    },
  },
]

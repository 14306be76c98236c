import type { Request, RequestHandler, Response, Router } from 'express'
import type { z } from 'zod'
import type { Runtime } from '../../../base/runtime-port.ts'
import { actsForAnyUser, type Caller, checkUser } from '../../../platform/http/callers.ts'
import { createRouter, methodNotAllowed, sendJson } from '../../../platform/http/express.ts'
import { authorize } from '../../../platform/http/middleware/auth.ts'
import { logQuietly } from '../../../platform/http/middleware/request-log.ts'
import { RequestRejectedError } from '../../../platform/http/problems.ts'
import { type Actor, isRevoked, isSuperseded } from '../../matches/match-access.ts'
import { MAX_STATE_BYTES } from '../../matches/match-config.ts'
import type { MatchService } from '../../matches/match-service.ts'
import type { Match } from '../../matches/match.ts'
import type { LobbyService } from '../../matchmaking/lobby-service.ts'
import type { TicketService } from '../../matchmaking/ticket-service.ts'
import {
  backfillRequest,
  endRequest,
  leaveRequest,
  lobbyRequest,
  logQuery,
  matchParams,
  matchQuery,
  readyRequest,
  startMatchRequest,
  stateRequest,
  unreachableRequest,
} from '../../schemas/match-requests.ts'
import {
  type MatchViewer,
  fullMatchView,
  inspectedMatchView,
  listedMatchView,
  matchSummary,
  memberMatchView,
  publicMatchView,
  serverMatchView,
} from '../../schemas/match-views.ts'
import { logPageView } from '../../schemas/log-views.ts'
import { playerParams } from '../../schemas/player.ts'
import { memberId, parseBody } from '../validation/match-request.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { MOVE_ROLES, type Moves } from '../handlers/moves.ts'
import { allowServerToken, getServerToken } from '../middleware/server-token.ts'
import { noQuery, validate } from '../validation/validate.ts'

/** In rate limit units. A list takes up to 71 queries, however small its matches are. */
export const LIST_COST = 20

export interface MatchesRouterDeps {
  readonly matches: Pick<MatchService, keyof MatchService>
  readonly moves: Moves
  readonly tickets: Pick<TicketService, 'listMatches'>
  readonly lobbies: Pick<LobbyService, 'start'>
  readonly viewer: MatchViewer
  readonly tokenKey: string
  readonly runtime: Runtime
}

/** Routes for matches. Any server can handle any match. */
export function matchesRouter(
  { matches, moves, tickets, lobbies, viewer, tokenKey, runtime }: MatchesRouterDeps,
  middleware: Middleware,
): Router {
  const { allowStrictly, matchBytes } = middleware
  const shedLoad = [middleware.shedLoad, highPriority]
  const withServerToken = allowServerToken(tokenKey, runtime)
  const allowReader = withServerToken(allowStrictly('player', 'game-server', 'operator'))
  const allowWriter = withServerToken(allowStrictly('player', 'operator'))
  const allowServer = withServerToken(allowStrictly())
  const allowMember = allowStrictly('player', 'operator')
  const matchView = (match: Match, actor: Actor) => toView(match, actor, viewer)
  const router = createRouter()

  router
    .route('/game/players/:player_id/matches')
    .get(
      allowStrictly('player', 'game-server', 'operator'),
      noQuery,
      middleware.shedLoad,
      async (req, res) => {
        const { caller, context } = res.locals
        const userId = (res.locals.userId = validate(playerParams, req.params).player_id)
        checkUser(caller, userId)
        middleware.newcomers.checkRead(res.locals)
        middleware.charge(caller, LIST_COST)
        // After a failover, every player fetches their list at once, just when the live matches are resuming.
        res.locals.priority = 'low'
        const listed = await tickets.listMatches(userId, context, actsForAnyUser(caller))
        sendJson(res, { matches: listed.map((match) => listedMatchView(match, userId, viewer)) })
      },
    )
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id')
    .get(allowReader, ...shedLoad, async (req, res) => {
      const { caller, context } = res.locals
      const { view: viewerId, user_id: userId } = validate(matchQuery, req.query)
      // `view` also returns the whole state, so it needs a token even when authentication is off.
      if (viewerId !== undefined) authorize(caller, ['operator'], req.method)
      if (userId !== undefined) checkUser(caller, userId)

      let actor = toActor(req, caller)
      if (actor.kind === 'anonymous' && userId !== undefined) actor = { kind: 'player', userId }
      const match = await matches.get(matchId(req, res), actor, context)
      sendJson(
        res,
        viewerId === undefined ? matchView(match, actor) : inspectedMatchView(match, viewerId, viewer),
      )
    })
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/log')
    .get(allowStrictly('player', 'game-server', 'operator'), middleware.shedLoad, async (req, res) => {
      const { caller, context } = res.locals
      const { after, user_id: userId } = validate(logQuery, req.query)
      const actor: Actor = actsForAnyUser(caller)
        ? toActor(req, caller)
        : { kind: 'player', userId: (res.locals.userId = memberId(caller, userId)) }

      // A page is admitted as a whole. If its chunks were rejected after its row had used up the budget, each retry
      // would use it up again.
      res.locals.budget = res.locals.budget?.admit('read')
      const page = await matches.readLog(matchId(req, res), actor, { after, userId }, context)
      sendJson(res, logPageView(page, actor.kind !== 'player' && userId === undefined))
    })
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/state')
    .put(logQuietly, allowWriter, noQuery, matchBytes, ...shedLoad, async (req, res) => {
      const body = parseBody(stateRequest, req.body)
      checkSize('state', body.state)
      const actor = toActor(req, res.locals.caller)
      const update = { stateVersion: body.state_version, stateJson: body.state, updateId: body.update_id }
      sendJson(
        res,
        matchView(await matches.update(matchId(req, res), actor, update, res.locals.context), actor),
      )
    })
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/end')
    .post(allowWriter, noQuery, matchBytes, ...shedLoad, async (req, res) => {
      const { result = 'null' } = parseBody(endRequest, req.body)
      checkSize('result', result)
      const actor = toActor(req, res.locals.caller)
      sendJson(res, matchView(await matches.end(matchId(req, res), actor, result, res.locals.context), actor))
    })
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/moves')
    .post(logQuietly, allowStrictly(...MOVE_ROLES), noQuery, middleware.jsonBytes, moves.handleRequest)
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/lobby')
    .put(allowMember, noQuery, matchBytes, middleware.shedLoad, async (req, res) => {
      const { caller, context } = res.locals
      const body = parseBody(lobbyRequest, req.body)
      if (caller.kind === 'operator' && body.settings !== undefined && !isForMember(body)) {
        const match = await matches.setSettingsAsOperator(matchId(req, res), body.settings, context)
        sendJson(res, fullMatchView(match, viewer))
        return
      }

      const userId = (res.locals.userId = memberId(caller, body.user_id))
      const update = {
        userId,
        isReady: body.ready,
        profileJson: body.profile,
        settingsJson: body.settings,
        settingsVersion: body.settings_version,
        version: body.version,
      }
      const match = await matches.updateLobby(matchId(req, res), update, context)
      sendJson(res, memberMatchView(match, userId, viewer))
    })
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/start')
    .post(allowMember, noQuery, matchBytes, middleware.shedLoad, async (req, res) => {
      const { caller, context } = res.locals
      const { user_id: userId } = parseBody(startMatchRequest, req.body)
      const actor: Actor =
        caller.kind === 'operator' && userId === undefined
          ? { kind: 'operator' }
          : { kind: 'player', userId: (res.locals.userId = memberId(caller, userId)) }
      sendJson(res, matchView(await lobbies.start(matchId(req, res), actor, context), actor))
    })
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/backfill')
    .put(allowWriter, noQuery, matchBytes, ...shedLoad, async (req, res) => {
      const { open } = parseBody(backfillRequest, req.body)
      const actor = toActor(req, res.locals.caller)
      sendJson(
        res,
        matchView(await matches.setBackfill(matchId(req, res), actor, open, res.locals.context), actor),
      )
    })
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/ready')
    .post(allowServer, noQuery, matchBytes, ...shedLoad, async (req, res) => {
      const { server } = parseBody(readyRequest, req.body)
      sendJson(
        res,
        serverMatchView(
          await matches.ready(matchId(req, res), toAllocatedServer(req), server, res.locals.context),
          viewer,
        ),
      )
    })
    .all(methodNotAllowed)

  // An overloaded server does not shed heartbeats, because players' reports could then replace healthy game servers.
  router
    .route('/game/matches/:match_id/heartbeat')
    .post(logQuietly, allowServer, noQuery, highPriority, async (req, res) => {
      sendJson(
        res,
        serverMatchView(
          await matches.heartbeat(matchId(req, res), toAllocatedServer(req), res.locals.context),
          viewer,
        ),
      )
    })
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/leave')
    .post(allowReader, noQuery, matchBytes, ...shedLoad, async (req, res) => {
      const { caller, context } = res.locals
      const body = parseBody(leaveRequest, req.body)
      const { userId, sender } = parseLeave(req, caller, body)
      res.locals.userId = userId
      const remover = sender.kind === 'player' && sender.userId === userId ? undefined : sender
      const match = await matches.leave(
        matchId(req, res),
        { userId, remover, ticketVersion: body.ticket_version },
        context,
      )
      sendJson(
        res,
        sender.kind === 'player' && actsForAnyUser(caller)
          ? fullMatchView(match, viewer)
          : matchView(match, sender),
      )
    })
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/unreachable')
    .post(
      allowStrictly('player', 'game-server', 'operator'),
      noQuery,
      matchBytes,
      middleware.shedLoad,
      async (req, res) => {
        const { caller, context } = res.locals
        const { epoch, user_id: userId } = parseBody(unreachableRequest, req.body)
        const reporter =
          (caller.kind === 'operator' || caller.kind === 'game-server') && userId === undefined
            ? ({ kind: caller.kind } as const)
            : ({ kind: 'player', userId: (res.locals.userId = memberId(caller, userId)) } as const)
        const match = await matches.reportUnreachable(matchId(req, res), reporter, epoch, context)
        sendJson(res, actsForAnyUser(caller) ? fullMatchView(match, viewer) : matchView(match, reporter))
      },
    )
    .all(methodNotAllowed)

  return router
}

function matchId(req: Request, res: Response): string {
  return (res.locals.matchId = validate(matchParams, req.params).match_id)
}

function toAllocatedServer(req: Request) {
  return { kind: 'allocated-server', token: getServerToken(req) ?? '' } as const
}

function checkSize(field: string, json: string): void {
  const bytes = Buffer.byteLength(json)
  if (bytes > MAX_STATE_BYTES)
    throw new RequestRejectedError(
      'payload_too_large',
      `The ${field} is ${bytes} bytes of JSON, but the limit is ${MAX_STATE_BYTES} bytes.`,
    )
}

function toActor(req: Request, caller: Caller): Actor {
  const token = getServerToken(req)
  if (token !== undefined) return { kind: 'allocated-server', token }
  if (caller.kind === 'player') return { kind: 'player', userId: caller.userId }
  return { kind: caller.kind === 'operator' || caller.kind === 'game-server' ? caller.kind : 'anonymous' }
}

/** Returns true if the update names a member, or has a field that applies only to a member. */
function isForMember({ user_id: userId, ready, profile, version }: z.output<typeof lobbyRequest>): boolean {
  return [userId, ready, profile, version].some((value) => value !== undefined)
}

/** Returns the member who leaves, and who requests it: that member, the lobby's host, the game server or a backend. */
function parseLeave(
  req: Request,
  caller: Caller,
  body: z.output<typeof leaveRequest>,
): { userId: string; sender: Actor } {
  if (getServerToken(req) !== undefined)
    return { userId: memberId(caller, body.user_id), sender: toAllocatedServer(req) }
  if (actsForAnyUser(caller) && body.removed_by === undefined)
    return { userId: memberId(caller, body.user_id), sender: toActor(req, caller) }
  const senderId = memberId(caller, body.removed_by ?? (caller.kind === 'player' ? undefined : body.user_id))
  return { userId: body.user_id ?? senderId, sender: { kind: 'player', userId: senderId } }
}

function toView(match: Match, actor: Actor, viewer: MatchViewer) {
  if (actor.kind === 'player') return memberMatchView(match, actor.userId, viewer)
  // A replaced game server gets here only by retrying a save. Its successor's address, state and result are secret.
  if (isSuperseded(match, actor)) return { ...matchSummary(match), result: undefined }
  if (isRevoked(match, actor)) return memberMatchView(match, undefined, viewer)
  if (actor.kind === 'allocated-server') return serverMatchView(match, viewer)
  return actor.kind === 'anonymous' ? publicMatchView(match, viewer) : fullMatchView(match, viewer)
}

/** Matches that are being played go before new sessions and scores. */
const highPriority: RequestHandler = (_req, res, next) => {
  res.locals.priority = 'high'
  next()
}

import type { Request, RequestHandler, Response, Router } from 'express'
import type { z } from 'zod'
import { parseJson } from '../../base/exact-json.ts'
import { actsForAnyUser, type Caller, checkUser } from '../../platform/http/callers.ts'
import { createRouter, methodNotAllowed, sendJson } from '../../platform/http/express.ts'
import { parseJsonObject } from '../../platform/http/middleware/body.ts'
import { logQuietly } from '../../platform/http/middleware/request-log.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { type Actor, isSuperseded } from '../matches/match-access.ts'
import type { Match } from '../matches/match.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { MAX_HISTORY_LENGTH, type MatchService } from '../matches/match-service.ts'
import type { Middleware } from './middleware.ts'
import {
  endRequest,
  leaveRequest,
  matchParams,
  MAX_STATE_BYTES,
  readyRequest,
  stateRequest,
  unreachableRequest,
} from './schemas/match-requests.ts'
import { fullMatchView, matchSummary, memberMatchView, publicMatchView } from './schemas/match-views.ts'
import { playerParams } from './schemas/player.ts'
import { allowServerToken, getServerToken } from './server-token.ts'
import { invalidField, noQuery, validate } from './validate.ts'

export interface MatchesRouterDeps {
  readonly matches: Pick<MatchService, keyof MatchService>
  readonly tokenKey: string
  readonly runtime: Runtime
}

/** Routes for matches. Any server can handle any match. */
export function matchesRouter(
  { matches, tokenKey, runtime }: MatchesRouterDeps,
  middleware: Middleware,
): Router {
  const { allowStrictly, matchBytes } = middleware
  const shedLoad = [middleware.shedLoad, highPriority]
  const withServerToken = allowServerToken(tokenKey, runtime)
  const allowReader = withServerToken(allowStrictly('player', 'game-server', 'operator'))
  const allowWriter = withServerToken(allowStrictly('player', 'operator'))
  const allowHost = withServerToken(allowStrictly())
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
        middleware.charge(caller, MAX_HISTORY_LENGTH)
        sendJson(res, { matches: (await matches.listByPlayer(userId, context)).map(matchSummary) })
      },
    )
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id')
    .get(allowReader, noQuery, ...shedLoad, async (req, res) => {
      const actor = toActor(req, res.locals.caller)
      sendJson(res, matchView(await matches.get(matchId(req, res), actor, res.locals.context), actor))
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
    .route('/game/matches/:match_id/ready')
    .post(allowHost, noQuery, matchBytes, ...shedLoad, async (req, res) => {
      const { server } = parseBody(readyRequest, req.body)
      sendJson(
        res,
        fullMatchView(await matches.ready(matchId(req, res), toHost(req), server, res.locals.context)),
      )
    })
    .all(methodNotAllowed)

  // An overloaded server does not shed heartbeats, because players' reports could then replace healthy game servers.
  router
    .route('/game/matches/:match_id/heartbeat')
    .post(logQuietly, allowHost, noQuery, highPriority, async (req, res) => {
      sendJson(
        res,
        fullMatchView(await matches.heartbeat(matchId(req, res), toHost(req), res.locals.context)),
      )
    })
    .all(methodNotAllowed)

  router
    .route('/game/matches/:match_id/leave')
    .post(allowReader, noQuery, matchBytes, ...shedLoad, async (req, res) => {
      const { caller, context } = res.locals
      const userId = (res.locals.userId = memberId(caller, parseBody(leaveRequest, req.body).user_id))
      const host = getServerToken(req) === undefined ? undefined : toHost(req)
      const match = await matches.leave(matchId(req, res), userId, context, host)
      sendJson(res, host || actsForAnyUser(caller) ? fullMatchView(match) : memberMatchView(match, userId))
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
        sendJson(res, actsForAnyUser(caller) ? fullMatchView(match) : matchView(match, reporter))
      },
    )
    .all(methodNotAllowed)

  return router
}

function matchId(req: Request, res: Response): string {
  return (res.locals.matchId = validate(matchParams, req.params).match_id)
}

function toHost(req: Request) {
  return { kind: 'host', token: getServerToken(req) ?? '' } as const
}

/** Rejects JSON numbers that would lose precision. */
function parseBody<Schema extends z.ZodType>(schema: Schema, bytes: Uint8Array): z.output<Schema> {
  return validate(schema, parseJsonObject(bytes, parseJson))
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
  if (token !== undefined) return { kind: 'host', token }
  if (caller.kind === 'player') return { kind: 'player', userId: caller.userId }
  return { kind: caller.kind === 'operator' || caller.kind === 'game-server' ? caller.kind : 'anonymous' }
}

/** Returns the user ID of the match member on whose behalf the request is made. Only a player can omit `user_id`. */
function memberId(caller: Caller, requested: string | undefined): string {
  const userId = requested ?? (caller.kind === 'player' ? caller.userId : undefined)
  if (userId === undefined) throw invalidField('user_id', 'is required without a player token')
  checkUser(caller, userId)
  return userId
}

function matchView(match: Match, actor: Actor) {
  if (actor.kind === 'player') return memberMatchView(match, actor.userId)
  // A replaced game server gets here only by retrying a save. It must not learn its successor's address, state or result.
  if (isSuperseded(match, actor)) return { ...matchSummary(match), result: undefined }
  return actor.kind === 'anonymous' ? publicMatchView(match) : fullMatchView(match)
}

/** Matches that are being played go before new sessions and scores. */
const highPriority: RequestHandler = (_req, res, next) => {
  res.locals.context.deadline.priority = 'high'
  next()
}

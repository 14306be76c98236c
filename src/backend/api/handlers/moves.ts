import type { RequestHandler } from 'express'
import type { z } from 'zod'
import { sendJson } from '../../../platform/http/express.ts'
import type { RequestLocals } from '../../../platform/http/locals.ts'
import { authorize } from '../../../platform/http/middleware/auth.ts'
import { handleError } from '../../../platform/http/middleware/error-handler.ts'
import { hasDisconnected, type LoadShedder } from '../../admission/load-shedder.ts'
import { openContext, type RequestContextDeps } from '../../../platform/http/middleware/request-context.ts'
import {
  CLIENT_CLOSED_REQUEST,
  type RequestLogDeps,
  requestRecorder,
} from '../../../platform/http/middleware/request-log.ts'
import { MAX_MOVE_WAIT_MS } from '../../admission/deadlines.ts'
import type { MoveOutcome, SocketMove } from '../../live/player-feed.ts'
import type { MatchService } from '../../matches/match-service.ts'
import type { Match } from '../../matches/match.ts'
import { matchParams, moveMessage, moveRequest } from '../../schemas/match-requests.ts'
import { type MatchViewer, memberMatchView } from '../../schemas/match-views.ts'
import { memberId, parseBody } from '../validation/match-request.ts'
import { problemDetails } from '../middleware/middleware.ts'
import { MoveGate } from '../../admission/move-gate.ts'
import type { MovesInFlight } from '../../admission/moves-in-flight.ts'
import { validate } from '../validation/validate.ts'

export const MOVE_ROLES = ['player', 'operator'] as const
const RESPONSE_MARGIN_MS = 5_000
const ROUTE_NAME = '/game/matches/{match_id}/moves'

export interface MovesDeps extends RequestContextDeps, RequestLogDeps {
  readonly matches: Pick<MatchService, 'move' | 'isKnownMember'>
  readonly loadShedder: LoadShedder
  readonly movesInFlight: Pick<MovesInFlight, 'add' | 'addCopy'>
  readonly viewer: MatchViewer
}

type ParsedMove = z.output<typeof moveRequest> & { readonly match_id: string; readonly user_id: string }

/**
 * Where a move enters the server, as an HTTP request or as a WebSocket message. Both get the same limits, deadline,
 * errors, log line and metrics.
 */
export class Moves {
  readonly #deps: MovesDeps
  readonly #gate: MoveGate
  readonly #startRecording: ReturnType<typeof requestRecorder>

  constructor(deps: MovesDeps) {
    this.#deps = deps
    this.#gate = new MoveGate(deps)
    this.#startRecording = requestRecorder(deps)
  }

  /** Mount this after the middleware that authenticates the caller and reads the body. */
  readonly handleRequest: RequestHandler = async (req, res) => {
    const { locals } = res
    // The connection would otherwise be closed for its silence while the move waits.
    res.setTimeout(MAX_MOVE_WAIT_MS + RESPONSE_MARGIN_MS)
    const parse = () => {
      const body = parseBody(moveRequest, req.body)
      const userId = memberId(locals.caller, body.user_id)
      return { ...body, ...validate(matchParams, req.params), user_id: userId }
    }

    const match = await this.#apply(parse, locals, () => hasDisconnected(req, res))
    sendJson(res, memberMatchView(match, locals.userId, this.#deps.viewer))
  }

  /** Does for a message what the middleware does for a request. The socket has already charged the rate limits. */
  async handleMessage({ text, caller, budget, userId, address, isClosed }: SocketMove): Promise<MoveOutcome> {
    const head = { method: 'POST', headers: {}, socket: { remoteAddress: address } }
    const locals = { routeName: ROUTE_NAME, isProtectedRoute: true } as RequestLocals
    const closeContext = openContext(this.#deps, head, locals, isClosed)
    const record = this.#startRecording(head, locals)
    const finish = (status: number) => {
      closeContext(false)
      record(isClosed() ? CLIENT_CLOSED_REQUEST : status)
    }
    locals.caller = caller
    locals.budget = budget
    locals.logging = 'quiet'

    try {
      if (caller.kind !== 'anonymous') authorize(caller, MOVE_ROLES, head.method)

      const parse = () => ({ ...parseBody(moveMessage, Buffer.from(text)), user_id: userId })
      const match = await this.#apply(parse, locals, isClosed)
      finish(200)
      return { match }
    } catch (error) {
      const problem = handleError(error, locals, isClosed(), problemDetails(this.#deps.viewer))
      finish(problem.document.status)
      return { problem }
    }
  }

  #apply(parse: () => ParsedMove, locals: RequestLocals, isDisconnected: () => boolean): Promise<Match> {
    const { matches, loadShedder, movesInFlight } = this.#deps
    const incoming = {
      caller: locals.caller,
      parse,
      waitInBacklog: () => loadShedder.admit(locals, isDisconnected),
      waitUntilIdle: () => loadShedder.admitWhenIdle(),
    }

    return this.#gate.run(incoming, (body, { isPatient, hasPriority }) => {
      locals.userId = body.user_id
      locals.matchId = body.match_id
      if (hasPriority) locals.priority = 'high'

      const move = {
        userId: body.user_id,
        moveJson: body.move,
        stateVersion: body.state_version,
        updateId: body.update_id,
      }
      const sharedOutcome = movesInFlight.addCopy(body.match_id, move)
      if (sharedOutcome) return sharedOutcome
      if (!isPatient) return matches.move(body.match_id, move, locals.context)

      const admit = () => loadShedder.admitMove(isDisconnected, { hasPriority })
      return movesInFlight.add(
        body.match_id,
        move,
        { isDisconnected, hasPriority, budget: locals.budget },
        (deadline, isAbandoned) =>
          matches.move(body.match_id, move, { deadline }, { isPatient, admit, isAbandoned }),
      )
    })
  }
}

import type { RequestContext } from '../../base/request-context.ts'
import type { Session } from '../sessions/session.ts'
import { checkUser, forbidden, ownerOf } from '../../platform/http/check-caller.ts'
import { readingCost } from '../auth/player-rate-limiter.ts'
import type { Route } from '../../platform/http/router.ts'
import { encodeCursor, sessionListQuery } from './schemas/session-list.ts'
import {
  exitAnswer,
  type ExitAnswer,
  exitRequest,
  heartbeatAnswer,
  type HeartbeatAnswer,
  moveRequest,
  sessionPage,
  type SessionPageView,
  type SessionView,
  sessionWithMoves,
  type SessionWithMovesView,
  type StartAnswer,
} from './schemas/session.ts'
import {
  jsonAnswer,
  jsonBody,
  problemAnswer,
  REJECTED_BODY,
  rfc3339,
  sessionPath,
  UNAVAILABLE,
  validated,
} from './common.ts'
import type { RegionNamesPort, SessionsPort } from './ports.ts'

/** Everything about sessions but their start, which another server may run. */
export function sessionRoutes(sessions: SessionsPort, regionNames: RegionNamesPort): Route[] {
  return [
    exitRoute(sessions),
    heartbeatRoute(sessions),
    moveRoute(sessions, regionNames),
    sessionRoute(sessions),
    sessionListRoute(sessions),
  ]
}

function exitRoute(sessions: SessionsPort): Route {
  return {
    method: 'POST',
    path: '/game/exit',
    callers: ['player', 'operator'],
    usesStore: true,
    takes: 'object',
    operation: {
      operationId: 'exitSession',
      summary: 'End a session, at any server; every repetition gets the same answer',
      tags: ['sessions'],
      requestBody: jsonBody(exitRequest),
      responses: {
        200: jsonAnswer('The session has ended.', exitAnswer),
        ...REJECTED_BODY,
        404: problemAnswer('There is no such session.'),
        503: UNAVAILABLE,
      },
    },
    async handle({ body, context, caller }) {
      const session = await sessions.exit(validated(exitRequest, body).session_id, context, ownerOf(caller))
      const answer: ExitAnswer = {
        session_id: session.sessionId,
        user_id: session.userId,
        exited_at: rfc3339(session.exitedAtMs),
        status: session.status,
      }
      return { status: 200, body: answer }
    },
  }
}

function heartbeatRoute(sessions: SessionsPort): Route {
  return {
    method: 'POST',
    path: '/game/sessions/{session_id}/heartbeat',
    callers: ['player', 'operator'],
    usesStore: true,
    quiet: true,
    operation: {
      operationId: 'keepSessionAlive',
      summary: 'Tell that the player is still there, at any server',
      tags: ['sessions'],
      requestParams: { path: sessionPath },
      responses: {
        200: jsonAnswer('The session goes on.', heartbeatAnswer),
        400: problemAnswer('The id is not a UUID.'),
        404: problemAnswer('There is no such session.'),
        409: problemAnswer('The session has ended.'),
        503: UNAVAILABLE,
      },
    },
    async handle({ params, context, caller }) {
      const id = validated(sessionPath, params).session_id
      const { session, expiresAtMs } = await sessions.keepAlive(id, context, ownerOf(caller))
      const answer: HeartbeatAnswer = {
        ...startedView(session),
        ...(expiresAtMs !== undefined && { expires_at: rfc3339(expiresAtMs) }),
      }
      return { status: 200, body: answer }
    },
  }
}

function moveRoute(sessions: SessionsPort, regionNames: RegionNamesPort): Route {
  return {
    method: 'POST',
    path: '/game/sessions/{session_id}/move',
    callers: ['operator'],
    usesStore: true,
    takes: 'object',
    operation: {
      operationId: 'moveSession',
      summary: 'Move an active session to another region, at any server',
      tags: ['sessions'],
      requestParams: { path: sessionPath },
      requestBody: jsonBody(moveRequest),
      responses: {
        200: jsonAnswer('The session is in that region.', sessionWithMoves),
        ...REJECTED_BODY,
        404: problemAnswer(
          'There is no such session, or the region is unknown; `known_regions` then lists the known ones.',
        ),
        409: problemAnswer('The session has ended.'),
        503: UNAVAILABLE,
      },
    },
    async handle({ params, body, context }) {
      const id = validated(sessionPath, params).session_id
      const { region } = validated(moveRequest, body)
      await regionNames.assertKnown(region, context.deadline)
      const session = await sessions.move(id, region, context)
      return { status: 200, body: await viewWithMoves(sessions, session, context) }
    },
  }
}

function sessionRoute(sessions: SessionsPort): Route {
  return {
    method: 'GET',
    path: '/game/sessions/{session_id}',
    callers: ['player', 'operator'],
    usesStore: true,
    operation: {
      operationId: 'getSession',
      summary: 'A session as it is now, at any server',
      tags: ['sessions'],
      requestParams: { path: sessionPath },
      responses: {
        200: jsonAnswer('The session.', sessionWithMoves),
        400: problemAnswer('The id is not a UUID.'),
        404: problemAnswer('There is no such session.'),
        503: UNAVAILABLE,
      },
    },
    async handle({ params, context, caller }) {
      const id = validated(sessionPath, params).session_id
      const session = await sessions.find(id, context, ownerOf(caller))
      return { status: 200, body: await viewWithMoves(sessions, session, context) }
    },
  }
}

function sessionListRoute(sessions: SessionsPort): Route {
  return {
    method: 'GET',
    path: '/game/sessions',
    callers: ['player', 'operator'],
    usesStore: true,
    surcharge: (query) => readingCost(validated(sessionListQuery, query).limit),
    operation: {
      operationId: 'listSessions',
      summary: 'A user’s sessions, or a region’s active sessions, newest first',
      tags: ['sessions'],
      requestParams: { query: sessionListQuery },
      responses: {
        200: jsonAnswer('One page.', sessionPage),
        400: problemAnswer('The query is not valid.'),
        503: UNAVAILABLE,
      },
    },
    async handle({ query, context, caller }) {
      const { user_id: userId, region, status, limit, cursor: after } = validated(sessionListQuery, query)
      if (region !== undefined && caller.kind === 'player') throw forbidden('a player sees only own sessions')
      checkUser(caller, userId ?? '')
      const bounds = { limit, ...(after && { after }) }
      const page =
        region === undefined
          ? await sessions.listOfUser({ userId: userId ?? '', ...(status && { status }), ...bounds }, context)
          : await sessions.listActive({ region, ...bounds }, context)
      const body: SessionPageView = {
        sessions: page.sessions.map(sessionView),
        ...(page.next && { next_cursor: encodeCursor(page.next) }),
      }
      return { status: 200, body }
    },
  }
}

async function viewWithMoves(
  sessions: SessionsPort,
  session: Session,
  context: RequestContext,
): Promise<SessionWithMovesView> {
  if (session.epoch === 0) return sessionView(session)
  const moves = await sessions.listMoves(session.sessionId, context)
  return {
    ...sessionView(session),
    moves: moves.map(({ from, to, atMs }) => ({ from, to, moved_at: rfc3339(atMs) })),
  }
}

function sessionView(session: Session): SessionView {
  return {
    ...startedView(session),
    ...(session.epoch > 0 && { epoch: session.epoch }),
    ...(session.status !== 'active' && { exited_at: rfc3339(session.exitedAtMs) }),
  }
}

export function startedView(session: Session): StartAnswer {
  return {
    session_id: session.sessionId,
    user_id: session.userId,
    region: session.region,
    started_at: rfc3339(session.startedAtMs),
    status: session.status,
  }
}

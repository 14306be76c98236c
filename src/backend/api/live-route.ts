import { z } from 'zod'
import type { LiveFeeds } from '../live/live-feeds.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import type { Route } from '../../platform/http/router.ts'
import { problemAnswer, sessionPath, UNAVAILABLE, validated } from './common.ts'

const liveQuery = z.object({
  after: z
    .string('must be given once')
    .refine((text) => /^\d{1,15}$/.test(text), 'must be the version of the last message')
    .transform(Number)
    .default(0)
    .meta({
      override: { type: 'integer', minimum: 0, default: 0 },
      description: 'The `version` of the session that the client knows: it is not sent again.',
    }),
})

/** The targets of the route below. */
export const LIVE_FEED = /^\/game\/sessions\/[^/?]+\/live(?:\?|$)/

export function liveRoute(feeds: Pick<LiveFeeds, 'admit'>): Route {
  return {
    method: 'GET',
    path: '/game/sessions/{session_id}/live',
    callers: ['player', 'operator'],
    tokenMayFollow: true,
    usesStore: true,
    rejectsHead: true,
    operation: {
      operationId: 'followSession',
      summary:
        'A WebSocket that tells of a session and of players, at any server; docs/client.md has its messages',
      tags: ['sessions'],
      requestParams: { path: sessionPath, query: liveQuery },
      responses: {
        101: { description: 'The connection is a WebSocket now.' },
        400: problemAnswer('The id is not a UUID.'),
        404: problemAnswer('There is no such session.'),
        426: problemAnswer('The request is not one for a WebSocket.'),
        503: UNAVAILABLE,
      },
    },
    async handle({ params, query, context, caller, raw }) {
      if (!raw.isUpgrade)
        throw new RequestRejectedError('upgrade_required', 'connect with a WebSocket', {
          headers: { upgrade: 'websocket' },
        })
      const { session_id: sessionId } = validated(sessionPath, params)
      const { after } = validated(liveQuery, query)
      return { status: 101, accept: await feeds.admit(sessionId, after, caller, context) }
    },
  }
}

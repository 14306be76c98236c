import { z } from 'zod'
import { within } from '../../base/runtime-port.ts'
import { OutcomeUnknownError } from '../sessions/errors.ts'
import type { Route } from '../../platform/http/router.ts'
import { type DrainAnswer, drainAnswer } from './schemas/region.ts'
import { regionName } from './schemas/session.ts'
import { jsonAnswer, problemAnswer, UNAVAILABLE, validated } from './common.ts'
import type { RegionNamesPort, ServerDirectory, SessionsPort } from './ports.ts'

const regionPath = z.object({ region: regionName })

export function drainRoutes(
  servers: ServerDirectory,
  sessions: SessionsPort,
  regionNames: RegionNamesPort,
): Route[] {
  const route = (method: 'POST' | 'DELETE', operationId: string, summary: string): Route => ({
    method,
    path: '/api/regions/{region}/drain',
    callers: ['operator'],
    usesStore: true,
    operation: {
      operationId,
      summary,
      tags: ['regions'],
      requestParams: { path: regionPath },
      responses: {
        200: jsonAnswer('The region, with the sessions that it still has.', drainAnswer),
        400: problemAnswer('The name is not one of a region.'),
        404: problemAnswer('The region is unknown; `known_regions` lists the known ones.'),
        503: UNAVAILABLE,
      },
    },
    async handle({ params, context }) {
      const { region } = validated(regionPath, params)
      await regionNames.assertKnown(region, context.deadline)
      const drained = method === 'POST'
      try {
        await within(context.deadline, 'the drain', servers.drain(region, drained))
        const active = await sessions.countActive(region, context)
        return { status: 200, body: { region, drained, active_sessions: active } satisfies DrainAnswer }
      } catch (error) {
        throw new OutcomeUnknownError('the store may have the change; repeat it', { cause: error })
      }
    },
  })
  return [
    route('POST', 'drainRegion', 'Stop new sessions in a region, and move those that it has to others'),
    route('DELETE', 'releaseRegion', 'Let a drained region take sessions again'),
  ]
}

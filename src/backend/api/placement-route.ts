import type { Runtime } from '../../base/runtime-port.ts'
import type { Explanation } from '../regions/placement/placer.ts'
import type { Route } from '../../platform/http/router.ts'
import { explanation, type ExplanationView } from './schemas/placement.ts'
import { startRequest } from './schemas/session.ts'
import { jsonAnswer, jsonBody, REJECTED_BODY, UNAVAILABLE } from './common.ts'
import type { PlacementPort } from './ports.ts'
import { placedStart } from './start-route.ts'

export function placementRoute(placement: PlacementPort, runtime: Runtime): Route {
  return {
    method: 'POST',
    path: '/api/placement/explain',
    takes: 'object',
    callers: ['operator'],
    usesStore: true,
    operation: {
      operationId: 'explainPlacement',
      summary: 'Where a start would go now, and why. It starts nothing',
      tags: ['regions'],
      requestBody: jsonBody(startRequest),
      responses: {
        200: jsonAnswer('All servers that main knows.', explanation),
        ...REJECTED_BODY,
        503: UNAVAILABLE,
      },
    },
    async handle(request) {
      const explained = await placement.explain(placedStart(request, runtime), request.context)
      return { status: 200, body: explanationView(explained) }
    },
  }
}

function explanationView({ policy, ranked, excluded }: Explanation): ExplanationView {
  return {
    policy,
    ranked: ranked.map(({ instance: { region, instance }, score, why }) => {
      return { region, instance, score: Math.round(score * 10) / 10, why: why() }
    }),
    excluded: excluded.map(({ instance: { region, instance }, why }) => ({ region, instance, why })),
  }
}

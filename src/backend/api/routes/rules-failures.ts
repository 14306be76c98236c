import type { Router } from 'express'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import { authorize } from '../../../platform/http/middleware/auth.ts'
import { RequestRejectedError } from '../../../platform/http/problems.ts'
import type { ClusterFailures } from '../../console/cluster-failures.ts'
import { failureParams, failuresQuery } from '../../schemas/rules-failure.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { validate } from '../validation/validate.ts'

/** Even an error message can quote hidden state, so these routes also need a token when authentication is off. */
export function rulesFailuresRouter(failures: ClusterFailures, { allow }: Middleware): Router {
  const router = createRouter()

  router
    .route('/api/rules-failures')
    .get(allow('operator'), async (req, res) => {
      authorize(res.locals.caller, ['operator'], req.method)
      res.json(await failures.list(validate(failuresQuery, req.query).match_id, res.locals.context.deadline))
    })
    .all(methodNotAllowed)

  router
    .route('/api/rules-failures/:match_id/:bug_id')
    .get(allow('operator'), async (req, res) => {
      authorize(res.locals.caller, ['operator'], req.method)
      const { match_id: matchId, bug_id: bugId } = validate(failureParams, req.params)
      const json = await failures.read(matchId, bugId, res.locals.context.deadline)
      if (!json)
        throw new RequestRejectedError('match_not_found', "This failure is no longer in any server's memory.")
      res.json({ call_json: json })
    })
    .all(methodNotAllowed)

  return router
}

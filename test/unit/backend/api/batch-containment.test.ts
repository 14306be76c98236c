import { expect, it } from '@jest/globals'
import request from 'supertest'
import { START_BATCH_PATH } from '../../../../src/backend/schemas/start-batch.ts'
import { clusterCredentials } from '../../../support/cluster-credentials.ts'
import { bearer, fixture, get, httpRuntime } from '../../../support/backend/api-fixture.ts'

it('[BUG-2] a batch-level exception is reported and closes only the affected connection', async () => {
  const bug = new TypeError('planted bug')
  const reported: unknown[] = []
  const { app } = fixture('regional', {
    runtime: { ...httpRuntime().runtime, reportError: (error) => void reported.push(error) },
    events: {
      requestFinished(route) {
        if (route === '/game/start') throw bug
      },
    },
  })
  const batch = request(app)
    .post(START_BATCH_PATH)
    .set(bearer(clusterCredentials().issue('forward', 'eu')))
    .send('{}\n{"user_id":"ann"}\n')
  await expect(batch).rejects.toMatchObject({ code: 'ECONNRESET' })
  expect(reported).toEqual([bug])
  await get(app, '/health').expect(200)
})

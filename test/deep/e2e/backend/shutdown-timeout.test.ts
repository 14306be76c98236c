import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, expect, it, jest } from '@jest/globals'
import type { Response } from 'express'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

const SHUTDOWN_TIMEOUT_MS = 60_000
/** Longer than the second that a request gets when no time is left. */
const REQUEST_MS = 1_500

afterEach(() => void jest.restoreAllMocks())

/** Shuts down during a slow request, as if the first wait for moves took `waitMs`. Returns the request's status. */
async function statusAfterShutdown(waitMs: number): Promise<number> {
  await using cluster = new InProcessCluster({
    SHUTDOWN_TIMEOUT_SECONDS: String(SHUTDOWN_TIMEOUT_MS / 1_000),
  })
  const held = Promise.withResolvers<Response>()
  const server = await cluster.addServer(
    {},
    { routes: (app) => app.get('/slow', (_req, res) => held.resolve(res)) },
  )
  const response = fetch(`${server.url}/slow`)
  const res = await held.promise

  const now = performance.now.bind(performance)
  // The shutdown reads the clock when it begins.
  jest.spyOn(performance, 'now').mockImplementationOnce(() => now() - waitMs)
  const closed = server.close()

  await eventually('the server has stopped listening', () =>
    fetch(`${server.url}/health`).then(
      () => false,
      () => true,
    ),
  )
  await sleep(REQUEST_MS)
  res.end()
  await closed
  return (await response).status
}

it('[LOAD-2701] a request in flight can finish while the shutdown has time left', async () => {
  expect(await statusAfterShutdown(0)).toBe(200)
})

it('[LOAD-2701] a request in flight does not get the time that the wait for moves has used', async () => {
  expect(await statusAfterShutdown(SHUTDOWN_TIMEOUT_MS)).toBe(503)
})

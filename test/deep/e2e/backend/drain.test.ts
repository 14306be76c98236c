// Drains a region of real servers on the embedded store.
// The balance is tested on virtual time, in test/unit/backend/regions.
import { expect, it } from '@jest/globals'
import { InProcessCluster, waitForRegions } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { sendWithRetries } from '#support/waiting-player.ts'

const SESSIONS = 100
/** Below the default, so that a server that ignores the setting finishes too early. */
const PER_SECOND = 30

it('[DRAIN-1] sessions leave a drained region no faster than the configured rate, and none is lost or relocated twice', async () => {
  await using cluster = new InProcessCluster({ RELOCATIONS_PER_SECOND: String(PER_SECOND) })
  const main = await cluster.addServer()
  const eu = await cluster.addRegion(main, 'eu')
  const us = await cluster.addRegion(main, 'us')
  await waitForRegions(eu.url, ['eu', 'us'])
  const started = await Promise.all(
    Array.from({ length: SESSIONS }, (_, index) =>
      sendWithRetries('POST', `${eu.url}/game/start`, { user_id: `user-${index}` }),
    ),
  )

  const startedAtMs = performance.now()
  const drain = () => sendWithRetries('POST', `${main.url}/api/regions/eu/drain`)
  await eventually('the region is empty', async () => (await drain()).active_sessions === 0)
  // The first second's relocations are sent at once.
  expect(performance.now() - startedAtMs).toBeGreaterThan((SESSIONS / PER_SECOND - 1) * 1_000)

  const sessions = await Promise.all(
    started.map(({ session_id }) => sendWithRetries('GET', `${us.url}/game/sessions/${session_id}`)),
  )
  expect(sessions).toMatchObject(started.map(() => ({ region: 'us', status: 'active', epoch: 1 })))
})

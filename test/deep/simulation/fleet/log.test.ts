import { expect, it } from '@jest/globals'
import { checkSeedsUntil } from '#support/simulation/fleet/fleet-seeds.ts'
import { LOG_PLAN } from '#support/simulation/fleet/log/log-fleet.ts'
import { LOG_SITUATIONS } from '#support/simulation/fleet/log/log-history.ts'

it('[RULES-820] each player gets exactly their committed log entries', async () => {
  const situations = [...LOG_SITUATIONS, 'after write log chunk']

  const search = await checkSeedsUntil(situations, { seconds: 20, twice: false, plan: LOG_PLAN })
  expect(search).toEqual({ failed: [], missing: [] })
})

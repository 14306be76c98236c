import { expect, it } from '@jest/globals'
import { CHAT_PLAN } from '#support/simulation/fleet/chat/chat-fleet.ts'
import { CHAT_SITUATIONS } from '#support/simulation/fleet/chat/chat-history.ts'
import { checkSeedsUntil } from '#support/simulation/fleet/fleet-seeds.ts'

it('[SIM-3350] [SIM-3351] chat stays among the members under faults, and a healthy cluster delivers it', async () => {
  const search = await checkSeedsUntil(CHAT_SITUATIONS, { seconds: 20, twice: false, plan: CHAT_PLAN })
  expect(search).toEqual({ failed: [], missing: [] })
})

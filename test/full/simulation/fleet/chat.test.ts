import { expect, it } from '@jest/globals'
import { CHAT_PLAN } from '#support/simulation/fleet/chat/chat-fleet.ts'
import { CHAT_SITUATIONS } from '#support/simulation/fleet/chat/chat-history.ts'
import { checkFleetSeed, summarizeFleet } from '#support/simulation/fleet/fleet-seeds.ts'

const SEEDS = 20

it('[SIM-3350] [SIM-3351] chat reaches the right players once, in 20 seeds', async () => {
  const checked = []
  for (let seed = 1; seed <= SEEDS; seed++)
    checked.push(await checkFleetSeed(seed, { seconds: 20, twice: false, plan: CHAT_PLAN }))

  const { failed, matchmaking } = summarizeFleet(checked)
  expect(failed).toEqual([])
  expect(CHAT_SITUATIONS.filter((situation) => !matchmaking[situation])).toEqual([])
})

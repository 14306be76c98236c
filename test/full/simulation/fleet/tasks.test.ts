import { expect, it } from '@jest/globals'
import { HOOK_FAULTS } from '#support/simulation/fleet/tasks/task-hook.ts'
import { checkTaskSeeds } from '#support/simulation/fleet/tasks/task-seeds.ts'

it('[TASK-30] [TASK-31] each pending task gets its own answer once in 15 seeds', async () => {
  const { failed, faults } = await checkTaskSeeds(15)

  expect(failed).toEqual([])
  expect(Object.keys(HOOK_FAULTS).filter((fault) => !faults[fault])).toEqual([])
})

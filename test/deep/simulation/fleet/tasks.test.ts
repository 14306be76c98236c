import { expect, it } from '@jest/globals'
import { checkSeedsUntil } from '#support/simulation/fleet/fleet-seeds.ts'
import { taskPlan } from '#support/simulation/fleet/tasks/task-fleet.ts'
import { TASK_SITUATIONS } from '#support/simulation/fleet/tasks/task-history.ts'

it('[TASK-30] [TASK-31] each pending task gets its own answer once, even if only one server remains', async () => {
  const plan = taskPlan('one server remains')

  const search = await checkSeedsUntil(TASK_SITUATIONS, { seconds: 20, twice: false, plan })
  expect(search).toEqual({ failed: [], missing: [] })
})

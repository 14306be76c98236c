import { expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { startTaskDeployment } from '#support/tasks/deployment.ts'

it('[TASK-4] another server answers a task whose runner is killed, and a shutdown does not wait for the hook', async () => {
  await using deployment = await startTaskDeployment([{}, {}])
  const { match } = await deployment.startAlone('live')
  await match.move({ task: 'first' })
  const killed = await deployment.waitForCall(0)
  await killed.server.kill()

  const retry = await deployment.waitForCall(1)
  retry.answer({ task: 'second' })
  await eventually('the player has the answer', () => match.state?.length === 1)
  expect([retry.id, match.state]).toEqual([killed.id, ['first']])

  await deployment.waitForCall(2)
  expect(await retry.server.stop()).toBe(0)
  expect(retry.server.log()).not.toContain('a task failed')
})

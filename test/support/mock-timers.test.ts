import { expect, it, jest } from '@jest/globals'
import { mock } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { enableMockTimers } from './mock-timers.ts'

it('clears both real and mock timers while timers are mocked', async () => {
  const fire = jest.fn()
  const real = setTimeout(fire, 1)
  enableMockTimers({ apis: ['setTimeout'] })
  clearTimeout(real)
  clearTimeout(setTimeout(fire, 1))
  mock.timers.tick(2)
  mock.timers.reset()
  await sleep(5)
  expect(fire).not.toHaveBeenCalled()
})

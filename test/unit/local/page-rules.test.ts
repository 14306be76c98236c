import { mock } from 'node:test'
import { expect, it, jest } from '@jest/globals'
import { advance, open, useLocalGames } from './local-games.ts'

useLocalGames()

it('[LOCAL-1880] the rules see the match time in every form of Date', async () => {
  const view = () => [Date.now(), new Date().getTime(), Date(), new Date(5).getTime()]
  const startMs = Date.now()
  open({}, { view }).game.stop()
  await advance(3_600_000)

  expect(open({}, { view }).ann.state).toEqual([startMs, startMs, new Date(startMs).toString(), 5])
})

it('the rules can extend Date, as some date libraries do', () => {
  // The mock of Date has no subclasses.
  mock.timers.reset()
  const view = () => {
    class Day extends Date {}
    return new Day() instanceof Day
  }
  expect(open({}, { view }).ann.state).toBe(true)
})

it('the page gets its own Math.random and Date back, even if the rules throw', async () => {
  const original = [Math.random, Date]
  const reduce = jest.fn(() => ({ state: 1 }))
  const { ann } = open({}, { reduce })
  reduce.mockImplementation(() => {
    throw new Error('a bug')
  })

  await expect(ann.move({})).rejects.toMatchObject({ code: 'rules_failed' })
  expect([Math.random, Date].map((value, index) => value === original[index])).toEqual([true, true])
})

import { describe, expect, it } from '@jest/globals'
import { SITES } from '#support/sites/addresses.ts'
import { startSiteQuiz } from './site-quiz.ts'
import { times } from './slow-store.ts'

describe.each([1, 2, 3])('three sites with seed %i', (seed) => {
  it.each([8, 30])('acknowledge %i moves from 2 s before the deadline within 2 s', async (size) => {
    const seats = times(size, () => SITES)
      .flat()
      .slice(0, size)
    const quiz = await startSiteQuiz(seed, seats)
    await quiz.advance(1_000)

    const moves = Promise.all(seats.map((site, seat) => quiz.move(site, seat, 1)))
    await quiz.advance(5_000)
    expect(Math.max(...(await moves))).toBeLessThan(2_000)
  })

  it.each([
    ['legal', 1],
    ['illegal', 0],
  ])('let a distant player move, and fire the timer, during a flood of %s moves', async (_kind, round) => {
    const quiz = await startSiteQuiz(seed, ['asia', 'eu'])
    const floodFor = async (durationMs: number) => {
      for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 50) {
        for (const site of ['eu', 'us'] as const) void quiz.move(site, 1, round)
        await quiz.advance(50)
      }
    }

    await floodFor(1_000)
    const move = quiz.move('asia', 0, 1)
    await floodFor(3_500)
    expect(quiz.round()).toBe(2)
    await quiz.advance(2_000)
    expect(await move).toBeLessThan(2_000)
  })
})

it('an uncontended move takes two round trips, and sends no notice', async () => {
  const quiz = await startSiteQuiz(1, ['asia', 'eu'])
  const move = quiz.move('asia', 0, 1)
  await quiz.advance(1_000)
  expect([await move, quiz.notices]).toEqual([300, []])
})

import { describe, expect, it, jest } from '@jest/globals'
import { parseGame } from '#src/local/saved-game.ts'
import { advance, items, onError, open, SAVE_KEY, useLocalGames } from './local-games.ts'

const DAY_MS = 24 * 3_600_000

useLocalGames()

describe('a timer', () => {
  it('[LOCAL-1880] fires 400 ms after its deadline, as on a server', async () => {
    const { ann } = open()
    await advance(30_399)
    expect(ann.state?.events).toEqual([])
    await advance(1)
    expect(ann.state?.events).toEqual(['timer'])
  })

  it('[LOCAL-1880] fires before a move that is made after its deadline', async () => {
    const { ann } = open()
    await advance(30_100)
    await ann.move({})
    expect(ann.state?.events).toEqual(['timer', 'move'])
  })

  it('can be later than the 24 days that setTimeout can wait', async () => {
    const { ann } = open({ queue: { async: true, max_minutes: 60 * 24 * 60 } })
    const setTimer = jest.spyOn(globalThis, 'setTimeout')
    await ann.move({ timerAtMs: Date.now() + 30 * DAY_MS })
    await advance(29 * DAY_MS)
    expect(ann.state?.events).toEqual(['move'])
    expect(Math.max(...setTimer.mock.calls.map(([, ms = 0]) => ms))).toBeLessThan(2 ** 31)

    await advance(2 * DAY_MS)
    expect(ann.state?.events).toEqual(['move', 'timer'])
  })
})

it('a task fails with a hint if the game has no onTask', async () => {
  const lines: unknown[] = []
  for (const level of ['warn', 'error'] as const)
    jest.spyOn(console, level).mockImplementation((...line) => lines.push(line))

  await open().ann.move({ task: 1 })
  await advance(1)
  expect(JSON.stringify(lines)).toContain('no onTask option')
})

it('an ended match sets no timer, so that a Node process can exit', async () => {
  const { ann } = open()
  const setTimer = jest.spyOn(globalThis, 'setTimeout')
  await ann.move({ result: 'draw' })
  expect(setTimer).not.toHaveBeenCalled()
})

it('[LOCAL-1880] the times in a match are whole milliseconds, and each change has a new version', async () => {
  const savedRow = () => parseGame(String(items.get(SAVE_KEY))).row
  const { ann } = open({ queue: { max_minutes: 8 / 7 } })
  const { version } = savedRow()
  jest.spyOn(performance, 'now').mockImplementation(() => Date.now() + 0.5)

  await ann.move({})
  expect(savedRow().version).toBeGreaterThan(version)
  expect(items.get(SAVE_KEY)).not.toMatch(/Ms":\d+\./)
})

describe('an unexpected exception', () => {
  const bug = new TypeError('a bug')
  const breakClock = () =>
    jest.spyOn(performance, 'now').mockImplementationOnce(() => {
      throw bug
    })

  it('is logged if a timer causes it', async () => {
    open()
    breakClock()
    await advance(31_000)
    expect(console.error).toHaveBeenCalledWith(bug)
  })

  it('is not reported as a failed save', async () => {
    const { game } = open()
    breakClock()
    expect(() => game.stop()).toThrow(bug)
    await advance(1)
    expect(onError).not.toHaveBeenCalled()
  })
})

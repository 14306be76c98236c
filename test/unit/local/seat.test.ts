import { mock } from 'node:test'
import { expect, it, jest } from '@jest/globals'
import { withClientErrors } from '#src/local/seat.ts'
import { advance, open, useLocalGames, withCode } from './local-games.ts'

useLocalGames()

it('[LOCAL-1880] delays the sixth move in a second for as long as a server would', async () => {
  jest.spyOn(Math, 'random').mockReturnValue(0)
  const { ann } = open()
  for (let count = 0; count < 5; count++) await ann.move({})
  await advance(900)

  void ann.move({}).catch(() => {})
  await advance(0)
  await advance(999)
  expect(ann.state?.events).toHaveLength(5)
  await advance(1)
  expect(ann.state?.events).toHaveLength(6)
})

it("[LOCAL-1880] rejects a move with a server's problem document", async () => {
  const reduce = (state: unknown) => (state ? { error: 'Not your turn.' } : { state: 1 })
  await expect(open({}, { reduce }).ann.move({})).rejects.toMatchObject({
    code: 'illegal_move',
    message: 'Not your turn.',
    status: 422,
    problem: { code: 'illegal_move' },
  })
})

it('[LOCAL-1880] rejects a move of more than 2 KiB', async () => {
  const { ann } = open()
  await expect(ann.move({ note: '€'.repeat(700) })).rejects.toThrow(/move must/)
  expect(ann.state?.events).toEqual([])
})

it('[LOCAL-3305] accepts a valid chat message, which changes nothing', async () => {
  const { ann } = open()
  await ann.chat('Hi')
  expect(ann.state?.events).toEqual([])
  await expect(ann.chat('')).rejects.toEqual(withCode('invalid_argument'))
})

it('[LOCAL-1880] rejects the calls that a match with rules does not allow', async () => {
  const { ann } = open()
  await expect(ann.end()).rejects.toEqual(withCode('forbidden'))
  await expect(ann.remove('bob')).rejects.toEqual(withCode('lobby_closed'))
  expect(ann.left).toEqual([])
})

it('[LOCAL-1880] reads the log from a given version', async () => {
  const { ann } = open()
  await ann.move({ log: [{ data: 'first' }] })
  await ann.move({ log: [{ data: 'second' }] })

  const [first] = await Array.fromAsync(ann.readLog())
  const rest = await Array.fromAsync(ann.readLog({ after: Number(first?.stateVersion) }))
  expect(rest).toMatchObject([{ data: 'second' }])
})

it('copies only the new log entries to a seat, so that a long game does not slow down', async () => {
  const { game, ann } = open({ storageKey: undefined })
  await ann.move({ log: [{ data: 'first' }] })
  const parse = jest.spyOn(JSON, 'parse')

  game.seat('bob')
  await ann.move({ log: [{ data: 'second' }] })
  const snapshots = parse.mock.calls.map(([json]) => json).filter((json) => json.includes('"state_version"'))
  expect(snapshots.join()).toContain('second')
  expect(snapshots.join()).not.toContain('first')
})

it("keeps the match time if the device's clock is changed", async () => {
  const { ann } = open()
  const startMs = Date.now()
  jest.spyOn(performance, 'now').mockReturnValue(startMs + 500.5)
  mock.timers.setTime(startMs + 3_600_000)

  await ann.move({})
  expect(ann.nowMs()).toBe(startMs + 501)
})

it('does not disguise a bug as an error from a server', () => {
  const bug = new TypeError('a bug')
  expect(() =>
    withClientErrors(() => {
      throw bug
    }),
  ).toThrow(bug)
})

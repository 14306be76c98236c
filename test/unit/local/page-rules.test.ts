import { mock } from 'node:test'
import { expect, it, jest } from '@jest/globals'
import { itNeeding } from '#support/needs.ts'
import { advance, open, useLocalGames } from './local-games.ts'

const itWithTemporal = itNeeding('a build of Node with Temporal')

useLocalGames()

it('[LOCAL-1880] the rules see the match time in every form of Date', async () => {
  const view = () => [Date.now(), new Date().getTime(), Date(), new Date(5).getTime()]
  const startMs = Date.now()
  open({}, { view }).game.stop()
  await advance(3_600_000)

  expect(open({}, { view }).ann.state).toEqual([startMs, startMs, new Date(startMs).toString(), 5])
})

itWithTemporal('[LOCAL-1880] the rules see the match time in every form of Temporal.Now', () => {
  const view = () =>
    [
      Temporal.Now.instant().add(Temporal.Duration.from('PT1H')),
      Temporal.Now.zonedDateTimeISO().toInstant(),
      Temporal.Now.plainDateTimeISO('Asia/Tokyo'),
      Temporal.Now.plainDateISO('America/Lima'),
      Temporal.Now.plainTimeISO('Asia/Tokyo'),
    ].map(String)

  expect(open({}, { view }).ann.state).toEqual([
    '2030-01-01T01:00:00Z',
    '2030-01-01T00:00:00Z',
    '2030-01-01T09:00:00',
    '2029-12-31',
    '09:00:00',
  ])
})

itWithTemporal(
  '[LOCAL-1887] the rules run in a browser without Temporal, and leave no such global behind',
  () => {
    using cleanup = new DisposableStack()
    const original = Object.getOwnPropertyDescriptor(globalThis, 'Temporal') ?? {}
    cleanup.defer(() => Object.defineProperty(globalThis, 'Temporal', original))
    Reflect.deleteProperty(globalThis, 'Temporal')

    expect(open({}, { view: () => 'Temporal' in globalThis }).ann.state).toBe(false)
    expect('Temporal' in globalThis).toBe(false)
  },
)

it('the rules can extend Date, as some date libraries do', () => {
  // The mock of Date has no subclasses.
  mock.timers.reset()
  const view = () => {
    class Day extends Date {}
    return new Day() instanceof Day
  }
  expect(open({}, { view }).ann.state).toBe(true)
})

it('the page gets its own Math.random, Date and Temporal back, even if the rules throw', async () => {
  const original = [Math.random, Date, globalThis.Temporal]
  const reduce = jest.fn(() => ({ state: 1 }))
  const { ann } = open({}, { reduce })
  reduce.mockImplementation(() => {
    throw new Error('a bug')
  })

  await expect(ann.move({})).rejects.toMatchObject({ code: 'rules_failed' })
  expect(
    [Math.random, Date, globalThis.Temporal].filter((value, index) => value !== original[index]),
  ).toEqual([])
})

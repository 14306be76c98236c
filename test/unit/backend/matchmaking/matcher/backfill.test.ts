import { expect, it } from '@jest/globals'
import type { Offer } from '#src/backend/matchmaking/ticket.ts'
import type { Vacancy } from '#src/backend/matches/vacancy.ts'
import { offer, queueWith, runBackfill, vacancy } from '#support/backend/matcher-samples.ts'

function fill(offers: Offer[], vacancies: Vacancy[], maxPlayers = Infinity) {
  const fills = runBackfill(offers, vacancies, queueWith({ teamSize: 2 }), { maxPlayers })
  return Object.fromEntries(
    fills.map(({ vacancy: { matchId }, groups }) => [matchId, groups.flat().map(({ userId }) => userId)]),
  )
}

it.each([
  ['is in another pool', { pool: 'other' }, false],
  ['exceeds the skill limit', { skill: 1_700 }, false],
  ['is within the widened skill limit', { skill: 1_700, waitedMs: 30_000 }, true],
  ['exceeds the latency limit for the match’s region', { latenciesMs: { eu: 100, us: 20 } }, false],
  ['is within the widened latency limit', { latenciesMs: { eu: 100, us: 20 }, waitedMs: 30_000 }, true],
  ['has no nearer region', { latenciesMs: { eu: 300, us: 400 } }, true],
])('[LOBBY-6] decides on a ticket that %s', (_what, options, isSeated) => {
  expect(fill([offer('ann', options)], [vacancy('m')])).toEqual(isSeated ? { m: ['ann'] } : {})
})

it('[MATCH-1500] uses a match in an unmeasured region last, and only for a ticket that has widened', () => {
  const ann = (waitedMs: number) => [offer('ann', { latenciesMs: { us: 150 }, waitedMs })]
  expect(fill(ann(29_999), [vacancy('eu')])).toEqual({})
  expect(fill(ann(30_000), [vacancy('eu')])).toEqual({ eu: ['ann'] })
  expect(fill(ann(30_000), [vacancy('eu'), vacancy('us', { regions: ['us'] })])).toEqual({ us: ['ann'] })
})

it('[LOBBY-6] gives the oldest tickets the nearest matches with the closest skill', () => {
  const latenciesMs = { eu: 10, us: 40 }
  const offers = ['new', 'old', 'oldest'].map((userId, index) =>
    offer(userId, { latenciesMs, waitedMs: index }),
  )
  const vacancies = [
    vacancy('far', { regions: ['us'] }),
    vacancy('stronger', { highestSkill: 1_580 }),
    vacancy('best'),
  ]
  expect(fill(offers, vacancies)).toEqual({ best: ['oldest'], stronger: ['old'], far: ['new'] })
  expect(fill(offers, vacancies, 1)).toEqual({ best: ['oldest'] })
})

it('[LOBBY-6] counts the skill of the players that it has just added', () => {
  const offers = [
    offer('low', { skill: 1_420, waitedMs: 2 }),
    offer('high', { skill: 1_580, waitedMs: 1 }),
    offer('middle'),
  ]
  expect(fill(offers, [vacancy('m', { freeSeats: [1, 2] })])).toEqual({ m: ['low', 'middle'] })
})

it('[LOBBY-6] does not let a match with a wide skill range take every ticket', () => {
  const offers = [offer('ann'), offer('bob', { skill: 5_020 })]
  expect(fill(offers, [vacancy('m', { lowestSkill: 0, highestSkill: 10_000 })])).toEqual({ m: ['bob'] })
})

it('[LOBBY-6] uses a shared-state match’s next region if its first is unavailable', () => {
  expect(fill([offer('ann')], [vacancy('m', { regions: ['asia', 'us'] })])).toEqual({ m: ['ann'] })
})

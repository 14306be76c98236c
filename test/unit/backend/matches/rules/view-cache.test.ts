import { expect, it } from '@jest/globals'
import type { Match } from '#src/backend/matches/match.ts'
import { ViewCache } from '#src/backend/matches/rules/view-cache.ts'
import { testQueues } from '#support/memory-matches.ts'

const KIB = 1024

const matchOf = (matchId: string, stateJson = '{}', stateVersion = 1) =>
  ({ matchId, stateJson, stateVersion }) as Match

it('returns views only for the same version and the same state', () => {
  const cache = new ViewCache(testQueues({}))
  cache.set(matchOf('a'), new Map([['ann', 'a view']]))

  const matches = [matchOf('a'), matchOf('a', '[]'), matchOf('a', '{}', 2), matchOf('b')]
  expect(matches.map((match) => cache.get(match).get('ann'))).toEqual([
    'a view',
    undefined,
    undefined,
    undefined,
  ])
})

it.each([
  [1, 16],
  [32, 32],
  [128, 64],
])(
  'for states of up to %i KiB, has room for 250 times %i KiB, and keeps the latest',
  (maxStateKib, viewKib) => {
    const cache = new ViewCache(testQueues({ maxStateBytes: maxStateKib * KIB }))
    // The state and the view each count 100 characters more for their keys.
    const half = 'x'.repeat((viewKib * KIB) / 2 - 100)
    const matches = Array.from({ length: 300 }, (_, index) => matchOf(`${index}`, half))
    for (const match of matches) cache.set(match, new Map([['ann', half]]))

    const kept = matches.filter((match) => cache.get(match).size > 0)
    expect([kept.length, kept[0]?.matchId]).toEqual([250, '50'])
  },
)

it("counts only a match's latest state", () => {
  const cache = new ViewCache(testQueues({}))
  const views = new Map([['ann', 'x'.repeat(16 * KIB)]])
  cache.set(matchOf('quiet'), views)
  for (let version = 1; version <= 300; version++) cache.set(matchOf('busy', '{}', version), views)

  expect(cache.get(matchOf('quiet')).size).toBe(1)
})

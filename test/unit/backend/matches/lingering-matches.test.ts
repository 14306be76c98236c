import { expect, it } from '@jest/globals'
import { LingeringMatches } from '#src/backend/matches/lingering-matches.ts'
import type { Match } from '#src/backend/matches/match.ts'
import { createCluster } from '#support/backend/match-cluster.ts'

/** Four matches fit. */
const STATE = 'x'.repeat(4_000_000)

function setUp() {
  const lingering = new LingeringMatches()
  const closed: string[] = []
  function add(name: string) {
    const match = { row: { stateJson: STATE } as Match, close: () => void closed.push(name) }
    lingering.add(match)
    return match
  }
  return { lingering, closed, add }
}

it('closes the matches that have been unused the longest once the states exceed 16 million characters', () => {
  const { lingering, closed, add } = setUp()
  const first = add('a')
  for (const name of ['b', 'c', 'd']) add(name)
  lingering.add(first)
  expect(closed).toEqual([])

  for (const name of ['e', 'f']) add(name)
  expect(closed).toEqual(['b', 'c'])
})

it('neither counts nor closes a match that is in use again', () => {
  const { lingering, closed, add } = setUp()
  lingering.delete(add('a'))
  for (const name of ['b', 'c', 'd', 'e']) add(name)

  expect(closed).toEqual([])
})

it('includes every match that a server has only read', async () => {
  const { main, lobby } = createCluster()
  const row = await (await lobby('ann')).get()
  const { localMatches } = main.matches
  const ids = ['a', 'b', 'c', 'd', 'e']
  for (const matchId of ids) localMatches.open(matchId).accept({ ...row, matchId, stateJson: STATE })

  expect(ids.filter((matchId) => localMatches.open(matchId).row)).toEqual(['b', 'c', 'd', 'e'])
})

import { describe, expect, it } from '@jest/globals'
import { PLANTED_BUGS } from '#support/simulation/planted/backend-bugs.ts'
import { findBug } from '#support/simulation/planted/find-bug.ts'
import { type PlantedBug, RACING_CLIENTS } from '#support/simulation/planted/planted-bug.ts'

const SECONDS = 3

/** Searches one seed for a bug that any seed exposes. The slower tiers search for the others. */
function search(changes: Partial<PlantedBug>) {
  const bug = PLANTED_BUGS.find(({ name }) => name === 'the sessions table is not updated')
  if (!bug) throw new Error('the bug does not exist')

  const plan = { ...RACING_CLIENTS, clientCount: 3 }
  return findBug({ ...bug, plan, ...changes }, SECONDS, { from: 5, seeds: 1 })
}

describe('the search for a planted bug', () => {
  it("[SIM-13] accepts a violation of the bug's rule", async () => {
    expect(await search({})).toHaveProperty('seed')
  })

  it('[SIM-13] finds no violation without the bug', async () => {
    expect(await search({ plant: () => ({}) })).toEqual({ otherRules: [] })
  })

  it('[SIM-13] does not accept a violation of another rule', async () => {
    expect(await search({ rule: 'a saved score was lost' })).toEqual({
      otherRules: expect.arrayContaining(['a row in the sessions table does not match its session']),
    })
  })

  it('[SIM-13] does not accept a crash', async () => {
    const plant = () => {
      throw new Error('broken')
    }
    expect(await search({ plant })).toEqual({ otherRules: ['the simulation crashed'] })
  })
})

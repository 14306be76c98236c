import { describe, expect, it } from '@jest/globals'
import { PLANTED_BUGS } from '#support/simulation/planted/backend-bugs.ts'
import { PLANTED_ENGINE_BUGS } from '#support/simulation/planted/engine-bugs.ts'
import { findBug, findEngineBug } from '#support/simulation/planted/find-bug.ts'

const SECONDS = 20
/** Nearly every seed exposes these bugs, and the search stops at the first one that does. */
const RANGE = { from: 1, seeds: 10 }

describe('[SIM-13] the checkers of the backend', () => {
  for (const bug of PLANTED_BUGS.filter(({ runsInCi }) => runsInCi))
    it(`report "${bug.rule}" if ${bug.name}`, async () => {
      expect(await findBug(bug, SECONDS, RANGE)).toHaveProperty('seed')
    })
})

describe('[SIM-13] the checkers of the mesh', () => {
  for (const bug of PLANTED_ENGINE_BUGS.filter(({ runsInCi }) => runsInCi))
    it(`enforce "${bug.rule}" if ${bug.name}`, async () => {
      expect(await findEngineBug(bug, RANGE)).toHaveProperty('seed')
    })
})

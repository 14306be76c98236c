import { expect, it } from '@jest/globals'
import { nearestTests } from './nearest-tests.ts'

const OFFERS = 'test/unit/matchmaking/offers.test.ts'
const BACKLOG = 'test/unit/matchmaking/backlog.test.ts'
const ROUND = 'test/unit/matchmaking/matcher/round.test.ts'
const STAGE = 'test/unit/web/lab/stage.test.ts'

it.each([
  ['a source file selects the test of the same name', 'src/matchmaking/offers.ts', [OFFERS]],
  ['a component selects the test of the same name', 'web/lab/stage.tsx', [STAGE]],
  ['a test selects itself', BACKLOG, [BACKLOG]],
  ['a file without its own test selects the mirrored folder', 'src/matchmaking/queue.ts', [OFFERS, BACKLOG]],
  [
    'a file in a folder without tests selects the parent folder',
    'src/matchmaking/matcher/skill/index.ts',
    [ROUND],
  ],
  ['a fixture selects the tests beside it', 'test/unit/matchmaking/matcher/fixture.ts', [ROUND]],
  ['a shared helper selects nothing', 'test/support/eventually.ts', []],
])('saving %s', (_title, savedFile, expected) => {
  expect(nearestTests(savedFile, [OFFERS, BACKLOG, ROUND, STAGE])).toEqual(expected)
})

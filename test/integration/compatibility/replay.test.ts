import { it } from '@jest/globals'
import { fixtures, rejectBreakingChanges } from './fixtures.ts'
import { replay } from './replay.ts'

it.concurrent.each(fixtures)(
  '[UPG-170, UPG-171, UPG-174] imports the export of $version, and continues its matches for its clients',
  async (fixture) => rejectBreakingChanges(fixture, await replay(fixture)),
)

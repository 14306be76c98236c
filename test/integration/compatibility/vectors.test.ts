import { describe, it } from '@jest/globals'
import { findDifferences } from './differences.ts'
import { fixtures, readFixture, rejectBreakingChanges } from './fixtures.ts'
import { computeVectors, listNames } from './vectors.ts'

describe.each(fixtures)('compared with $version', (fixture) => {
  it('[UPG-173] derives the same tokens, IDs, partitions and keys', async () => {
    const vectors = await computeVectors(fixture.folder)

    rejectBreakingChanges(fixture, findDifferences(readFixture(fixture, 'vectors.json'), vectors))
  })

  it('[UPG-174] has every setting', () => {
    const current = listNames()
    const recorded = readFixture(fixture, 'names.json') as typeof current
    const missing = Object.entries(recorded).flatMap(([kind, names]) =>
      names.filter((name) => !current[kind]?.includes(name)).map((name) => `${kind}.${name} is missing`),
    )

    rejectBreakingChanges(fixture, missing)
  })
})

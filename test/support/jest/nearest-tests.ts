import { posix } from 'node:path'

/**
 * Chooses the unit tests to run first when a file is saved: the test of the same name, or else the tests in the
 * mirrored folder. If that folder has none, its parents are tried. Paths are relative to the repository and use `/`.
 */
export function nearestTests(savedFile: string, unitTests: readonly string[]): string[] {
  const mirrored = savedFile.replace(/^src\//, 'test/unit/').replace(/^web\//, 'test/unit/web/')
  const ownTest = mirrored.replace(/(\.test)?\.tsx?$/, '.test.ts')
  if (unitTests.includes(ownTest)) return [ownTest]

  const testsByFolder = Map.groupBy(unitTests, (test) => posix.dirname(test))
  for (let folder = posix.dirname(mirrored); folder !== '.'; folder = posix.dirname(folder)) {
    const tests = testsByFolder.get(folder)
    if (tests) return tests
  }
  return []
}

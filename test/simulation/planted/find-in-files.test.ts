import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { ROOT } from '#support/project-files.ts'
import { filesWithPlantedBugs } from '#support/simulation/planted/find-in-files.ts'

it.each(['src', 'web'])(
  '[SIM-13] %s/, from which the image and the packages are built, has no planted bugs',
  (folder) => {
    expect(filesWithPlantedBugs(join(ROOT, folder))).toEqual([])
  },
)

it('finds the planted bugs of the backend and the mesh in their own folder', () => {
  expect(filesWithPlantedBugs(join(ROOT, 'test/support/simulation/planted'))).toEqual(
    expect.arrayContaining(['backend-bugs.ts', 'engine-bugs.ts']),
  )
})

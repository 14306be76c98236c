// Unity cannot write to a package that it installed from a Git URL, so it ignores every asset that has no .meta file.
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { readProjectFile, ROOT } from '#support/project-files.ts'

const PACKAGE = 'packages/csharp'
/** Unity does not import a folder whose name ends in a tilde. `bin` and `obj` are the output of a local build. */
const NOT_IMPORTED = /~(\/|$)|^(bin|obj)(\/|$)/

const paths = globSync('**', { cwd: join(ROOT, PACKAGE) })
  .map((path) => path.replaceAll('\\', '/'))
  .filter((path) => path !== '.')
const metaFiles = paths.filter((path) => path.endsWith('.meta'))

it('[CLIENT-17] every file and folder of the Unity package has a .meta file, and no .meta file is orphaned', () => {
  const assets = paths.filter((path) => !path.endsWith('.meta'))
  const isImported = (path: string) => !NOT_IMPORTED.test(path)
  expect(assets).toContain('package.json')
  expect(assets.filter((path) => isImported(path) && !metaFiles.includes(`${path}.meta`))).toEqual([])
  expect(metaFiles.filter((path) => !assets.includes(path.replace(/\.meta$/, '')))).toEqual([])
})

it('[CLIENT-17] every .meta file has a unique GUID', () => {
  const guids = metaFiles.map(
    (path) => /^guid: ([\da-f]{32})$/m.exec(readProjectFile(`${PACKAGE}/${path}`))?.[1],
  )
  expect(metaFiles.filter((_path, index) => !guids[index] || guids.indexOf(guids[index]) !== index)).toEqual(
    [],
  )
})

import { existsSync } from 'node:fs'
import { join, posix } from 'node:path'
import { expect, it } from '@jest/globals'
import { readProject, ROOT } from '#support/project-files.ts'

/** A folder can also be named after a minor version. */
const KEBAB_CASE = /^[\w/-]*\/(\d+\.\d+\/)?[a-z0-9]+(-[a-z0-9]+)*(\.[a-z]+)+$/

it('names files in kebab-case', () => {
  const paths = [...readProject('{src,test,bin,scripts}/**/*.{ts,js}').keys()]
  expect(paths.filter((path) => !KEBAB_CASE.test(path))).toEqual([])
})

it('keeps every test in a folder that names its kind or tier', () => {
  const folders = new Set([...readProject('test/**/*.ts').keys()].map((path) => path.split('/')[1]))
  expect([...folders]).toEqual(['deep', 'full', 'integration', 'repository', 'simulation', 'support', 'unit'])
})

it('keeps every unit test in a folder that mirrors one in src or web', () => {
  const mirroredFolder = (path: string) =>
    posix.dirname(path).replace('test/unit', path.startsWith('test/unit/web/') ? '.' : 'src')
  const paths = [...readProject('test/unit/**/*.test.ts').keys()]
  expect(paths.filter((path) => !existsSync(join(ROOT, mirroredFolder(path))))).toEqual([])
})

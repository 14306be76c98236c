import { expect, it } from '@jest/globals'
import { readProject } from '#support/project-files.ts'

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

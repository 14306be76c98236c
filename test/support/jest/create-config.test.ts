import path from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { replacePathSepForRegex } from 'jest-regex-util'

interface Project {
  readonly displayName: string
  readonly testRegex: string
  readonly testPathIgnorePatterns: readonly string[]
}

type CreateConfig = (tiers: readonly string[], rootDir: string) => { readonly projects: readonly Project[] }

const { createConfig }: { createConfig: CreateConfig } = await import(
  import.meta.resolve('./create-config.js')
)

const TIERS = ['quick', 'deep', 'full']

/** Converts a pattern as Jest does on a system with this path separator. */
function toRegExp(pattern: string, sep: string): RegExp {
  const original = path.sep
  Object.assign(path, { sep })
  try {
    return new RegExp(replacePathSepForRegex(pattern))
  } finally {
    Object.assign(path, { sep: original })
  }
}

describe.each([
  ['/home/ann/test/deep/c++ (2)', path.posix],
  [String.raw`C:\Users\Zoë O'Neil\.src\game-mesh (2)`, path.win32],
])('in the checkout %s', (root, system) => {
  function findProjects(tiers: readonly string[], folder: string): string[] {
    const file = system.join(root, 'test', folder, 'a.test.ts')
    const matches = (pattern: string) => toRegExp(pattern, system.sep).test(file)
    return createConfig(tiers, root)
      .projects.filter((project) => matches(project.testRegex))
      .filter((project) => !project.testPathIgnorePatterns.some(matches))
      .map((project) => project.displayName)
  }

  it.each([
    ['unit/backend/storage/cassandra', 'quick', 'unit'],
    ['unit/lab/simulator', 'quick', 'unit'],
    ['integration/cassandra/faults', 'quick', 'cassandra'],
    ['integration/browser', 'quick', 'browser'],
    ['integration/boardgame-io', 'quick', 'boardgame-io'],
    ['integration/e2e/backend', 'quick', 'node'],
    ['simulation/fleet', 'quick', 'node'],
    ['support/cassandra', 'quick', 'node'],
    ['deep/mesh', 'deep', 'node'],
    ['deep/cassandra/own-node', 'deep', 'own-node'],
    ['full/cassandra/own-cluster', 'full', 'own-cluster'],
    ['full/browser', 'full', 'browser'],
  ])('a file in %s runs only in the %s tier, as part of the %s project', (folder, tier, project) => {
    const otherTiers = TIERS.filter((other) => other !== tier)
    expect(findProjects([tier], folder)).toEqual([project])
    expect(findProjects(TIERS, folder)).toEqual([project])
    expect(findProjects(otherTiers, folder)).toEqual([])
  })
})

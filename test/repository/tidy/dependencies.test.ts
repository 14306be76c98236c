import { describe, expect, it } from '@jest/globals'
import { readProject, readProjectFile } from '#support/project-files.ts'

interface PackageFile {
  readonly dependencies: Readonly<Record<string, string>>
  readonly devDependencies: Readonly<Record<string, string>>
}

function findUndocumented(names: readonly string[], decisions: string): string[] {
  return names.filter((name) => !decisions.includes(`\`${name}\``))
}

describe('dependencies', () => {
  const manifest: PackageFile = JSON.parse(readProjectFile('package.json'))
  const all = { ...manifest.dependencies, ...manifest.devDependencies }

  it('each have a rationale in docs/decisions', () => {
    const decisions = [...readProject('docs/decisions/*dependencies*.md').values()].join('\n')
    expect(findUndocumented(Object.keys(all), decisions)).toEqual([])
  })

  it('have exact versions', () => {
    const unpinned = Object.entries(all).filter(([, version]) => !/^\d+\.\d+\.\d+$/.test(version))
    expect(unpinned).toEqual([])
  })

  it('fail the check if they have no rationale', () => {
    expect(
      findUndocumented(['undici', 'uuid'], 'We use `undici` because …; uuid is named without a mark.'),
    ).toEqual(['uuid'])
  })
})

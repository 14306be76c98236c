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

describe('the required version of Node', () => {
  const major = readProjectFile('.node-version').trim()
  const engines = { node: `>=${major}` }

  it('is the same in .node-version, package.json and the version check', () => {
    expect(JSON.parse(readProjectFile('package.json')).engines).toEqual(engines)
    expect(readProjectFile('scripts/check-node.js')).toContain(`REQUIRED_MAJOR = ${major}\n`)
  })

  it.each(['template', 'examples/boardgame-io', 'examples/chess', 'examples/party'])(
    'is the same in %s',
    (project) => {
      expect(JSON.parse(readProjectFile(`${project}/package.json`))).toMatchObject({
        engines,
        devEngines: { runtime: { name: 'node', version: engines.node } },
      })
    },
  )
})

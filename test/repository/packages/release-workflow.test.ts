import { expect, it } from '@jest/globals'
import { parse } from 'yaml'
import { readProjectFile } from '#support/project-files.ts'

interface Job {
  readonly needs?: string | readonly string[]
  readonly strategy?: { readonly matrix: { readonly os?: readonly string[] } }
  readonly 'continue-on-error'?: boolean | string
  readonly 'timeout-minutes'?: number
  readonly steps?: readonly {
    readonly uses?: string
    readonly run?: string
    readonly with?: object
    readonly 'timeout-minutes'?: number
  }[]
}

/** The `continue-on-error` of each job that has not passed on GitHub yet. */
const OPTIONAL_JOBS = {
  macos: true,
  windows: true,
  start: "${{ !startsWith(matrix.os, 'ubuntu') }}",
}

function readJobs(workflow: string): Readonly<Record<string, Job>> {
  return parse(readProjectFile(`.github/workflows/${workflow}`)).jobs
}

function runs({ steps = [] }: Job, text: string): boolean {
  return steps.some(({ run }) => run?.includes(text))
}

it('[UPG-186] every job that publishes waits for the rolling upgrade', () => {
  const jobs = readJobs('release.yml')
  const waitsForUpgrade = ({ needs = [] }: Job): boolean =>
    [needs]
      .flat()
      .map((name) => jobs[name] ?? {})
      .some((job) => runs(job, 'test:full -- rolling-upgrade') || waitsForUpgrade(job))

  const publishers = Object.values(jobs).filter((job) => runs(job, '--publish'))
  expect(publishers.map(waitsForUpgrade)).toEqual([true, true, true, true])
})

it('[PACK-2600] the release needs no stored secret', () => {
  expect(readProjectFile('.github/workflows/release.yml')).not.toMatch(/secrets\./)
})

it('[PACK-843] builds the image on both platforms, in the dry run and for the release', () => {
  const builders = Object.values(readJobs('release.yml')).filter((job) => runs(job, 'main.ts image'))

  const runners = ['ubuntu-24.04', 'ubuntu-24.04-arm']
  expect(builders.map(({ strategy }) => strategy?.matrix.os)).toEqual([runners, runners])
})

it.each(['release.yml', 'ci.yml'])('[UPG-186] %s fetches the tags for the rolling upgrade', (workflow) => {
  const job = Object.values(readJobs(workflow)).find((candidate) => runs(candidate, 'test:full'))

  expect(job?.steps?.[0]?.with).toMatchObject({ 'fetch-depth': 0 })
})

it.each(['ci.yml', 'release.yml', 'site.yml'])('%s runs the Node in .node-version', (workflow) => {
  for (const [name, { steps = [] }] of Object.entries(readJobs(workflow))) {
    const firstUse = steps.findIndex(({ run = '' }) => /\b(node|npm|npx)\b|\.ci\/run/.test(run))
    if (firstUse === -1) continue

    const setup = steps.slice(0, firstUse).find(({ uses }) => uses?.startsWith('actions/setup-node@'))
    expect({ [name]: setup?.with }).toMatchObject({ [name]: { 'node-version-file': '.node-version' } })
  }
})

it('only the macOS and Windows jobs can fail without blocking a release', () => {
  // RELEASING.md allows a temporary exception for the audit.
  const optional = Object.entries(readJobs('ci.yml'))
    .filter(([name, job]) => name !== 'audit' && job['continue-on-error'])
    .map(([name, job]) => [name, job['continue-on-error']])

  expect(Object.fromEntries(optional)).toEqual(OPTIONAL_JOBS)
})

it('an optional job that hangs fails its step before the job is canceled', () => {
  const jobs = readJobs('ci.yml')

  for (const name of Object.keys(OPTIONAL_JOBS)) {
    const { steps = [], 'timeout-minutes': limit = 0 } = jobs[name] ?? {}
    expect(steps.at(-1)?.['timeout-minutes']).toBeLessThan(limit)
  }
})

it('RELEASING.md claims the npm names before the first push', () => {
  const [beforePush] = readProjectFile('RELEASING.md').split('git push')

  expect(beforePush).toMatch(/for name in @gamemesh\/client @gamemesh\/mesh gamemesh; do[^`]*npm publish/)
})

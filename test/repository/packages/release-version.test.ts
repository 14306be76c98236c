import { execFileSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { checkFixtures, checkUnreleased, FIXTURES } from '../../../scripts/release/fixtures.ts'
import { checkInstructions, EDITS, syncInstructions } from '../../../scripts/release/instructions.ts'
import {
  channel,
  checkTag,
  readVersion,
  syncVersion,
  VERSIONED_FILES,
} from '../../../scripts/release/version.ts'
import { ROOT } from '#support/project-files.ts'

const MANIFESTS = ['package.json', 'package-lock.json']

let root: string

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'gamemesh-version-'))
  writeFileSync(join(root, 'CHANGELOG.md'), '## 1.1.0 (unreleased)\n\n## 1.0.0 (2030-01-31)\n')
})

afterEach(() => rmSync(root, { recursive: true }))

const check = (version: string, tag: string) => () => checkTag({ root, version, isDryRun: true }, tag)

it('[PACK-840] all packages have the same version', () => {
  expect(() => readVersion(ROOT)).not.toThrow()
})

/** Copies the project's files, and changes their version as a maintainer would. */
function setVersion(version: string): void {
  for (const path of MANIFESTS) writeFileSync(join(root, path), JSON.stringify({ version }))
  for (const path of VERSIONED_FILES) cpSync(join(ROOT, path), join(root, path))
  syncVersion(root)
}

it('[UPG-142] one command copies the version to every package and client', () => {
  setVersion('7.8.9-rc.1')

  expect(readVersion(root)).toBe('7.8.9-rc.1')
})

it.each([...MANIFESTS, ...VERSIONED_FILES])(
  '[PACK-840, UPG-142] rejects another version in %s',
  (outdated) => {
    setVersion('7.8.9')
    const path = join(root, outdated)
    writeFileSync(path, readFileSync(path, 'utf8').replace('7.8.9', '1.0.0'))

    expect(() => readVersion(root)).toThrow('change it to')
  },
)

it.each(['1.0.0', 'v1.0.1', 'v1.0.0-rc.1'])('[PACK-840] rejects the tag %s for version 1.0.0', (tag) => {
  expect(check('1.0.0', tag)).toThrow('need the tag v1.0.0')
})

it('requires dated release notes, except for a prerelease', () => {
  expect(check('1.1.0', 'v1.1.0')).toThrow('CHANGELOG.md')
  expect(check('1.0.0', 'v1.0.0')).not.toThrow()
  expect(check('1.1.0-rc.1', 'v1.1.0-rc.1')).not.toThrow()
})

it('[PACK-842] a release requires instructions that install from npm, and one command writes them', () => {
  for (const page of Object.keys(EDITS)) cpSync(join(ROOT, page), join(root, page))
  syncInstructions(root)
  expect(() => checkInstructions(root)).not.toThrow()
  for (const page of [
    'build/sessions',
    'operate/backups',
    'operate/console',
    'operate/placement',
    'reference/cassandra-backups',
  ])
    expect(readFileSync(join(root, `docs/${page}.md`), 'utf8')).not.toContain('bin/gamemesh.js')

  const tutorial = join(root, 'docs/start/tutorial.md')
  expect(readFileSync(tutorial, 'utf8')).toContain('\nnpx gamemesh new my-game\n')
  writeFileSync(tutorial, 'You need a clone.')
  expect(() => checkInstructions(root)).toThrow('tutorial.md still says "clone"')
})

it("[PACK-3441] a release's pages name `npm start` only for a clone or a game's project", () => {
  const pagesAboutProjects = [
    'build/debugging',
    'build/offline',
    'clients/react',
    'operate/maintenance',
    'operate/one-server',
    'operate/three-regions',
    'start/tutorial',
  ]
  const pagesThatNeedClone = ['clients/unity', 'operate/compose']
  const pagesAboutRepository = ['decisions/0001-dependencies', 'understand/status']
  for (const path of ['docs', ...Object.keys(EDITS)])
    cpSync(join(ROOT, path), join(root, path), { recursive: true })
  syncInstructions(root)

  const read = (page: string) => readFileSync(join(root, `docs/${page}.md`), 'utf8')
  const pages = globSync('**/*.md', { cwd: join(root, 'docs') }).map((path) =>
    path.replaceAll('\\', '/').replace(/\.md$/, ''),
  )
  expect(pages.filter((page) => read(page).includes('npm start')).toSorted()).toEqual(
    [...pagesAboutProjects, ...pagesThatNeedClone, ...pagesAboutRepository].toSorted(),
  )
  for (const page of pagesThatNeedClone) expect(read(page)).toMatch(/in a clone of Gamemesh/i)
  expect(read('operate/troubleshooting')).toContain('`npx gamemesh start --port 9080`')
})

it('[PACK-840] a prerelease does not become latest', () => {
  expect(['1.0.0', '1.0.0-rc.1'].map(channel)).toEqual(['latest', 'next'])
})

it('[UPG-175] requires the fixtures of the minor version, except for a prerelease', () => {
  const checkVersion = (version: string) => () => checkFixtures({ root, version, isDryRun: true })
  mkdirSync(join(root, FIXTURES, '1.0'), { recursive: true })

  expect(checkVersion('1.1.0')).toThrow('npm run fixtures')
  expect(checkVersion('1.0.3')).not.toThrow()
  expect(checkVersion('1.1.0-rc.1')).not.toThrow()
})

it('[UPG-175] does not record the fixtures of a released minor version again', () => {
  const git = (...args: string[]) => execFileSync('git', args, { cwd: root, encoding: 'utf8', stdio: 'pipe' })
  git('init')
  // Tagging a file needs no commit, and so no Git identity.
  const object = git('hash-object', '-w', 'CHANGELOG.md').trim()
  for (const tag of ['v1.0.0', 'v1.1.0-rc.1', 'v1.10.0']) git('update-ref', `refs/tags/${tag}`, object)

  expect(() => checkUnreleased(root, '1.0.1')).toThrow('v1.0.0 is released')
  expect(() => checkUnreleased(root, '1.1.0')).not.toThrow()
})

import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { build } from 'rolldown'
import { transformSync } from 'rolldown/utils'
import { installTool } from '../../../scripts/install-tool.ts'
import { followGuide } from '#support/guide-project.ts'
import { ROOT } from '#support/project-files.ts'

const BROWSERS = { chrome: '100', firefox: '100', safari_ios: '15.4' }
const TARGET = [`chrome${BROWSERS.chrome}`, `firefox${BROWSERS.firefox}`, `ios${BROWSERS.safari_ios}`]

const HARMLESS = [
  // It only names a method.
  'session.ts: Symbol.asyncDispose',
  // These are cursors, which a phone does not show.
  'style.css: default',
  'style.css: pointer',
]

const TOO_NEW = {
  'too-new.ts': `
    import type { Match } from '@gamemesh/client'
    declare const match: Match | undefined
    match?.players.toReversed()
    AbortSignal.any([])
    const { groupBy } = Object
    new Map().keys().toArray()
    document.body.ariaLabel = ''
    requestIdleCallback(() => /(?<=a)b/)`,
  'too-new.css': 'a:has(b) { translate: 0 1dvh; color: color-mix(in srgb, red, blue) }',
}

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')
const sourcesIn = (folder: string) =>
  globSync('**/*.{ts,css}', { cwd: folder }).map((name) => join(folder, name))
const isPlanted = (line: string) => line.startsWith('too-new.')

/** The build converts newer syntax, but it only wraps a newer regular expression in a call that throws later. */
function findUnsupportedSyntax(file: string): string[] {
  const source = readFileSync(file, 'utf8')
  const { code, errors, warnings } = transformSync(file, source, { target: TARGET })

  const problems = [...errors, ...warnings].map(({ message }) => message)
  if (code.split('RegExp(').length > source.split('RegExp(').length) problems.push('regular expression')
  return problems.map((problem) => `${basename(file)}: ${problem}`)
}

/** Lists our own files that have code in the bundle of local play. */
async function engineSources(): Promise<string[]> {
  const { output } = await build({ input: join(ROOT, 'src/local/index.ts'), platform: 'node', write: false })
  return output[0].moduleIds.filter((path) => path.endsWith('.ts'))
}

const cleanup = new DisposableStack()
let unsupported: string[]
let unsupportedInEngine: string[]

beforeAll(async () => {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-browsers-'))
  cleanup.defer(() => rmSync(folder, { recursive: true }))
  for (const [name, code] of Object.entries(TOO_NEW)) writeFileSync(join(folder, name), code)

  const pages = globSync('docs/**/*.md', { cwd: ROOT })
    .filter((guide) => read(guide).includes(' title="src/'))
    .map((guide) => join(cleanup.use(followGuide(guide)).folder, 'src'))
  // In local play, the adapter for boardgame.io also runs in the page.
  const ours = ['src/client', 'src/boardgame-io', 'template/src'].map((path) => join(ROOT, path))
  const files = [folder, ...ours, ...pages].flatMap(sourcesIn)
  files.push(join(ROOT, 'template/rules.ts'))

  const tool = join(installTool('browser-compat', folder), 'find-unsupported.js')
  const { findUnsupported } = await import(pathToFileURL(tool).href)
  unsupported = [
    ...findUnsupported(files, BROWSERS, { '@gamemesh/client': [join(ROOT, 'src/client/index.ts')] }),
    ...files.filter((file) => file.endsWith('.ts')).flatMap(findUnsupportedSyntax),
  ]

  // The bundle has the dependencies, but only the sources have the types that identify a method. The sources also have
  // functions that only a server calls, so a finding counts only if its name is in the bundle.
  const bundle = read('dist/local/index.js')
  const bundleFile = join(folder, 'bundle.ts')
  writeFileSync(bundleFile, bundle)
  const isInBundle = (line: string) => new RegExp(`\\b${line.split(/[ .]/).at(-1)}\\b`).test(bundle)
  unsupportedInEngine = [
    ...findUnsupported([bundleFile, ...(await engineSources())], BROWSERS).filter(isInBundle),
    ...findUnsupportedSyntax(bundleFile),
  ]
})

afterAll(() => cleanup.dispose())

it("[CLIENT-940] the client, the starter's page and the guides' versions of it use only what the oldest browsers have", () => {
  expect(unsupported.filter((line) => !isPlanted(line)).toSorted()).toEqual(HARMLESS)
})

it('[LOCAL-1887] local play uses only what the oldest browsers have', () => {
  expect(unsupportedInEngine).toEqual([])
})

it('[CLIENT-940] the starter is built for the oldest browsers', () => {
  expect(read('template/vite.config.ts')).toContain(`target: ['${TARGET.join("', '")}']`)
})

it('the check finds newer methods, statics, globals, syntax and CSS', () => {
  expect(unsupported.filter(isPlanted).toSorted()).toEqual([
    'too-new.css: :has',
    'too-new.css: color-mix()',
    'too-new.css: dvh',
    'too-new.css: translate',
    'too-new.ts: AbortSignal.any',
    'too-new.ts: Array.toReversed',
    'too-new.ts: Element.ariaLabel',
    'too-new.ts: Iterator.toArray',
    'too-new.ts: Object.groupBy',
    'too-new.ts: regular expression',
    'too-new.ts: requestIdleCallback',
  ])
})

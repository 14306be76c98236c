import { describe, expect, it } from '@jest/globals'
import { readProject } from '#support/project-files.ts'
import { mayImportFile } from './areas.ts'
import { findCycles, findImports, type Import } from './import-graph.ts'
import { mayImportPackage } from './packages.ts'

/** The entry points that are used from outside `src`, such as the packages and the store for unit tests. */
const ENTRIES: readonly RegExp[] = [
  /^src\/index\.ts$/,
  /^src\/cli\/main\.ts$/,
  /^src\/testing\/index\.ts$/,
  /^src\/mesh\/sdk\/index\.ts$/,
  /^src\/client\/(react\/)?index\.ts$/,
  /^src\/(client\/)?boardgame-io\/index\.ts$/,
  // Local play, and the file that its build substitutes for Node's modules.
  /^src\/local\/(index|node-shims)\.ts$/,
  // Runs as a child process.
  /^src\/backend\/rules-vm\/bundler-process\.ts$/,
  // Runs as a worker thread.
  /^src\/backend\/rules-vm\/worker-thread\.ts$/,
  // The Vite plugin, and the file that it loads into the server's process.
  /^src\/vite\/(index|preload)\.ts$/,
  // For benchmarks and tests.
  /^src\/lab\/simulator\/cluster\//,
]

const sources = readProject('src/**/*.ts')
const imports = findImports(sources)
const fileImports = imports.filter(({ isFile }) => isFile)
const packageImports = imports.filter(({ isFile }) => !isFile)

const format = ({ from, to }: Import) => `${from} imports ${to}`

describe('the source files', () => {
  it('import only files that exist', () => {
    const missing = fileImports.filter(({ to }) => to.startsWith('src/') && !sources.has(to))
    expect(missing.map(format)).toEqual([])
  })

  it('import only from their own layer or a lower one, as listed in areas.ts', () => {
    expect(fileImports.filter(({ from, to }) => !mayImportFile(from, to)).map(format)).toEqual([])
  })

  it('import each package only where packages.ts allows it', () => {
    expect(packageImports.filter(({ from, to }) => !mayImportPackage(from, to)).map(format)).toEqual([])
  })

  it('import packages statically, so that the linter can check the imported names', () => {
    expect(packageImports.filter(({ isDynamic }) => isDynamic).map(format)).toEqual([])
  })

  it('are all imported by another file', () => {
    const imported = new Set(fileImports.map(({ to }) => to))
    const isUsed = (path: string) => imported.has(path) || ENTRIES.some((entry) => entry.test(path))
    expect(sources.size).toBeGreaterThan(0)
    expect([...sources.keys()].filter((path) => !isUsed(path))).toEqual([])
  })
})

// The linter's import/no-cycle rule does not follow dynamic imports.
it('src and web have no import cycles, even through type imports and dynamic imports', () => {
  expect(findCycles([...imports, ...findImports(readProject('web/**/*.{ts,tsx}'))])).toEqual([])
})

it.each([
  `import type { A } from './a.ts'`,
  `import './a.ts'`,
  `export * from './a.ts'`,
  `export { a } from './a.ts'`,
  `await import('./a.ts')`,
  `require('./a.ts')`,
  `import.meta.resolve('./a.ts')`,
  `new URL('./a.ts', import.meta.url)`,
])('the import graph has a cycle through %s', (text) => {
  const files = new Map([
    ['a.ts', `import './b.ts'`],
    ['b.ts', text],
  ])
  expect(findCycles(findImports(files))).toEqual(['a.ts > b.ts > a.ts'])
})

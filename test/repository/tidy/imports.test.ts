import { describe, expect, it } from '@jest/globals'
import { directionViolations } from './areas.ts'
import { allImports, cycles, findImports, orphans } from './import-graph.ts'
import { packageViolations } from './packages.ts'
import { readProject } from '../../support/project-files.ts'

/** The entry points that are used from outside `src`, such as the packages and the store for unit tests. */
const ENTRIES: readonly RegExp[] = [
  /^src\/index\.ts$/,
  /^src\/cli\/main\.ts$/,
  /^src\/testing\/index\.ts$/,
  /^src\/mesh\/sdk\/index\.ts$/,
  /^src\/client\/index\.ts$/,
  // Runs as a child process.
  /^src\/backend\/rules-vm\/bundler-process\.ts$/,
  // Runs as a worker thread.
  /^src\/backend\/rules-vm\/worker-thread\.ts$/,
  // The Vite plugin, and the file that it loads into the server's process.
  /^src\/vite\/(index|preload)\.ts$/,
  // For the pages in `web`.
  /^src\/lab\/simulator\/page\//,
  // For benchmarks and tests.
  /^src\/lab\/simulator\/cluster\//,
]

const sources = readProject('src/**/*.ts')
const imports = allImports(sources)
const isEntry = (path: string) => ENTRIES.some((entry) => entry.test(path))

describe('the source files', () => {
  it('are found', () => {
    expect(sources.size).toBeGreaterThan(10)
    expect(imports.length).toBeGreaterThan(sources.size)
  })

  it('import only files that exist', () => {
    const missing = imports.filter(
      ({ to, internal }) => internal && to.startsWith('src/') && !sources.has(to),
    )
    expect(missing.map(({ from, to }) => `${from} imports ${to}`)).toEqual([])
  })

  it('import only from their own layer or a lower layer', () => {
    expect(directionViolations(imports)).toEqual([])
  })

  it('have no import cycles, including type imports', () => {
    expect(cycles(imports).map((cycle) => cycle.join(' > '))).toEqual([])
  })

  it('are all imported by another file', () => {
    expect(orphans(sources, imports, isEntry)).toEqual([])
  })

  it('import each package only where it is allowed', () => {
    expect(packageViolations(imports)).toEqual([])
  })
})

const from = (path: string, text: string) => findImports(path, text)

describe('the import parser', () => {
  it('finds every form of import', () => {
    const text = [
      `import a, {`,
      `  type b,`,
      `} from './a.ts'`,
      `import type { C } from "../c.ts"`,
      `export * from './d.ts'`,
      `export { e } from './e.ts'`,
      `import './f.ts'`,
      `const g = await import('./g.ts')`,
      `const h = new URL('./h.ts', import.meta.url)`,
      `import { v5 } from 'uuid'`,
      `import x from '@scope/name/deep'`,
      `const i = require('./i.ts')`,
    ].join('\n')
    const found = from('src/base/x.ts', text).map(({ to }) => to)
    expect(found.toSorted()).toEqual(
      [
        ...['a', 'd', 'e', 'f', 'g', 'h', 'i'].map((name) => `src/base/${name}.ts`),
        'src/c.ts',
        'uuid',
        '@scope/name',
      ].toSorted(),
    )
  })

  it('is not misled by comments, strings and regular expressions', () => {
    const text = [
      `// import a from './a.ts'`,
      `/* import b from './b.ts' */`,
      `const c = "import c from './c.ts'"`,
      'const d = `import d from "./d.ts" ${"import e from \'./e.ts\'"} import f from "./f.ts"`',
      `const g = /import g from '.\\/g.ts'/`,
      `const quote = /["']/.test(c) // "`,
      `import h from './h.ts'`,
    ].join('\n')
    expect(from('src/base/x.ts', text).map(({ to }) => to)).toEqual(['src/base/h.ts'])
  })
})

describe('the import direction check', () => {
  it.each([
    ['src/base/a.ts', '../platform/b.ts', 'src/platform/ is above src/base/'],
    ['src/platform/a.ts', '../backend/b.ts', 'src/backend/ is above src/platform/'],
    ['src/backend/sessions/a.ts', '../regions/b.ts', 'src/backend/regions/ is above src/backend/sessions/'],
    ['src/backend/regions/a.ts', '../api/b.ts', 'src/backend/api/ is above src/backend/regions/'],
    [
      'src/backend/matches/a.ts',
      '../matchmaking/b.ts',
      'src/backend/matchmaking/ is above src/backend/matches/',
    ],
    ['src/backend/live/a.ts', '../api/b.ts', 'src/backend/api/ is above src/backend/live/'],
    ['src/backend/a.ts', '../gossiper/b.ts', 'src/gossiper/ is above src/backend/'],
    ['src/backend/a.ts', '../cli/b.ts', 'src/cli/ is above src/backend/'],
    ['src/backend/storage/embedded/a.ts', '../cassandra/b.ts', 'these areas must stay independent'],
    ['src/lab/simulator/a.ts', '../maelstrom/b.ts', 'these areas must stay independent'],
    [
      'src/oddity/a.ts',
      '../base/b.ts',
      'src/oddity/a.ts is in no area; list it in test/repository/tidy/areas.ts',
    ],
  ])('%s must not import %s', (path, specifier, reason) => {
    expect(directionViolations(from(path, `import type { X } from '${specifier}'`))).toEqual([
      expect.stringContaining(`: ${reason}`),
    ])
  })

  it.each([
    ['src/backend/sessions/a.ts', './b.ts'],
    ['src/backend/sessions/a.ts', '../../base/b.ts'],
    ['src/backend/forwarding/a.ts', '../schemas/b.ts'],
    ['src/backend/a.ts', './config/b.ts'],
    ['src/lab/simulator/a.ts', '../../backend/b.ts'],
    ['src/cli/main.ts', './cli/b.ts'],
  ])('%s may import %s', (path, specifier) => {
    expect(directionViolations(from(path, `import { x } from '${specifier}'`))).toEqual([])
  })
})

describe('the cycle check', () => {
  it('finds a cycle through several files and a file that imports itself', () => {
    const ring = new Map([
      ['src/base/a.ts', `import type { B } from './b.ts'`],
      ['src/base/b.ts', `export * from './c.ts'`],
      ['src/base/c.ts', `import { a } from './a.ts'`],
      ['src/base/d.ts', `import './d.ts'\nimport './a.ts'`],
    ])
    expect(cycles(allImports(ring))).toEqual([
      ['src/base/a.ts', 'src/base/b.ts', 'src/base/c.ts', 'src/base/a.ts'],
      ['src/base/d.ts', 'src/base/d.ts'],
    ])
  })

  it('does not report a diamond dependency as a cycle', () => {
    const diamond = new Map([
      ['src/base/a.ts', `import './b.ts'\nimport './c.ts'`],
      ['src/base/b.ts', `import './d.ts'`],
      ['src/base/c.ts', `import './d.ts'`],
      ['src/base/d.ts', ''],
    ])
    expect(cycles(allImports(diamond))).toEqual([])
  })
})

describe('the unused file check', () => {
  it('finds a file that is never imported', () => {
    const files = new Map([
      ['src/cli/main.ts', `import '../base/a.ts'`],
      ['src/base/a.ts', ''],
      ['src/base/lost.ts', ''],
    ])
    expect(orphans(files, allImports(files), isEntry)).toEqual(['src/base/lost.ts'])
  })
})

describe('the package check', () => {
  it.each([
    ['src/mesh/sdk/index.ts', `import express from 'express'`],
    ['src/cli/up/up.ts', `import type { Client } from 'cassandra-driver'`],
    ['src/backend/forwarding/heartbeat.ts', `import { request } from 'undici'`],
    ['src/backend/storage/cassandra/store.ts', `import { open } from 'lmdb'`],
    ['src/backend/compose.ts', `import { pino } from 'pino'`],
    ['src/backend/compose.ts', `import { Registry } from 'prom-client'`],
    ['src/backend/sessions/ids.ts', `import { v4 } from 'uuid'`],
    ['src/backend/sessions/ids.ts', `import { v5, v7 as fresh } from 'uuid'`],
    ['src/backend/sessions/ids.ts', `import * as uuid from 'uuid'`],
    ['src/backend/sessions/ids.ts', `import { hash } from 'node:crypto'`],
    ['src/vite/index.ts', `import { createLogger } from 'vite'`],
    ['src/platform/http/router.ts', `import lodash from 'lodash'`],
  ])('rejects in %s: %s', (path, text) => {
    expect(packageViolations(from(path, text))).toHaveLength(1)
  })

  it.each([
    ['src/backend/app.ts', `import express from 'express'`],
    ['src/backend/sessions/session.ts', `import { v5 } from 'uuid'`],
    ['src/platform/system-runtime.ts', `import { v4 } from 'uuid'`],
    ['src/backend/storage/embedded/open.ts', `import { open } from 'lmdb'\nimport { join } from 'node:path'`],
  ])('allows in %s: %s', (path, text) => {
    expect(packageViolations(from(path, text))).toEqual([])
  })
})

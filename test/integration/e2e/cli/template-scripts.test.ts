import { exec } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import { BUNDLER_ONLY_FILES, BUNDLER_ONLY_OUTPUT } from '#support/bundler-only-files.ts'
import { ROOT } from '#support/project-files.ts'

/** Runs a command in a project that has the template's scripts, and returns its output. */
async function run(command: string, files: Record<string, string>): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-scripts-'))
  try {
    copyFileSync(join(ROOT, 'template/package.json'), join(folder, 'package.json'))
    mkdirSync(join(folder, 'node_modules'))
    symlinkSync(ROOT, join(folder, 'node_modules/gamemesh'), 'junction')
    for (const [path, content] of Object.entries({ '.env': 'MOTD=hello\nSHOP=open\n', ...files })) {
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), content)
    }

    const { stdout } = await promisify(exec)(command, {
      cwd: folder,
      env: { ...process.env, SHOP: 'closed' },
    })
    return stdout.trim()
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const start = (server: string, files = {}) =>
  run('npm start --silent', { ...BUNDLER_ONLY_FILES, ...files, 'server.ts': server })

it('[GAME-872] npm start gives server.ts the variables of .env, unless the environment sets them', async () => {
  expect(await start('console.log(process.env.MOTD, process.env.SHOP)')).toBe('hello closed')
})

it('[DEV-980, RULES-2161, RULES-2162] a test and the rules get the same value from a helper that Node alone cannot load', async () => {
  const output = await run('npm test --silent', {
    ...BUNDLER_ONLY_FILES,
    'rules.ts': `import { card } from './lib/card'
      export const reduce = () => ({ state: card })
      export const view = () => null`,
    'rules.test.ts': `import { startMatch } from 'gamemesh/testing'
      import { card } from './lib/card'
      console.log(card, '=', (await startMatch('rules.ts', { players: ['alice'] })).state)`,
  })

  expect(output).toContain(`${BUNDLER_ONLY_OUTPUT} = ${BUNDLER_ONLY_OUTPUT}`)
})

it('[DEV-980] npm start loads that helper in server.ts and in its worker threads', async () => {
  const output = await start(`import { isMainThread, Worker } from 'node:worker_threads'
    import { card } from './lib/card'
    console.log(card)
    if (isMainThread) new Worker(new URL(import.meta.url))`)

  expect(output.split('\n')).toEqual([BUNDLER_ONLY_OUTPUT, BUNDLER_ONLY_OUTPUT])
})

it('[DEV-980] a CommonJS module can still require JSON, and try a package that is missing', async () => {
  const legacy = `try { require('missing') } catch ({ code }) { console.log(code, require('./lib/deck.json').size) }`

  expect(await start(`import './legacy.cjs'`, { 'legacy.cjs': legacy })).toBe('MODULE_NOT_FOUND 52')
})

it.each([
  [
    'the use of an image',
    `import { face } from './lib/faces'\nJSON.stringify(face)`,
    /index\.tsx imports .*smile\.png, which only the page can use.*server\.ts:2/s,
  ],
  ['a thrown error', `type Unused = 1\n\nthrow new Error('bug')`, /server\.ts:3:7/],
  ['a syntax error', '\nconst card = = 1', /Unexpected token.*server\.ts:2:14/s],
  ['a missing file', `import './missing'`, /Cannot find module .*missing.* imported from .*server\.ts/],
])('[DEV-980] %s names its source', async (_name, server, message) => {
  await expect(start(server)).rejects.toThrow(message)
})

it('[DEV-980] npm test reports the source line of a failed test', async () => {
  const source = `import { test } from 'node:test'\n\n\ntest('fails', () => Promise.reject())`

  await expect(run('npm test --silent', { 'rules.test.ts': source })).rejects.toMatchObject({
    stdout: expect.stringContaining('rules.test.ts:4:1'),
  })
})

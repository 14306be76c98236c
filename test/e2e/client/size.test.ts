import { execFileSync } from 'node:child_process'
import { gzipSync } from 'node:zlib'
import { expect, it } from '@jest/globals'

/** Runs in a separate process, because the bundler does not work in Jest's realm. */
const BUNDLE = `
  import { build } from 'vite'
  const rolldownOptions = { input: 'src/client/index.ts', preserveEntrySignatures: 'strict' }
  const { output } = await build({
    configFile: false,
    logLevel: 'error',
    build: { write: false, target: 'es2022', modulePreload: false, rolldownOptions },
  })
  console.log(JSON.stringify(output))`

it('[CLIENT-9] the client adds at most 13 kB to a game and has no imports', () => {
  const options = { cwd: new URL('../../..', import.meta.url), encoding: 'utf8' } as const
  const output = JSON.parse(execFileSync(process.execPath, ['--input-type=module', '-e', BUNDLE], options))
  expect(output).toMatchObject([{ imports: [], exports: expect.arrayContaining(['connect']) }])
  expect(gzipSync(output[0].code).length).toBeLessThanOrEqual(13_000)
})

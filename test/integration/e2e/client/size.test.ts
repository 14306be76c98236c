import { execFileSync } from 'node:child_process'
import { gzipSync } from 'node:zlib'
import { expect, it } from '@jest/globals'

/** Runs in a separate process, because the bundler does not work in Jest's realm. */
const BUNDLE = `
  import { build } from 'vite'
  const client = JSON.stringify(process.cwd() + '/src/client/index.ts')

  async function bundle(exported) {
    const game = {
      name: 'game',
      resolveId: (id) => (id === 'virtual:game' ? id : null),
      load: (id) => (id === 'virtual:game' ? 'export ' + exported + ' from ' + client : null),
    }
    const rolldownOptions = { input: 'virtual:game', preserveEntrySignatures: 'strict' }
    const { output } = await build({
      configFile: false,
      logLevel: 'error',
      plugins: [game],
      build: { write: false, target: 'es2022', modulePreload: false, rolldownOptions },
    })
    return output
  }

  console.log(JSON.stringify([await bundle('{ connect }'), await bundle('*')]))`

it('[CLIENT-9] the client adds at most 20 kB to a game, or 20.7 kB with guest login, and has no imports', () => {
  const options = { cwd: new URL('../../../..', import.meta.url), encoding: 'utf8' } as const
  const [withoutGuests, whole] = JSON.parse(
    execFileSync(process.execPath, ['--input-type=module', '-e', BUNDLE], options),
  )

  expect(withoutGuests).toMatchObject([{ imports: [], exports: ['connect'] }])
  expect(whole).toMatchObject([{ imports: [], exports: expect.arrayContaining(['connect', 'loginAsGuest']) }])
  expect(gzipSync(withoutGuests[0].code).length).toBeLessThanOrEqual(20_000)
  expect(gzipSync(whole[0].code).length).toBeLessThanOrEqual(20_700)
})

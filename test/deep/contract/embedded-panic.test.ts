import { afterEach, beforeEach, expect } from '@jest/globals'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { itNeeding } from '#support/needs.ts'

const ENVIRONMENT = new URL('../../../src/backend/storage/embedded/environment.ts', import.meta.url).href
const META_PAGE = new URL('./support/meta-page.ts', import.meta.url).href
const HANGING_MS = 60_000

let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-panic-'))
})

afterEach(() => rmSync(folder, { recursive: true }))

/** Runs `script` in a process whose next commit cannot write its meta page. The process then prints the saved keys. */
function run(script: string) {
  const source = `
    import { Environment } from '${ENVIRONMENT}'
    import { breakMetaPageWrites } from '${META_PAGE}'
    const store = new Environment(${JSON.stringify(folder)}, { warn: console.log, error() {} })
    const put = (key) => store.tables.clusterValues.putSync(key, '')
    await store.transact(() => put('before'))
    breakMetaPageWrites(store.path)
    ${script}
    console.log([...store.tables.clusterValues.getKeys()].join())
    await store.close()`
  return spawnSync(process.execPath, ['--input-type=module', '--eval', source], {
    encoding: 'utf8',
    timeout: HANGING_MS,
    killSignal: 'SIGKILL',
  })
}

const RECOVERED = {
  status: 0,
  stdout: expect.stringMatching(/^the data folder was reopened after a disk failure.*\nbefore,next\n$/s),
}

itNeeding('Linux')('[DSK-1700] a write succeeds right after a commit failed to write the meta page', () => {
  const finished = run(`
    await store.transact(() => put('failed')).catch(() => {})
    await store.transact(() => put('next'))`)

  expect(finished).toMatchObject(RECOVERED)
})

itNeeding('Linux')('[DSK-1700] a write succeeds if it arrives during the commit that fails', () => {
  // The event loop is blocked, so the commit has failed but is not yet reported when the next write arrives.
  const finished = run(`
    const running = Promise.withResolvers()
    store.transact(() => running.resolve(put('failed'))).catch(() => {})
    await running.promise
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200)
    await store.transact(() => put('next'))`)

  expect(finished).toMatchObject(RECOVERED)
})

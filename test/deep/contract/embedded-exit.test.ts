import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Environment } from '#src/backend/storage/embedded/environment.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { itNeeding } from '#support/needs.ts'

const ENVIRONMENT = new URL('../../../src/backend/storage/embedded/environment.ts', import.meta.url).href
const HANGING_MS = 60_000

let folder: string
/** Stays open, as another server would. LMDB resets its locks when the first process opens the files. */
let other: Environment

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-exit-'))
  other = new Environment(folder, silentLogger)
})

afterEach(async () => {
  await other.close()
  rmSync(folder, { recursive: true })
})

/** Runs `script` in a process that has saved one value, and can save more with `store` and `put`. */
function run(script: string, under: readonly string[] = []) {
  const source = `
    import { Environment } from '${ENVIRONMENT}'
    const store = new Environment(${JSON.stringify(folder)}, console)
    const put = (key) => store.tables.clusterValues.putSync(key, '')
    await store.transact(() => put('acknowledged'))
    ${script}`
  const [program, ...args] = [...under, process.execPath, '--input-type=module', '--eval', source]
  return spawnSync(program, args, { encoding: 'utf8', timeout: HANGING_MS, killSignal: 'SIGKILL' })
}

/** lmdb-js starts its thread in an earlier immediate, and the event loop cannot serve that thread before this one. */
const duringTransaction = (statement: string) => `
  store.transact(() => put('pending'))
  setImmediate(() => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20)
    ${statement}
  })`

/** Reads in a transaction, which needs the write lock. */
const readKeys = () => other.transact(() => [...other.tables.clusterValues.getKeys()])

it.each([
  ['an uncaught exception', "throw new Error('a bug')"],
  ['an unhandled rejection', "Promise.reject(new Error('a bug'))"],
])('[EMB-1580] %s during a transaction is printed, and ends the process', async (_, statement) => {
  const { status, stderr } = run(duringTransaction(statement))

  expect(status).toBe(1)
  expect(stderr).toMatch(/^Error: a bug\n +at /)
  expect(await readKeys()).toEqual(['acknowledged'])
})

itNeeding('Linux', 'permission to create a PID namespace')(
  "[EMB-1580] a container's first process exits during a transaction",
  async () => {
    const script = duringTransaction('throw new Error(`a bug in process ${process.pid}`)')
    const { status, stderr } = run(script, ['unshare', '--pid', '--fork', '--kill-child'])

    expect(status).toBe(1)
    expect(stderr).toContain('a bug in process 1\n')
    expect(await readKeys()).toEqual(['acknowledged'])
  },
)

it("[EMB-1580] process.exit in the middle of a transaction runs the application's listeners, and saves nothing", async () => {
  const { status, stdout } = run(`
    process.on('exit', () => console.log('cleaned up'))
    store.transact(() => {
      put('first half')
      process.exit(3)
    })`)

  expect([status, stdout]).toEqual([process.platform === 'win32' ? 1 : 3, 'cleaned up\n'])
  expect(await readKeys()).toEqual(['acknowledged'])
})

it('[EMB-1580] an exception that the application handles is not printed, and the transaction commits', async () => {
  const script = `process.on('uncaughtException', () => {})\n${duringTransaction("throw new Error('a bug')")}`

  expect(run(script)).toMatchObject({ status: 0, stderr: '' })
  expect(await readKeys()).toEqual(['acknowledged', 'pending'])
})

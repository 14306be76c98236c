// test/deep/contract/embedded-exit.test.ts has the cases in which the exiting process holds the write lock.
import { once } from 'node:events'
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { ServerProcess } from '#support/server-process.ts'

const LOCK_HOLDER = join(import.meta.dirname, '../../../support/lock-holder.ts')
const PROGRAM = `
  import { serve } from '${new URL('../../../../dist/index.js', import.meta.url).href}'

  await serve({
    defaults: { STORAGE: 'embedded', REQUEST_TIMEOUT_SECONDS: '1', SHUTDOWN_TIMEOUT_SECONDS: '1' },
    beforeStart({ userId }) {
      if (userId === 'throws') setImmediate(() => { throw new Error('a bug in the hook') })
      if (userId !== 'exits') return
      console.error('the hook gives up')
      process.exit(1)
    },
  })`

let folder: string
let server: ServerProcess
let releaseLock: () => Promise<unknown>

const startSession = (userId: string) =>
  fetch(`${server.url}/game/start`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user_id: userId }),
  }).catch(() => undefined)

// Every test starts with a server whose transaction is waiting for a frozen process.
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-exit-'))
  writeFileSync(join(folder, 'server.mjs'), PROGRAM)
  const env = { HOST: '127.0.0.1', PORT: String(await freePorts(1)), DATA_DIR: join(folder, 'data') }
  server = new ServerProcess({ name: 'server', folder, args: ['server.mjs'], env })
  await server.waitUntilReady()

  const holder = spawn(process.execPath, [LOCK_HOLDER, env.DATA_DIR])
  releaseLock = () => (holder.stdin.end('\n'), once(holder, 'exit'))
  await once(holder.stdout, 'data')
  expect((await startSession('waits'))?.ok).toBe(false)
})

afterEach(async () => {
  await server.kill()
  await releaseLock()
  rmSync(folder, { recursive: true })
})

it.each([
  ['a hook throws', () => startSession('throws'), 'Error: a bug in the hook'],
  ['a hook calls process.exit', () => startSession('exits'), 'the hook gives up'],
  ['its shutdown times out', () => server.stop(), 'shutdown timed out'],
])('[EMB-1580] a server that is waiting for the write lock exits if %s', async (_, crash, error) => {
  void crash()
  await eventually('the server has exited', () => !server.isRunning)

  expect(await server.exited).toBe(1)
  expect(server.log()).toContain(error)
})

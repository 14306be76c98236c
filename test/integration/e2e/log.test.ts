import { afterAll, describe, expect, it } from '@jest/globals'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, constants, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { itNeeding } from '#support/needs.ts'

const LOG = JSON.stringify(new URL('../../../src/platform/log.ts', import.meta.url).href)

const HANGING_MS = 60_000

/** Runs a script in a separate process, because the log writes to stdout. */
function run(script: string, stdout: 'pipe' | number = 'pipe') {
  const source = `const { createLog } = await import(${LOG});\n${script}`
  return spawnSync(process.execPath, ['--input-type=module', '--eval', source], {
    encoding: 'utf8',
    stdio: ['ignore', stdout, 'pipe'],
    timeout: HANGING_MS,
    killSignal: 'SIGKILL',
  })
}

function parseLines(script: string): Record<string, unknown>[] {
  const { stdout, stderr, status } = run(script)
  expect([status, stderr]).toEqual([0, ''])
  return stdout
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line))
}

describe('the log', () => {
  it('[TEL-3] writes JSON lines with the time, level, message, server fields and request fields', () => {
    const [line] = parseLines(`
      const { logger, flush } = createLog('info', { region: 'eu' })
      logger.child({ request_id: 'r1' }).warn('slow', { ms: 7 })
      await flush()`)
    expect(line).toEqual({
      level: 'warn',
      time: expect.stringMatching(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/),
      region: 'eu',
      request_id: 'r1',
      ms: 7,
      message: 'slow',
    })
  })

  it('[TEL-3] omits lines below its level', () => {
    const lines = parseLines(`
      const { logger, flush } = createLog('warn', {})
      logger.info('one'); logger.warn('two'); logger.error('three')
      await flush()`)
    expect(lines.map(({ message }) => message)).toEqual(['two', 'three'])
  })

  it('[TEL-3] drops lines after it is closed', () => {
    const lines = parseLines(`
      const { logger, flush } = createLog('info', {})
      logger.info('last words')
      await flush()
      logger.info('too late')`)
    expect(lines.map(({ message }) => message)).toEqual(['last words'])
  })

  it('[TEL-1582] writes the last lines if the process exits or crashes', () => {
    for (const statement of ['process.exit(1)', "throw new Error('a bug')"]) {
      const script = `createLog('info', {}).logger.error('giving up'); ${statement}`
      expect(run(script)).toMatchObject({ status: 1, stdout: expect.stringContaining('giving up') })
    }
  })

  describe('when its output is not writable', () => {
    const folder = mkdtempSync(join(tmpdir(), 'gamemesh-log-'))
    const pipe = join(folder, 'pipe')
    spawnSync('mkfifo', [pipe])
    afterAll(() => rmSync(folder, { recursive: true }))

    /** Logs more lines than a pipe can buffer, and then reports on stderr that it is still running. */
    const SERVER = `
      const { logger, flush } = createLog('info', {})
      for (let part = 0; part < 3; part++) {
        logger.info('x'.repeat(100_000))
        await new Promise(setImmediate)
      }
      process.stderr.write('goes on')
      await flush()`

    // Only Linux can reopen a pipe in non-blocking mode.
    itNeeding('Linux')(
      '[TEL-6] neither stops the server nor blocks its shutdown if the reader reads no more',
      () => {
        const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK)
        const writer = openSync(pipe, 'w')
        expect(run(SERVER, writer)).toMatchObject({ status: 0, stderr: 'goes on' })
        closeSync(writer)
        closeSync(reader)
      },
    )

    itNeeding('Linux')(
      '[TEL-6] does not keep a crashed server from exiting if it is a stalled socket',
      async () => {
        const source = `
        const { logger } = (await import(${LOG})).createLog('info', {})
        logger.info('x'.repeat(8_000_000))
        setTimeout(() => { throw new Error('a bug') }, 100)`
        // Node connects a child's stdout with a socket, as journald does. This test never reads from it.
        const child = spawn(process.execPath, ['--input-type=module', '--eval', source], {
          stdio: ['ignore', 'pipe', 'ignore'],
          timeout: HANGING_MS,
          killSignal: 'SIGKILL',
        })
        expect(await once(child, 'exit')).toEqual([1, null])
      },
    )

    itNeeding('a POSIX shell')(
      '[TEL-6] neither stops the server nor blocks its shutdown if the reader has gone',
      () => {
        const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK)
        const writer = openSync(pipe, 'w')
        closeSync(reader)
        expect(run(SERVER, writer)).toMatchObject({ status: 0, stderr: 'goes on' })
        closeSync(writer)
      },
    )

    it('[TEL-6] neither stops the server nor delays its shutdown if every write fails, as on a full disk', () => {
      const readOnly = openSync(join(folder, 'log'), constants.O_RDONLY | constants.O_CREAT)
      expect(run(SERVER, readOnly)).toMatchObject({ status: 0, stderr: 'goes on' })
      closeSync(readOnly)
    })
  })
})

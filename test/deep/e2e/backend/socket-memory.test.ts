import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import { ROOT } from '#support/project-files.ts'

/** Otherwise, the compilers allocate and free memory between two measurements. */
const STEADY_HEAP_FLAGS = ['--no-flush-bytecode', '--no-opt', '--no-maglev']

it('[LIVE-952] a socket retains little memory after each kind of message at its limits', async () => {
  const script = join(ROOT, 'test/support/backend/socket-memory.ts')
  const { stdout } = await promisify(execFile)(process.execPath, [...STEADY_HEAP_FLAGS, script])

  const results = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  expect(results.filter(({ retainedKiB, maxKiB }) => retainedKiB <= 0 || retainedKiB > maxKiB)).toEqual([])

  const [idle] = results
  const finished = results.find(({ name }) => name === 'finished matches')
  expect(finished.retainedKiB - idle.retainedKiB).toBeLessThan(30)
})

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import { ROOT } from '#support/project-files.ts'

/** Otherwise, the compilers allocate and free memory between two measurements. */
const STEADY_HEAP_FLAGS = ['--no-flush-bytecode', '--no-opt', '--no-maglev']

async function runScript(name: string) {
  const script = join(ROOT, 'test/support/backend', name)
  const { stdout } = await promisify(execFile)(process.execPath, [...STEADY_HEAP_FLAGS, script])
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
}

it('[LIVE-952] a socket retains little memory after each kind of message at its limits', async () => {
  const results = await runScript('socket-memory.ts')
  expect(results.filter(({ retainedKiB, maxKiB }) => retainedKiB <= 0 || retainedKiB > maxKiB)).toEqual([])

  const [idle] = results
  const finished = results.find(({ name }) => name === 'finished matches')
  expect(finished.retainedKiB - idle.retainedKiB).toBeLessThan(30)
})

it('[LIVE-1962] the largest matches take a bounded amount of memory, whoever watches them', async () => {
  const results = await runScript('large-match-memory.ts')
  expect(results).toHaveLength(6)
  expect(results.filter(({ retainedKiB, maxKiB }) => retainedKiB <= 0 || retainedKiB > maxKiB)).toEqual([])
})

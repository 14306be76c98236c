import { expect, it } from '@jest/globals'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

const MAIN = join(import.meta.dirname, '../../../bench/main.ts')

/**
 * These benchmarks measure each row in a child process. Here each child prints a fixed result instead, so that the
 * outcome does not depend on the machine. The child whose arguments include `row` also reports `changes`.
 */
function runBench(args: string[], result: object, row: string, changes: object) {
  const preload = `
    if (process.argv.includes('--job') || process.argv.includes('one')) {
      const changes = process.argv.includes('${row}') ? ${JSON.stringify(changes)} : {}
      console.log(JSON.stringify({ ...${JSON.stringify(result)}, ...changes }))
      process.exit()
    }`
  return spawnSync(process.execPath, [MAIN, ...args], {
    env: { ...process.env, NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(preload)}` },
    encoding: 'utf8',
    timeout: 60_000,
  })
}

it.each([
  {
    args: ['epidemic'],
    result: {
      firstMs: 9e3,
      medianMs: 9e3,
      bestMs: 9e3,
      messages: 1,
      rounds: 1,
      converged: true,
      memoryMb: 1,
    },
    row: '1000000',
    miss: { medianMs: 9e4 },
  },
  {
    args: ['cluster'],
    result: {
      formSeconds: 1,
      formedMs: 1,
      speedup: 0.1,
      framesPerSecondAndNode: 1,
      microsecondsPerFrame: 900,
      megabytes: 1,
    },
    row: '1',
    miss: { microsecondsPerFrame: 9_000 },
  },
  { args: ['gossip', '--only', 'join'], result: { met: true }, row: 'join', miss: { met: false } },
])(
  'the $args.0 benchmark passes on a slow machine, and fails if a row misses its target',
  ({ args, result, row, miss }) => {
    expect(runBench(args, result, row, {}).status).toBe(0)
    expect(runBench(args, result, row, miss)).toMatchObject({
      status: 1,
      stdout: expect.stringContaining('**missed**'),
    })
  },
)

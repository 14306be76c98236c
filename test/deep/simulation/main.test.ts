import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'

function simulate(...args: string[]) {
  return spawnSync(process.execPath, [join(import.meta.dirname, '../../simulation/main.ts'), ...args], {
    encoding: 'utf8',
    maxBuffer: 64 * 1024 * 1024,
  })
}

it.each([
  ['300 seeds that cover every kind of fault', ['--seeds', '300', '--once']],
  ['12 more seeds that each run twice to check determinism', ['--from', '301', '--seeds', '12']],
])('[SIM-12] all guarantees hold under the faults of %s', (_seeds, args) => {
  const { status, stdout, stderr } = simulate(...args, '--jobs', '2')
  expect({ status, outcome: status === 0 ? '' : stdout + stderr }).toEqual({ status: 0, outcome: '' })
})

describe('npm run test:simulation', () => {
  it('[SIMR-5] prints the same summary for any number of jobs', () => {
    const args = ['--seeds', '3', '--seconds', '2', '--json']
    const alone = simulate(...args)
    const shared = simulate(...args, '--jobs', '2')
    expect(alone.stderr).toBe('')
    expect(alone.status).toBe(0)
    expect(shared.stdout).toBe(alone.stdout)
    expect(JSON.parse(alone.stdout)).toMatchObject({
      level: 'fleet',
      ok: true,
      options: { from: 1, seeds: 3 },
      result: { seeds: 3, failed: [] },
    })
  })

  it('shows the trace of one seed', () => {
    const { stdout, stderr, status } = simulate('--seed', '3', '--seconds', '2', '--trace')
    expect(status).toBe(0)
    expect(stdout).toContain('main starts')
    expect(stderr).toMatch(/seed 3: trace [0-9a-f]{16}/)
  })

  it('fails if the search misses a planted bug', () => {
    const { stdout, status } = simulate('planted', '--seeds', '1', '--seconds', '1')
    expect(stdout).toMatch(/: seed 1: [^]*: not found in 1 seeds\n/)
    expect(status).toBe(1)
  })

  it("prints the checkers' verdicts on the example histories", () => {
    expect(simulate('checkers')).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('every verdict is correct'),
    })
  })

  it('rejects an unknown argument', () => {
    expect(simulate('plants')).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('unexpected argument: plants'),
    })
  })
})

import { describe, expect, it } from '@jest/globals'
import { simulate } from '#support/simulation/simulate.ts'

describe('npm run test:simulation', () => {
  it('[SIMR-5] divides the seeds among jobs, and prints a summary as JSON', () => {
    const { stdout, stderr, status } = simulate(
      '--seeds',
      '2',
      '--seconds',
      '2',
      '--once',
      '--json',
      '--jobs',
      '2',
    )
    expect(stderr).toBe('')
    expect(status).toBe(0)
    expect(JSON.parse(stdout)).toMatchObject({
      level: 'fleet',
      ok: true,
      options: { from: 1, seeds: 2 },
      result: { seeds: 2, failed: [] },
    })
  })

  it('shows the trace of one seed', () => {
    const { stdout, stderr, status } = simulate('--seed', '5', '--seconds', '2', '--trace')
    expect(status).toBe(0)
    expect(stdout).toContain('main starts')
    expect(stderr).toMatch(/seed 5: trace [0-9a-f]{16}/)
  })

  it('prints the seed and the rule that expose a planted bug', () => {
    const { stdout, status } = simulate('planted', '--name', 'delivered twice')
    expect(stdout).toMatch(/: seed \d+: no broadcast is delivered twice\n/)
    expect(status).toBe(0)
  })

  it('fails if the search misses a planted bug', () => {
    // This seed never fills a write queue.
    const { stdout, status } = simulate('planted', '--name', 'write queue', '--seed', '9')
    expect(stdout).toContain(': not found in 1 seeds; other violations: none')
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

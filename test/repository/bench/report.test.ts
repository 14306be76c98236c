import { describe, expect, it } from '@jest/globals'
import { createReport, type LoadName, type Sample } from '../../../bench/embedded/report.ts'

function sample(load: LoadName, microsPerRequest: number, overrides: Partial<Sample> = {}): Sample {
  const { requests = 1000 } = overrides
  const cpuMicros = microsPerRequest * requests
  return { load, requests, cpuMicros, failures: 0, seconds: 1, p99Ms: 5, ...overrides }
}

describe('the report of the session start benchmark', () => {
  it('divides the CPU time of all rounds by the requests of all rounds', () => {
    const direct = [sample('direct', 100, { requests: 3000 }), sample('direct', 500)]
    const { json } = createReport([
      sample('bare', 100),
      ...direct,
      sample('bare_proxy', 200),
      sample('through_main', 300),
    ])
    expect(json).toMatchObject({
      direct: { cpu_us_per_request: 200, ratio: 2 },
      through_main: { ratio: 1.5 },
    })
  })

  it.each([
    [230, 540, true],
    [630, 540, true],
    [230, 541, false],
  ])('[BEN-4] compares %d µs and %d µs with baselines of 100 µs and 200 µs', (direct, main, isMet) => {
    const report = createReport([
      sample('bare', 100),
      sample('direct', direct),
      sample('bare_proxy', 200),
      sample('through_main', main),
    ])
    expect(report.meetsTargets).toBe(isMet)
    expect(report.markdown.includes('missed')).toBe(!isMet)
    expect(report.markdown).toContain('Regression limit: 2.7')
  })

  it('[BEN-4] fails if any request failed', () => {
    const failed = sample('direct', 100, { failures: 2 })
    const report = createReport([
      sample('bare', 100),
      failed,
      sample('bare_proxy', 200),
      sample('through_main', 300),
    ])
    expect(report.meetsTargets).toBe(false)
    expect(report.markdown).toContain('2 requests failed')
  })

  it('[BEN-4] fails if a load has no measurements', () => {
    expect(createReport([sample('bare', 100), sample('direct', 200)]).meetsTargets).toBe(false)
  })
})

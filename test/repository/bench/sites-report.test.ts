import { describe, expect, it } from '@jest/globals'
import { createReport, type Sample } from '../../../bench/sites/report.ts'

const ON_TARGET = { start: 800, exit: 640, resume: 480, lookup: 320, heartbeat: 320, score: 320, move: 640 }

function samples(times: Partial<Record<Sample['operation'], number>>): Sample[] {
  return Object.entries(times).map(([operation, ms]) => ({ operation, site: 'eu', ms }) as Sample)
}

describe('the report of the sites benchmark', () => {
  it('[BEN-4] divides the median of each operation by the round-trip time', () => {
    const fresh = [...samples(ON_TARGET), ...samples(ON_TARGET), ...samples({ start: 5_000 })]
    expect(createReport({ fresh, aged: samples(ON_TARGET), realistic: [], quorum: [] })).toMatchObject({
      topLevelJson: { round_trips: { start: 2.5, exit: 2, resume: 1.5, lookup: 1, heartbeat: 1, score: 1 } },
      meetsTargets: true,
    })
  })

  it.each([
    [2.9, true],
    [3, false],
  ])('[BEN-4] compares an exit of %d round trips with its regression limit', (exit, meetsTargets) => {
    const fresh = samples({ ...ON_TARGET, exit: 320 * exit })
    expect(createReport({ fresh, aged: fresh, realistic: [], quorum: [] })).toMatchObject({
      markdown: expect.stringContaining('Regression limit: 2.9'),
      meetsTargets,
    })
  })

  it.each(['fresh', 'aged'])('[BEN-4] fails if only the %s sessions miss a target', (kind) => {
    const onTarget = { fresh: samples(ON_TARGET), aged: samples(ON_TARGET), realistic: [], quorum: [] }
    expect(createReport({ ...onTarget, [kind]: samples({ ...ON_TARGET, lookup: 640 }) })).toMatchObject({
      topLevelJson: { round_trips: { lookup: 2 } },
      meetsTargets: false,
    })
  })
})

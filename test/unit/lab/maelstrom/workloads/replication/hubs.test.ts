import { describe, expect, it } from '@jest/globals'
import { ABSENT_PERIODS, HubDelay, HubRotation } from '#src/lab/maelstrom/workloads/replication/hubs.ts'
import { readAbsences } from '#src/lab/maelstrom/workloads/replication/messages.ts'

describe('hub rotation', () => {
  it('[MAEL-11] temporarily skips nodes that have failed', () => {
    const hubs = new HubRotation(3)
    hubs.reportFailure(1, 10)
    const turns = Array.from({ length: 6 }, (_, step) => hubs.hubForPeriod(12 + step))
    expect(turns).toEqual([0, 2, 2, 0, 2, 2])
    expect(hubs.hubForPeriod(10 + ABSENT_PERIODS)).toBe((10 + ABSENT_PERIODS) % 3)
    expect(hubs.hubForPeriod(61)).toBe(1)
  })

  it('[MAEL-11] selects the same hub on all nodes once they have exchanged their lists of absent nodes', () => {
    const [a, b] = [new HubRotation(5), new HubRotation(5)]
    a.reportFailure(2, 100)
    b.reportFailure(3, 101)
    a.merge(b.absencesAt(102), 102)
    b.merge(a.absencesAt(102), 102)
    for (let period = 102; period < 180; period++) expect(a.hubForPeriod(period)).toBe(b.hubForPeriod(period))
  })

  it('[MAEL-11] does not skip any node if all nodes are absent', () => {
    const hubs = new HubRotation(2)
    for (const node of [0, 1]) hubs.reportFailure(node, 5)
    expect([hubs.hubForPeriod(6), hubs.hubForPeriod(7)]).toEqual([0, 1])
  })

  it('[MAEL-11] ignores unknown nodes, and limits how long a message can mark a node as absent', () => {
    const hubs = new HubRotation(2)
    hubs.merge([[0, 1e15]], 4)
    hubs.merge([[7, 20]], 4)
    expect(hubs.absencesAt(4)).toEqual([[0, 4 + ABSENT_PERIODS]])
  })

  it.each([[null], ['x'], [[1]], [[[1]]], [[[1, 2, 3]]], [[['a', 2]]]])(
    '[MAEL-3] rejects a malformed list of absent nodes: %j',
    (value) => {
      expect(readAbsences(value)).toBeUndefined()
    },
  )
})

function delayAfter(...reports: number[]): number {
  const delay = new HubDelay(200)
  for (const report of reports) delay.addReport(report)
  return delay.ms
}

describe("the hub's wait for flushes", () => {
  it('[MAEL-11] is only slightly longer than the slowest flush', () => {
    expect(delayAfter(100, 100, 100, 100)).toBeGreaterThan(100)
    expect(delayAfter(100, 100, 100, 100)).toBeLessThan(101)
  })

  it('[MAEL-11] is longer when flush delays vary', () => {
    expect(delayAfter(100, 110, 105, 120)).toBeGreaterThan(125)
  })

  it('[MAEL-11] ignores a single outlier and has an upper bound', () => {
    expect(delayAfter(100, 100, 190, 100)).toBeLessThan(101)
    expect(delayAfter(300, 300, 300)).toBe(200)
  })

  it('[MAEL-11] follows the slowest flush of each period, which is reported in one batch', () => {
    const delay = new HubDelay(200)
    for (const lateMs of [101, 130.2, 120]) delay.measure(lateMs)
    expect([delay.takeReport(), delay.takeReport()]).toEqual([{ late: 131 }, {}])
    expect(delay.ms).toBe(130.7)
  })

  it('[MAEL-11] adapts to a lasting change in latency', () => {
    expect(delayAfter(...Array.from({ length: 20 }, (_, turn) => (turn < 5 ? 150 : 20)))).toBeLessThan(21)
  })
})

import { describe, expect, it } from '@jest/globals'
import { Connectivity } from '#src/lab/simulator/epidemic/faults.ts'
import { TICKS_PER_MS } from '#src/lab/simulator/epidemic/options.ts'

const at = (ms: number) => ms * TICKS_PER_MS

describe('connectivity', () => {
  it('is unrestricted without a partition', () => {
    const connectivity = new Connectivity(4, [])
    expect(connectivity.isLimited).toBe(false)
    expect(connectivity.canReach(0, 3)).toBe(true)
  })

  it("is restricted to a node's own group during a partition", () => {
    const connectivity = new Connectivity(4, [
      {
        fromMs: 1000,
        untilMs: 3000,
        groups: [
          [0, 1],
          [2, 3],
        ],
      },
    ])
    const pairs = () => [
      connectivity.canReach(0, 1),
      connectivity.canReach(2, 3),
      connectivity.canReach(1, 2),
      connectivity.canReach(3, 0),
    ]
    expect(pairs()).toEqual([true, true, true, true])
    connectivity.changeUntil(at(1000))
    expect(pairs()).toEqual([true, true, false, false])
    connectivity.changeUntil(at(3000))
    expect(pairs()).toEqual([true, true, true, true])
    expect(connectivity.isLimited).toBe(false)
  })

  it('treats unlisted nodes as one group', () => {
    const connectivity = new Connectivity(5, [{ fromMs: 0, untilMs: 10, groups: [[0, 1]] }])
    connectivity.changeUntil(0)
    expect([
      connectivity.canReach(2, 4),
      connectivity.canReach(3, 4),
      connectivity.canReach(0, 1),
      connectivity.canReach(1, 2),
    ]).toEqual([true, true, true, false])
  })

  it('supports overlapping partitions', () => {
    const connectivity = new Connectivity(4, [
      { fromMs: 0, untilMs: 20, groups: [[0, 1]] },
      { fromMs: 10, untilMs: 30, groups: [[1, 2]] },
    ])
    connectivity.changeUntil(at(10))
    expect([connectivity.canReach(0, 1), connectivity.canReach(1, 2), connectivity.canReach(0, 3)]).toEqual([
      false,
      false,
      false,
    ])
    connectivity.changeUntil(at(20))
    expect([connectivity.canReach(0, 3), connectivity.canReach(1, 2), connectivity.canReach(0, 1)]).toEqual([
      true,
      true,
      false,
    ])
  })

  it('supports cutting and healing a single link in both directions', () => {
    const connectivity = new Connectivity(4, [])
    connectivity.cut(2, 1)
    expect([connectivity.canReach(1, 2), connectivity.canReach(2, 1), connectivity.canReach(1, 3)]).toEqual([
      false,
      false,
      true,
    ])
    connectivity.heal(1, 2)
    expect([connectivity.canReach(1, 2), connectivity.isLimited]).toEqual([true, false])
  })
})

import { describe, expect, it } from '@jest/globals'
import { MERGE_KINDS } from '#src/lab/simulator/cluster/cluster-options.ts'
import { readCuts, readPartitions, readRestarts } from '#src/lab/simulator/world/schedule.ts'
import { run, watched } from './watched-run.ts'

const partitions = readPartitions('--partition', ['node-0,node-1|node-2,node-3@1s-3s'], 4)
const options = { nodes: 4, durationMs: 8_000, writes: 60 }

describe('a partitioned mesh', () => {
  it.each(MERGE_KINDS)('diverges into two states and converges after healing (merge %s)', (merge) => {
    const { accuracy, keys, violations, settledAfterMs } = run({ ...options, merge }, { partitions })
    const within = accuracy.filter(({ atMs }) => atMs >= 2_000 && atMs < 3_000)
    // A write that is still spreading within one side briefly adds a third state.
    expect(Math.min(...within.map(({ states }) => states))).toBe(2)
    expect(accuracy.at(-1)).toMatchObject({ states: 1, accuracy: 1 })
    expect({ agreed: keys.agreed, violations }).toEqual({ agreed: true, violations: [] })
    expect(keys.written).toBe(60)
    expect(settledAfterMs).toBeDefined()
  })

  it("preserves both sides' increments with crdt, and the later write with lww", () => {
    const counted = run({ ...options, merge: 'crdt' }, { partitions }).keys.values
    const sum = Object.values(counted).reduce((total, value) => total + Number(value), 0)
    expect(sum).toBe(60)
    const last = run({ ...options, merge: 'lww' }, { partitions }).keys.values
    const numbers = Object.values(last).map((value) => Number(value.split(' ')[1]))
    expect(Math.max(...numbers)).toBe(59)
  })

  it.each(MERGE_KINDS)("reports each side's values and the merged result (merge %s)", (merge) => {
    const sides = readPartitions('--partition', ['node-0,node-1|node-2,node-3@1s-7s'], 4)
    const report = run({ nodes: 4, durationMs: 8_000, writes: 12, merge }, { partitions: sides })
      .partitions[0]
    expect(report).toMatchObject({ sides: ['node-0,node-1', 'node-2,node-3'], fromMs: 1_000, toMs: 7_000 })
    const disputed = report?.keys ?? []
    expect(disputed.length).toBeGreaterThan(0)
    for (const { held, merged } of disputed) {
      expect(held).toHaveLength(2)
      expect(held[0]).not.toEqual(held[1])
      expect(merged).toEqual(expect.any(String))
      if (merge === 'max') expect(Number(merged)).toBe(Math.max(...held.flat().map(Number)))
    }
  })

  it('preserves concurrent writes with vector clocks', () => {
    const forever = readPartitions('--partition', ['node-0,node-1|node-2,node-3@1ms-8s'], 4)
    const { values } = run({ ...options, merge: 'vector' }, { partitions: forever }).keys
    const siblings = Object.values(values).map((json) => JSON.parse(json).length)
    expect(Math.max(...siblings)).toBe(2)
  })

  it("[VAL-20] keeps a restarted node's values even if only one side had received them", () => {
    const short = { writes: 300, merge: 'crdt', durationMs: 1_300 } as const
    for (const other of [0, 2]) {
      // The partition is shorter than the suspicion timeout, so all nodes are still members when node-1 stops.
      const sides = readPartitions('--partition', [`node-1,node-${other}|*@1s-1300ms`], 6)
      const restarts = readRestarts('--restart', ['node-1@1250ms'], 6)
      const { keys, violations } = run(short, { partitions: sides, restarts })
      expect({ other, agreed: keys.agreed, violations }).toEqual({ other, agreed: true, violations: [] })
    }
  })

  it("separates groups only during the partition's time range, and treats unlisted nodes as one group", () => {
    const pairs = readPartitions('--partition', ['node-0,node-1|node-2,node-3@1s-3s'], 6)
    const { messages } = watched({ ...options, nodes: 6 }, { partitions: pairs })
    const groupIndex = (name: string) => Math.floor(Number(name.slice('node-'.length)) / 2)
    const areDropped = (isDuring: boolean, isWithinGroup: boolean) => {
      const chosen = messages.filter(
        ({ atMs, from, to }) =>
          (atMs >= 1_000 && atMs < 3_000) === isDuring &&
          (groupIndex(from) === groupIndex(to)) === isWithinGroup,
      )
      return [...new Set(chosen.map(({ dropped }) => dropped))]
    }
    expect(areDropped(true, false)).toEqual([true])
    expect(areDropped(true, true)).toEqual([false])
    expect(areDropped(false, false)).toEqual([false])
    expect(areDropped(false, true)).toEqual([false])
  })

  it('blocks every frame between groups, including the group of unlisted nodes', () => {
    const groups = readPartitions('--partition', ['node-0,node-1|node-2,node-3@1s-3s'], 5)
    const { messages } = watched({ ...options, nodes: 5 }, { partitions: groups })
    const within = messages.filter(({ atMs }) => atMs >= 1_000 && atMs < 3_000)
    const isLow = (name: string) => name === 'node-0' || name === 'node-1'
    const crossing = within.filter(
      ({ from, to }) => from !== 'node-4' && to !== 'node-4' && isLow(from) !== isLow(to),
    )
    expect(crossing.length).toBeGreaterThan(0)
    expect(crossing.filter(({ dropped }) => !dropped)).toEqual([])
    const alone = within.filter(({ from, to }) => from === 'node-4' || to === 'node-4')
    expect(alone.length).toBeGreaterThan(0)
    expect(alone.filter(({ dropped }) => !dropped)).toEqual([])
  })

  it('blocks only one direction if the cut is one-way', () => {
    const cuts = readCuts('--cut', ['node-0>node-1@1s-3s'], 4)
    const { messages } = watched(options, { cuts })
    const within = messages.filter(({ atMs }) => atMs >= 1_000 && atMs < 3_000)
    const between = (from: string, to: string) =>
      within.filter((message) => message.from === from && message.to === to).map(({ dropped }) => dropped)
    expect(new Set(between('node-0', 'node-1'))).toEqual(new Set([true]))
    expect(new Set(between('node-1', 'node-0'))).toEqual(new Set([false]))
  })
})

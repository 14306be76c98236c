import { describe, expect, it } from '@jest/globals'
import {
  AppendOnlyLog,
  MAX_AHEAD,
  MAX_ENTRIES_PER_MESSAGE,
  maxFrontier,
  minFrontier,
  ReplicatedLogs,
} from '#src/lab/maelstrom/workloads/replication/replicated-logs.ts'
import { readFrontier, readRuns } from '#src/lab/maelstrom/workloads/replication/messages.ts'

describe('an append-only log', () => {
  it('numbers its entries and never changes them', () => {
    const log = new AppendOnlyLog<string>()
    log.append('a')
    log.append('b')
    log.put(0, 'x')
    expect([log.end, log.slice(0, 1), log.slice(1)]).toEqual([2, ['a'], ['b']])
  })

  it('does not advance past a gap until the gap is filled', () => {
    const log = new AppendOnlyLog<string>()
    log.put(2, 'c')
    log.put(1, 'b')
    log.put(2, 'x')
    expect(log.end).toBe(0)
    log.put(0, 'a')
    expect(log.slice(0)).toEqual(['a', 'b', 'c'])
  })

  it('drops entries that are too far ahead', () => {
    const log = new AppendOnlyLog<string>()
    log.put(MAX_AHEAD, 'a')
    log.put(MAX_AHEAD + 1, 'b')
    for (let index = 0; index < MAX_AHEAD; index++) log.put(index, 'x')
    expect(log.slice(MAX_AHEAD)).toEqual(['a'])
  })
})

describe('replicated logs', () => {
  it('send a replica exactly the entries that it is missing, and report the new entries in order', () => {
    const a = new ReplicatedLogs<string>(2, 0)
    const b = new ReplicatedLogs<string>(2, 1)
    a.append('a0')
    a.append('a1')
    b.append('b0')
    expect(b.isBehind(a.frontier)).toBe(true)
    const runs = a.runsSince(b.frontier)
    expect(runs).toEqual([[0, 0, ['a0', 'a1']]])
    expect(b.apply([[0, 1, ['a1']]])).toEqual([])
    expect(b.apply(runs)).toEqual([[0, 0, ['a0', 'a1']]])
    expect(b.apply(runs)).toEqual([])
    expect([b.frontier, b.isAheadOf(a.frontier), b.isBehind(a.frontier)]).toEqual([[2, 1], true, false])
  })

  it('limit the number of entries per message', () => {
    const logs = new ReplicatedLogs<number>(1, 0)
    for (let entry = 0; entry < MAX_ENTRIES_PER_MESSAGE + 5; entry++) logs.append(entry)
    expect(logs.runsSince([0])[0]?.[2]).toHaveLength(MAX_ENTRIES_PER_MESSAGE)
    expect(logs.runsSince([MAX_ENTRIES_PER_MESSAGE])[0]?.[2]).toHaveLength(5)
  })

  it('ignore unknown writers', () => {
    expect(new ReplicatedLogs<string>(1, 0).apply([[5, 0, ['x']]])).toEqual([])
  })

  it('compare frontiers by writer', () => {
    expect([maxFrontier([1, 5], [3]), minFrontier([1, 5], [3, 2])]).toEqual([
      [3, 5],
      [1, 2],
    ])
  })

  it.each([[null], [[[0, 0]]], [[[0, -1, []]]], [[['a', 0, []]]], [[[0, 0, 'x']]], [{}]])(
    '[MAEL-3] reject a malformed list of runs: %j',
    (value) => {
      expect(readRuns(value)).toBeUndefined()
      expect(readFrontier(value)).toBeUndefined()
    },
  )
})

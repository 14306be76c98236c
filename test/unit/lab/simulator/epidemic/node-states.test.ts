import { describe, expect, it } from '@jest/globals'
import { Epidemic } from '#src/lab/simulator/epidemic/epidemic.ts'
import {
  COUNTER,
  GREATEST,
  haveConverged,
  LAST_WRITER,
  mergedStates,
  type MergeRule,
  NodeStates,
  SIBLINGS,
  type Write,
} from '#src/lab/simulator/epidemic/written-values.ts'
import type { EpidemicOptions } from '#src/lab/simulator/epidemic/options.ts'

/** Two nodes write the same key simultaneously. A later third write has seen at most one of those writes. */
const WRITES: readonly Write[] = [
  { key: 'x', value: 7 },
  { key: 'x', value: 3 },
  { key: 'y', value: 1 },
]
const RUN: EpidemicOptions = {
  nodes: 12,
  messages: 3,
  origins: [0, 5, 8],
  latency: { kind: 'uniform', fromMs: 1, toMs: 40 },
}

function statesAfter<V>(options: EpidemicOptions, writes: readonly Write[], rule: MergeRule<V>) {
  const epidemic = new Epidemic(options)
  epidemic.advance(Infinity)
  expect(epidemic.report().converged).toBe(true)
  const states = new NodeStates(epidemic, writes, rule)
  return Array.from({ length: options.nodes ?? 0 }, (_, node) => states.read(node))
}

/** A naive merge in which the last write to arrive wins, regardless of version or timestamp. */
function byArrival(epidemic: Epidemic, node: number): unknown {
  const [first, second] = [epidemic.informedAt(0)[node] ?? 0, epidemic.informedAt(1)[node] ?? 0]
  return first > second ? 7 : 3
}

describe('node state', () => {
  for (const [name, rule, x] of [
    ['last writer', LAST_WRITER, 3],
    ['greatest', GREATEST, 7],
    ['counter', COUNTER, 10],
  ] as const)
    it(`converges after concurrent writes, in any arrival order: ${name}`, () => {
      for (let seed = 1; seed <= 50; seed++) {
        const states = statesAfter<unknown>({ ...RUN, seed }, WRITES, rule)
        for (const state of states) expect(state).toEqual({ x, y: 1 })
      }
    })

  it('keeps concurrent writes with vector clocks until a later write supersedes both', () => {
    const states = statesAfter(RUN, WRITES, SIBLINGS)
    for (const state of states) expect(state).toEqual({ x: [7, 3], y: 1 })
    const later = statesAfter(
      { ...RUN, messageEveryMs: 1000 },
      [...WRITES.slice(0, 2), { key: 'x', value: 9 }],
      SIBLINGS,
    )
    for (const state of later) expect(state).toEqual({ x: 9 })
  })

  it('would diverge permanently if the last write to arrive won', () => {
    const epidemic = new Epidemic(RUN)
    epidemic.advance(Infinity)
    expect(new Set(Array.from({ length: 12 }, (_, node) => byArrival(epidemic, node))).size).toBe(2)
  })

  it("sends the writer's state as of the write, even if the writer later restarts", () => {
    const epidemic: Epidemic = new Epidemic(
      { nodes: 3, fanout: 2, messages: 2, messageEveryMs: 1000, drop: 0 },
      { delivery: (_atMs, node, from, broadcast) => void (node === from && states.getContent([broadcast])) },
    )
    const writes = [1, 2].map((value) => ({ key: 'x', value }))
    const states = new NodeStates(epidemic, writes, COUNTER)
    epidemic.advance(1000)
    epidemic.kill(0)
    epidemic.revive(0)
    epidemic.advance(Infinity)
    expect([0, 1, 2].map((node) => states.read(node))).toEqual([{ x: 3 }, { x: 3 }, { x: 3 }])
  })

  it('counts as converged with zero nodes or one node', () => {
    expect(haveConverged([])).toBe(true)
    expect(haveConverged([{ x: 1 }])).toBe(true)
  })

  it('distinguishes a missing key from zero', () => {
    expect(haveConverged([{ x: 0 }, { y: 0 }])).toBe(false)
    expect(haveConverged([{ x: 0 }, {}])).toBe(false)
    expect(haveConverged([{}, { x: 0 }])).toBe(false)
    expect(
      haveConverged([
        { x: 1, y: 2 },
        { y: 2, x: 1 },
      ]),
    ).toBe(true)
    expect(haveConverged([{ x: 1 }, { x: '1' }])).toBe(false)
    expect(haveConverged([{ x: 1 }, { x: 1 }, { x: 2 }])).toBe(false)
  })

  for (const value of [0.5, 'text', true, null, ['a', 1], { deep: 1.25 }])
    it(`supports non-integer values: ${JSON.stringify(value)}`, () => {
      const [state] = statesAfter({ nodes: 5 }, [{ key: 'x', value }], LAST_WRITER)
      expect(state).toEqual({ x: value })
    })

  it('merges key by key and keeps keys that only one side has', () => {
    const mine = new Map([
      ['A', 1],
      ['B', 2],
      ['C', 3],
    ])
    const theirs = new Map([
      ['A', 1],
      ['B', 3],
      ['D', 4],
    ])
    const merged = mergedStates(mine, theirs, GREATEST)
    expect(Object.fromEntries(merged)).toEqual({ A: 1, B: 3, C: 3, D: 4 })
    expect(mergedStates(theirs, mine, GREATEST)).toEqual(new Map(merged))
    expect(Object.fromEntries(mine)).toEqual({ A: 1, B: 2, C: 3 })
  })

  it('has the newest version of every key on both sides after an exchange', () => {
    const rule = LAST_WRITER
    const write = (value: string, version: bigint) =>
      rule.write(undefined, { node: 'node-1', moment: version }, value)
    const requester = new Map([['X', write('five', 5n)]])
    const responder = new Map([
      ['X', write('four', 4n)],
      ['Y', write('one', 1n)],
    ])
    for (const merged of [
      mergedStates(requester, responder, rule),
      mergedStates(responder, requester, rule),
    ]) {
      const read = [...merged].map(([key, value]) => [key, rule.read(value)])
      expect(Object.fromEntries(read)).toEqual({ X: 'five', Y: 'one' })
    }
  })
})

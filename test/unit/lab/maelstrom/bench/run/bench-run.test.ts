import { createHash } from 'node:crypto'
import { describe, expect, it } from '@jest/globals'
import { assert } from '#src/base/errors.ts'
import { missedTargets, stableLatencies } from '#src/lab/maelstrom/bench/presets/metrics.ts'
import { findPreset, presetOptions } from '#src/lab/maelstrom/bench/presets/presets.ts'
import type { FinishedRun } from '#src/lab/maelstrom/bench/report/evaluate-run.ts'
import type { NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import { findVariant } from '#src/lab/maelstrom/workloads/workloads.ts'
import { counterNode } from '../nodes/counter-nodes.ts'
import { echo, silent, uniqueIds } from '../nodes/id-nodes.ts'
import { kafkaNode } from '../nodes/kafka-nodes.ts'
import { broadcastNode } from '../nodes/set-nodes.ts'
import { smallNode } from '../nodes/small-node.ts'
import { txnNode } from '../nodes/txn-nodes.ts'
import { runSmall } from '../run-small.ts'

const hashRun = ({ record }: FinishedRun) =>
  createHash('sha256')
    .update(JSON.stringify([record.journal.entries, record.history]))
    .digest('hex')

describe('a run in virtual time', () => {
  it('[SIM-1] is identical for the same seed, and differs between seeds', () => {
    const run = (seed: number) =>
      hashRun(
        runSmall('broadcast', broadcastNode(), {
          seed,
          partitions: true,
          nemesisIntervalMs: 1000,
          latency: { meanMs: 50, kind: 'exponential' },
          timeLimitMs: 3000,
        }),
      )
    const first = run(7)
    expect(run(7)).toBe(first)
    expect(run(8)).not.toBe(first)
  })

  it.each([
    ['echo', echo],
    ['unique-ids', uniqueIds],
    ['broadcast', broadcastNode()],
    ['g-counter', counterNode()],
    ['kafka', kafkaNode()],
    ['txn-rw-register', txnNode()],
  ] as const)('has an unknown verdict if it is too short: %s', (workload, program) => {
    const { result } = runSmall(workload, program, { nodeCount: 1, concurrency: 1, timeLimitMs: 0 })
    expect(result.valid).toBe('unknown')
  })

  it('sends operations to every node at the requested rate, and half of them are reads', () => {
    const { record } = runSmall('broadcast', broadcastNode(), { rate: 100 })
    const history = record.history.filter(({ final }) => !final)
    const reads = history.filter(({ f }) => f === 'read').length
    expect(Math.abs(history.length - 1000)).toBeLessThan(100)
    expect(Math.abs(reads / history.length - 0.5)).toBeLessThan(0.05)
    expect(new Set(history.map(({ node }) => node)).size).toBe(3)
    const gaps = history.slice(1).map(({ invokedMs }, index) => invokedMs - (history[index]?.invokedMs ?? 0))
    expect(Math.max(...gaps)).toBeLessThanOrEqual(20)
  })

  it('performs one final read per worker after ten idle seconds', () => {
    const { record } = runSmall('g-counter', counterNode(), { partitions: true })
    const history = record.history
    const finals = history.filter(({ final }) => final)
    const lastBefore = Math.max(...history.filter(({ final }) => !final).map(({ invokedMs }) => invokedMs))
    expect(finals.map(({ node }) => node).toSorted()).toEqual(['n0', 'n1', 'n2'])
    expect(finals.every(({ invokedMs }) => invokedMs - lastBefore >= 10_000)).toBe(true)
  })

  it('times out a request after five seconds and continues with a new process number', () => {
    const { record } = runSmall('echo', silent, { nodeCount: 1, concurrency: 2, timeLimitMs: 11_000 })
    const history = record.history
    expect(history.every(({ outcome, error }) => outcome === 'info' && error === 'timeout')).toBe(true)
    expect(history.every(({ invokedMs, completedMs }) => Math.round(completedMs - invokedMs) === 5000)).toBe(
      true,
    )
    expect(history.map(({ process }) => process).toSorted((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5])
  })

  const rejecting = (code: number) =>
    smallNode(() => ({
      topology: () => ({ type: 'topology_ok' }),
      broadcast: () => ({ type: 'error', code, text: 'no' }),
      read: () => ({ type: 'error', code, text: 'no' }),
      add: () => ({ type: 'error', code, text: 'no' }),
    }))
  const outcomes = (workload: string, code: number) => {
    const { record } = runSmall(workload, rejecting(code), { nodeCount: 1, concurrency: 1 })
    const history = record.history
    return [...new Set(history.map(({ f, outcome }) => `${f} ${outcome}`))].toSorted()
  }

  it('records definite errors as "fail" and other errors as "info", except for idempotent operations', () => {
    expect(outcomes('broadcast', 11)).toEqual(['broadcast fail', 'read fail'])
    expect(outcomes('broadcast', 13)).toEqual(['broadcast info', 'read fail'])
    expect(outcomes('broadcast', 1234)).toEqual(['broadcast info', 'read fail'])
    expect(outcomes('g-set', 11)).toEqual(['add info', 'read info'])
    expect(outcomes('g-counter', 11)).toEqual(['add info', 'read info'])
  })

  it('crashes Kafka clients periodically, and has each client read all logs at the end', () => {
    const { record } = runSmall('kafka', kafkaNode(), {
      nodeCount: 1,
      concurrency: 4,
      rate: 20,
      timeLimitMs: 60_000,
    })
    const history = record.history
    const crashes = history.filter(({ f, final }) => f === 'crash' && !final)
    expect(crashes.length).toBeGreaterThan(2)
    expect(crashes.every(({ outcome }) => outcome === 'info')).toBe(true)
    const finals = history.filter(({ final }) => final).map(({ f }) => f)
    expect(finals.filter((f) => f === 'crash')).toHaveLength(4)
    expect(finals.filter((f) => f === 'assign')).toHaveLength(4)
    expect(finals.filter((f) => f === 'poll').length).toBeGreaterThanOrEqual(4)
    expect(history.filter(({ f }) => f === 'assign').length).toBeGreaterThan(10)
  })

  it('writes unique values to each key, in transactions of every length', () => {
    const { record } = runSmall('txn-rw-register', txnNode(), { nodeCount: 1, concurrency: 2, rate: 200 })
    const txns = record.history.map(({ value }) => value as [string, number, number][])
    const writes = txns.flat().filter(([f]) => f === 'w')
    expect(new Set(writes.map(([, key, value]) => `${key} ${value}`)).size).toBe(writes.length)
    expect(Math.max(...writes.map(([, , value]) => value))).toBeLessThanOrEqual(16)
    expect(new Set(txns.map(({ length }) => length))).toEqual(new Set([1, 2, 3, 4]))
  })

  it('groups the nodes by final state when they diverge', () => {
    const { result } = runSmall('broadcast', broadcastNode({ forget: true }), {
      partitions: true,
      nemesisIntervalMs: 2000,
    })
    const { groups } = result.parts['agreement'] as unknown as { groups: string[][] }
    expect(groups.length).toBeGreaterThan(1)
    expect(groups.flat().toSorted()).toEqual(['n0', 'n1', 'n2'])
  })

  it('measures when a value is visible on all nodes, regardless of when it was acknowledged', () => {
    const latency = { meanMs: 100, kind: 'constant' } as const
    const options = { latency, probeMs: 10, timeLimitMs: 3000 }
    const { result } = runSmall('broadcast', broadcastNode(), options)
    const times = result.visibility?.['accept-to-everywhere-ms']
    expect(times?.['0']).toBeGreaterThanOrEqual(100)
    expect(times?.['1']).toBeLessThanOrEqual(120)
    expect(result.visibility?.['not-everywhere-count']).toBe(0)
    expect(result['client-latency-ms']['broadcast']?.['1']).toBe(0)
  })

  it("reveals latency that a delayed acknowledgment hides from Maelstrom's metric", () => {
    const latency = { meanMs: 300, kind: 'constant' } as const
    const options = { latency, nodeCount: 10, concurrency: 60, probeMs: 25, timeLimitMs: 3000 }
    const [prompt, late] = [{}, { lateMs: 400 }].map((fault) => {
      const { result } = runSmall('broadcast', broadcastNode(fault), options)
      return {
        classic: stableLatencies(result)?.['0.5'],
        client: result['client-latency-ms']['broadcast']?.['0.5'],
        visible: Math.floor((result.visibility?.['accept-to-everywhere-ms']?.['0'] ?? 0) / 100) * 100,
      }
    })
    expect(prompt).toEqual({ classic: expect.any(Number), client: 0, visible: 300 })
    expect(prompt?.classic).toBeGreaterThan(200)
    expect(late).toEqual({ classic: 0, client: 400, visible: 300 })
  })

  it('gives each node a different clock skew within the requested limit', () => {
    const clocksWith = (clockErrorMs: number) => {
      const clocks: number[] = []
      const program: NodeProgram = (host) => {
        clocks.push(host.nowMs())
        return echo(host)
      }
      runSmall('echo', program, { clockErrorMs, nodeCount: 20, timeLimitMs: 100 })
      return clocks
    }
    const [right = 0] = clocksWith(0)
    expect(new Set(clocksWith(0)).size).toBe(1)
    const errors = clocksWith(30).map((clock) => clock - right)
    expect(Math.max(...errors.map(Math.abs))).toBeLessThanOrEqual(30)
    expect(new Set(errors).size).toBe(20)
  })

  it('measures how long after healing the values delayed by a partition arrive', () => {
    const { result } = runSmall('broadcast', broadcastNode(), {
      partitions: true,
      nemesisIntervalMs: 2000,
      probeMs: 10,
    })
    expect(result.visibility?.['accept-to-everywhere-ms']?.['1']).toBeGreaterThan(1000)
    expect(result.visibility?.['heal-to-everywhere-ms']?.['1']).toBeLessThanOrEqual(510)
  })

  it('measures the staleness of counter reads', () => {
    const { result } = runSmall('g-counter', counterNode(), { rate: 100 })
    expect(result['staleness-ms']?.['1']).toBeGreaterThan(50)
    expect(result['staleness-ms']?.['1']).toBeLessThan(1000)
  })
})

describe('the default broadcast variant', () => {
  it("[MAEL-13] solves challenge 3d, and stays 80 ms under the latency limit with Maelstrom's delivery model", async () => {
    const preset = findPreset('3d')
    const variant = findVariant('broadcast')
    assert(preset && variant.ok, 'the challenge and the workload exist')
    expect(preset.solutions[0].variant).toBe(variant.name)

    const options = { ...presetOptions(preset), delivery: 'held', timeLimitMs: 5_000 } as const
    const { result } = runSmall('broadcast', await variant.load(), options)
    expect(result.valid).toBe(true)
    expect(stableLatencies(result)?.['1']).toBeLessThan(520)
    expect(missedTargets(preset.solutions[0].target, result)).toEqual([])
  })
})

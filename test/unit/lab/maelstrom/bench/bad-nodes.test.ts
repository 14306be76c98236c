import { describe, expect, it } from '@jest/globals'
import type { RunOptions } from '#src/lab/maelstrom/bench/run/run-options.ts'
import type { NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import { counterNode } from './nodes/counter-nodes.ts'
import { crashing, echo, repeatedIds, shouting, silent, uniqueIds } from './nodes/id-nodes.ts'
import { kafkaNode } from './nodes/kafka-nodes.ts'
import { broadcastNode } from './nodes/set-nodes.ts'
import { txnNode } from './nodes/txn-nodes.ts'
import { runSmall } from './run-small.ts'

const partitioned: Partial<RunOptions> = { partitions: true, nemesisIntervalMs: 2000 }
const log: Partial<RunOptions> = { nodeCount: 1, concurrency: 2, rate: 100, timeLimitMs: 5000 }
const txns: Partial<RunOptions> = {
  nodeCount: 2,
  concurrency: 4,
  rate: 200,
  timeLimitMs: 5000,
  latency: { meanMs: 10, kind: 'uniform' },
  consistencyModel: 'read-committed',
}

/** Returns the names of the checks that did not pass. */
function failedChecks(workload: string, program: NodeProgram, options: Partial<RunOptions>): string[] {
  const { result } = runSmall(workload, program, options)
  expect(result.valid).toBe(Object.values(result.parts).every(({ valid }) => valid === true))
  return Object.entries(result.parts).flatMap(([name, { valid }]) => (valid === false ? [name] : []))
}

describe('a correct node', () => {
  it.each<[string, NodeProgram, Partial<RunOptions>]>([
    ['echo', echo, {}],
    ['unique-ids', uniqueIds, { ...partitioned, availability: 'total' }],
    ['broadcast', broadcastNode(), partitioned],
    ['g-counter', counterNode(), partitioned],
    ['pn-counter', counterNode(), partitioned],
    ['kafka', kafkaNode(), log],
    ['kafka', kafkaNode({ rejectCommits: true }), log],
    ['txn-rw-register', txnNode(), { ...txns, availability: 'total' }],
  ])('[GLOM-1] passes: %s', (workload, program, options) => {
    expect(failedChecks(workload, program, options)).toEqual([])
  })
})

describe('the test harness', () => {
  it.each<[string, string, NodeProgram, string[], Partial<RunOptions>]>([
    ['changes what it echoes', 'echo', shouting, ['workload'], {}],
    ['never answers', 'echo', silent, ['stats'], {}],
    ['returns duplicate IDs', 'unique-ids', repeatedIds, ['workload'], {}],
    ['loses values', 'broadcast', broadcastNode({ lose: (value) => value % 50 === 7 }), ['workload'], {}],
    ['returns a value twice', 'broadcast', broadcastNode({ showTwice: true }), ['workload'], {}],
    ['invents a value', 'broadcast', broadcastNode({ invent: true }), ['workload'], {}],
    [
      'forgets unacknowledged values',
      'broadcast',
      broadcastNode({ forget: true }),
      ['workload', 'agreement'],
      partitioned,
    ],
    ['sends counts that are too low', 'g-counter', counterNode((local) => local - 1), ['workload'], {}],
    ['skips offsets', 'kafka', kafkaNode({ skip: true }), ['workload'], log],
    ['uses an offset twice', 'kafka', kafkaNode({ reuseOffsets: true }), ['workload'], log],
    ['loses acknowledged messages', 'kafka', kafkaNode({ loseSends: true }), ['workload'], log],
    ['ignores the requested offsets', 'kafka', kafkaNode({ ignorePositions: true }), ['workload'], log],
    ['forgets committed offsets', 'kafka', kafkaNode({ forgetCommits: true }), ['commits'], log],
    [
      'ends with different values on each node',
      'txn-rw-register',
      txnNode({ byArrival: true }),
      ['agreement'],
      txns,
    ],
    ['does not replicate its writes', 'txn-rw-register', txnNode({ silent: true }), ['agreement'], txns],
    [
      'exposes the writes of rejected transactions',
      'txn-rw-register',
      txnNode({ dirtyAbort: true }),
      ['workload'],
      txns,
    ],
    [
      'sends every write separately',
      'txn-rw-register',
      txnNode({ stepwise: true }),
      ['workload', 'agreement'],
      txns,
    ],
  ])('[GLOM-1] detects a node that %s', (_what, workload, program, checks, options) => {
    expect(failedChecks(workload, program, options)).toEqual(checks)
  })

  it.each<[string, NodeProgram, string]>([
    ['answers twice', broadcastNode({ replyTwice: true }), 'duplicate-reply'],
    ['adds a field to its reply', broadcastNode({ extraKey: true }), 'malformed-reply'],
    ['sends a message to an unknown node', broadcastNode({ strangers: true }), 'unknown-destination'],
  ])('[GLOM-1] fails a node in any workload if the node %s', (_what, program, errorKind) => {
    const { result } = runSmall('broadcast', program)
    expect(result.valid).toBe(false)
    expect(result.parts['protocol']).toMatchObject({
      valid: false,
      counts: { [errorKind]: expect.any(Number) },
    })
  })

  it("aborts the run if a node crashes, and shows the node's last log lines", () => {
    expect(() => runSmall('echo', crashing)).toThrow(/^n\d crashed: the echo is gone\nabout to fall over$/)
  })
})

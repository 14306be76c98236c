import { describe, expect, it } from '@jest/globals'
import type { EpidemicOptions } from '#src/lab/simulator/epidemic/options.ts'
import type { MessageType } from '#src/lab/simulator/epidemic/observer.ts'
import { runEpidemic } from '#src/lab/simulator/epidemic/epidemic.ts'

/** Returns the trace of a small run, with one line per message. */
function traceLines(options: EpidemicOptions): string[] {
  const lines: string[] = []
  runEpidemic(
    { drop: 0, antiEntropyMs: 0, aligned: true, fanout: 1, ...options },
    {
      message: (atMs: number, from: number, to: number, broadcast: number, type: MessageType) =>
        void lines.push(`${atMs} ${from}>${to} ${type}${broadcast < 0 ? '' : ` ${broadcast}`}`),
    },
  )
  return lines
}

describe('pull', () => {
  it('sends a digest first and receives only the missing broadcasts', () => {
    expect(traceLines({ nodes: 2, strategy: 'pull' })).toEqual([
      '0 0>1 ping',
      '0 1>0 ping',
      '10 0>1 update 0',
    ])
  })

  it('does not transfer broadcasts if none are missing', () => {
    const { messagesByType } = runEpidemic({
      nodes: 50,
      strategy: 'pull',
      drop: 0,
      fanout: 1,
      intervalMs: 20,
    })
    // No node sends another request while a response is in flight, so no node receives a duplicate.
    expect(messagesByType.update).toBe(49)
  })
})

describe('push-pull', () => {
  it('sends what the peer lacks and requests what the node lacks', () => {
    const lines = traceLines({
      nodes: 2,
      strategy: 'push-pull',
      messages: 2,
      origins: [0, 1],
      intervalMs: 1000,
    })
    // Both nodes start simultaneously, so there are two complete exchanges.
    expect(lines).toEqual([
      '0 0>1 ping',
      '0 1>0 ping',
      '10 1>0 update 1',
      '10 0>1 update 0',
      '20 0>1 update 0',
      '20 1>0 update 1',
    ])
  })

  it('requests missing broadcasts after it receives a digest', () => {
    const partitions = [{ fromMs: 0, untilMs: 5, groups: [[1]] }]
    const lines = traceLines({
      nodes: 2,
      strategy: 'push-pull',
      intervalMs: 1000,
      partitions,
      durationMs: 1500,
      aligned: true,
    })
    expect(lines.slice(2, 5)).toEqual(['1000 0>1 ping', '1000 1>0 ping', '1010 1>0 ack'])
  })
})

describe('baseline strategies', () => {
  const plain = { nodes: 50, drop: 0, antiEntropyMs: 0 } as const

  it('a direct broadcast takes one round and n - 1 messages from one node', () => {
    expect(runEpidemic({ ...plain, strategy: 'broadcast' })).toMatchObject({
      rounds: 1,
      totalMessages: 49,
      converged: true,
    })
  })

  it('a chain takes n - 1 rounds', () => {
    expect(runEpidemic({ ...plain, strategy: 'chain', origins: [3] })).toMatchObject({
      rounds: 49,
      totalMessages: 49,
    })
  })

  it('a flood sends nearly n x n messages', () => {
    const { totalMessages, converged } = runEpidemic({
      ...plain,
      nodes: 100,
      strategy: 'flood',
      latency: { kind: 'uniform', fromMs: 5, toMs: 15 },
    })
    expect(converged).toBe(true)
    expect(totalMessages).toBeGreaterThan(5000)
    expect(totalMessages).toBeLessThanOrEqual(99 * 99 + 99)
  })

  it('a tree takes n - 1 messages and one round per level', () => {
    const { messagesByType, rounds } = runEpidemic({
      ...plain,
      nodes: 40,
      strategy: 'tree',
      intervalMs: 1000,
    })
    expect(messagesByType.update + messagesByType.broadcast).toBe(39)
    expect(rounds).toBe(3)
  })

  it('anti-entropy alone leaves both sides of an exchange identical', () => {
    const lines = traceLines({ nodes: 2, strategy: 'anti-entropy', antiEntropyMs: 10_000 })
    expect(lines.slice(0, 4)).toEqual(['0 0>1 ping', '0 1>0 ping', '10 1>0 ack', '10 0>1 update 0'])
  })
})

describe('sparse topologies', () => {
  for (const topology of [
    'ring',
    'grid',
    'random-regular',
    'small-world',
    'scale-free',
    'two-regions',
  ] as const)
    it(`[EPI-19] are fully covered by push: ${topology}`, () => {
      for (let seed = 1; seed <= 20; seed++) {
        expect(runEpidemic({ seed, topology, nodes: 100 })).toMatchObject({ converged: true, reached: 100 })
      }
    })
})

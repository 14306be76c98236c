import { describe, expect, it } from '@jest/globals'
import type { NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import { broadcasts } from '#src/lab/maelstrom/workloads/broadcast.ts'
import { runBroadcast } from '#support/maelstrom/broadcast-run.ts'
import { VirtualNetwork } from '#support/maelstrom/virtual-network.ts'

const { 'all-to-all': allToAll, auto, batched, single, throughput, tree, wide } = broadcasts

const LATENCY_MS = 100
const usual = { nodes: 25, latencyMs: LATENCY_MS, rate: 100 }
const SPREADING = { allToAll, tree, batched, throughput, auto }
const each = Object.entries(SPREADING)

function messagesAt(network: VirtualNetwork, node: string): unknown {
  return network.call(node, { type: 'read' })['messages']
}

describe('broadcast', () => {
  it('[MAEL-3] replies with exactly the fields that the protocol defines', () => {
    const network = new VirtualNetwork(single, { nodes: 1 })
    const topology = network.call('n0', { type: 'topology', topology: { n0: [] } })
    const broadcast = network.call('n0', { type: 'broadcast', message: 5 })
    const read = network.call('n0', { type: 'read' })
    expect([topology, broadcast, read].map((reply) => Object.keys(reply).toSorted())).toEqual([
      ['in_reply_to', 'type'],
      ['in_reply_to', 'type'],
      ['in_reply_to', 'messages', 'type'],
    ])
    expect(read['messages']).toEqual([5])
    expect(network.call('n0', { type: 'broadcast' })).toMatchObject({ type: 'error', code: 12 })
  })

  it.each(each)('[MAEL-11] %s stores a value once if two nodes accept it', (_, program) => {
    const network = new VirtualNetwork(program, { nodes: 5, latencyMs: 10 })
    for (const node of ['n0', 'n3', 'n0']) network.call(node, { type: 'broadcast', message: 7 })
    network.call('n1', { type: 'broadcast', message: '7' })
    network.runFor(4000)
    for (const node of network.names) {
      const messages = messagesAt(network, node)
      expect(messages).toHaveLength(2)
      expect(messages).toEqual(expect.arrayContaining([7, '7']))
    }
  })

  it.each(each)('%s does not send messages while there are no new values', (_, program) => {
    const network = new VirtualNetwork(program, { nodes: 5, latencyMs: 10 })
    network.call('n2', { type: 'broadcast', message: 1 })
    network.runFor(10_000)
    const sent = network.serverMessages
    expect(sent).toBeGreaterThan(0)
    network.runFor(60_000)
    expect(network.serverMessages).toBe(sent)
  })

  it('[SIM-1] is deterministic for a given seed', () => {
    const runTrace = (seed: number) => {
      const { network, ...figures } = runBroadcast(batched, { ...usual, seconds: 1, seed })
      return [figures, [...network.sentByType]]
    }
    const first = runTrace(4)
    expect(runTrace(4)).toEqual(first)
    expect(runTrace(5)).not.toEqual(first)
  })
})

describe('broadcast with 25 nodes, 100 ms of latency and 100 operations per second', () => {
  const limits: Array<[name: string, messages: number, median: number, max: number, program: NodeProgram]> = [
    ['batched', 1.2, 380, 595, batched],
    ['wide', 1.05, 440, 660, wide],
    ['throughput', 0.5, 1000, 1900, throughput],
    ['all-to-all', 12.6, 90, 115, allToAll],
    ['tree', 13, 190, 215, tree],
    ['auto', 1.5, 390, 610, auto],
  ]

  // Startup and shutdown weigh more in a run this short. The deep tests check the limits for a full run.
  it.each(limits)(
    '[MAEL-13] %s sends at most %s messages per operation, with a median latency of at most %s ms and a maximum of %s ms',
    (_, messages, median, max, program) => {
      const run = runBroadcast(program, { ...usual, seconds: 4 })
      expect(run.lost).toEqual([])
      expect(run.messagesPerOperation).toBeLessThanOrEqual(messages)
      expect(run.medianMs).toBeLessThanOrEqual(median)
      expect(run.maxMs).toBeLessThanOrEqual(max)
    },
  )
})

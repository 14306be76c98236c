import { describe, expect, it } from '@jest/globals'
import { integerBelow } from '#src/base/rng.ts'
import { gCounters, pnCounters } from '#src/lab/maelstrom/workloads/counter.ts'
import { gSet } from '#src/lab/maelstrom/workloads/broadcast.ts'
import type { NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import { StoredKeys } from './stored-keys.ts'
import { VirtualNetwork } from '#support/maelstrom/virtual-network.ts'

const { crdt: gCounter, 'seq-kv': gCounterOnSeqKv } = gCounters
const { crdt: pnCounter, 'seq-kv': pnCounterOnSeqKv } = pnCounters
const PROGRAMS = { gCounter, pnCounter, gCounterOnSeqKv, pnCounterOnSeqKv }
const each = Object.entries(PROGRAMS)

function started(program: NodeProgram, latencyMs = 10): VirtualNetwork {
  const network = new VirtualNetwork(program, { nodes: 3, latencyMs })
  network.service('seq-kv', new StoredKeys().service)
  return network
}

const add = (network: VirtualNetwork, node: string, delta: unknown) =>
  network.call(node, { type: 'add', delta })
const valueAt = (network: VirtualNetwork, node: string) => network.call(node, { type: 'read' })['value']
const values = (network: VirtualNetwork) => network.names.map((node) => valueAt(network, node))

describe('a counter', () => {
  it.each(each)('[MAEL-17] returns the sum of the additions on all nodes (%s)', (_, program) => {
    const network = started(program)
    for (const [index, node] of network.names.entries()) {
      expect(Object.keys(add(network, node, index + 1)).toSorted()).toEqual(['in_reply_to', 'type'])
      expect(valueAt(network, node)).toBeGreaterThanOrEqual(index + 1)
    }
    add(network, 'n0', 0)
    network.runFor(3000)
    expect(values(network)).toEqual([6, 6, 6])
  })

  it.each(each)('[MAEL-17] is exact on all nodes after a partition heals (%s)', (_, program) => {
    const network = started(program)
    add(network, 'n0', 1)
    network.runFor(2000)
    network.isolate('n2')
    for (let turn = 0; turn < 20; turn++) {
      for (const node of network.names) add(network, node, 2)
      network.runFor(300)
    }
    expect(valueAt(network, 'n2')).toBeGreaterThanOrEqual(41)
    network.heal()
    network.runFor(5000)
    expect(values(network)).toEqual([121, 121, 121])
  })

  it.each([
    ['pnCounter', pnCounter],
    ['pnCounterOnSeqKv', pnCounterOnSeqKv],
  ])('[MAEL-17] supports subtraction (%s)', (_, program) => {
    const network = started(program)
    for (const delta of [4, -5, -2]) add(network, 'n1', delta)
    network.runFor(3000)
    expect(values(network)).toEqual([-3, -3, -3])
  })

  it('[MAEL-3] rejects fractions, and rejects negative numbers if it is grow-only', () => {
    const network = started(gCounter)
    expect(add(network, 'n0', -1)).toMatchObject({ type: 'error', code: 12 })
    expect(add(started(pnCounter), 'n0', 1.5)).toMatchObject({ type: 'error', code: 12 })
    expect(valueAt(network, 'n0')).toBe(0)
  })

  it('[MAEL-17] sends at most 0.06 messages per operation, and reads lag by at most a second', () => {
    const network = started(gCounter, 100)
    const history: Array<readonly [atMs: number, sum: number]> = []
    let sum = 0
    let worstMs = 0
    const operate = (node: string) => {
      if (network.random.next() < 0.5) {
        sum += 3
        history.push([network.nowMs, sum])
        network.request(node, { type: 'add', delta: 3 })
      } else {
        network.request(node, { type: 'read' }, ({ value }) => {
          const [missedMs] = history.find(([, known]) => known > Number(value)) ?? [network.nowMs]
          worstMs = Math.max(worstMs, network.nowMs - missedMs)
        })
      }
    }
    for (let turn = 0; turn < 2000; turn++) {
      operate(network.names[turn % 3] ?? '')
      network.runFor(10)
    }
    network.runFor(10_000)
    expect(network.serverMessages / 2000).toBeLessThanOrEqual(0.06)
    expect(worstMs).toBeLessThanOrEqual(1000)
    expect(values(network)).toEqual([sum, sum, sum])
  })

  it('[MAEL-17] does not send extra messages during a partition, and is exact two seconds after healing', () => {
    for (let seed = 1; seed <= 8; seed++) {
      const network = new VirtualNetwork(seed % 2 ? gCounter : pnCounter, { nodes: 3, latencyMs: 100, seed })
      let sum = 0
      for (let turn = 0; turn < 2000; turn++) {
        if (turn % (100 * (1 + (seed % 7))) === 0) network.isolate(network.names[turn % 3] ?? '')
        if (turn % (130 * (1 + (seed % 5))) === 0) network.heal()
        const node = network.names[integerBelow(network.random, 3)] ?? ''
        if (turn % 2 === 0) network.request(node, { type: 'read' })
        else {
          network.request(node, { type: 'add', delta: seed })
          sum += seed
        }
        network.runFor(10)
      }
      network.heal()
      network.runFor(2000)
      expect([seed, ...values(network)]).toEqual([seed, sum, sum, sum])
      expect(network.serverMessages / 2000).toBeLessThanOrEqual(0.06)
    }
  })

  it('[MAEL-17] converges after the loss of any message, without further additions', () => {
    for (let seed = 1; seed <= 20; seed++) {
      const network = new VirtualNetwork(gCounter, { nodes: 5, latencyMs: 50, seed })
      for (let turn = 0; turn < 20; turn++) {
        network.request(network.names[turn % 5] ?? '', { type: 'add', delta: 1 })
        network.heal()
        const [a, b] = [integerBelow(network.random, 5), integerBelow(network.random, 5)]
        network.partition([`n${a}`], [`n${b}`])
        network.runFor(97)
      }
      network.heal()
      network.runFor(5000)
      expect([seed, ...values(network)]).toEqual([seed, 20, 20, 20, 20, 20])
      const sent = network.serverMessages
      network.runFor(60_000)
      expect(network.serverMessages).toBe(sent)
    }
  })

  it('[MAEL-11] survives the permanent loss of any node', () => {
    const network = new VirtualNetwork(gCounter, { nodes: 3, latencyMs: 10 })
    add(network, 'n0', 5)
    network.runFor(2000)
    network.kill('n0')
    for (const node of ['n1', 'n2']) add(network, node, 1)
    network.runFor(5000)
    expect(['n1', 'n2'].map((node) => valueAt(network, node))).toEqual([7, 7])
  })

  it.each(each)('[MAEL-17] recovers the full sum on a restarted node (%s)', (_, program) => {
    const network = started(program)
    for (const node of network.names) add(network, node, 5)
    network.runFor(5000)
    network.restart('n0')
    network.runFor(5000)
    expect(valueAt(network, 'n0')).toBe(15)
    add(network, 'n0', 1)
    network.runFor(5000)
    expect(values(network)).toEqual([16, 16, 16])
  })

  it('returns the last known sum while seq-kv is unreachable', () => {
    const network = new VirtualNetwork(gCounterOnSeqKv, { nodes: 3, latencyMs: 10 })
    const keys = new StoredKeys()
    let isAvailable = true
    network.service('seq-kv', (body, src) =>
      isAvailable ? keys.service(body, src) : { type: 'error', code: 11, text: 'away' },
    )
    add(network, 'n0', 5)
    network.runFor(3000)
    isAvailable = false
    add(network, 'n1', 1)
    network.runFor(5000)
    expect(values(network)).toEqual([5, 6, 5])
    isAvailable = true
    network.runFor(3000)
    expect(values(network)).toEqual([6, 6, 6])
  })
})

describe('a grow-only set', () => {
  it('[MAEL-11] contains every element that was added on any node, without duplicates', () => {
    const network = new VirtualNetwork(gSet, { nodes: 3, latencyMs: 10 })
    network.isolate('n0')
    for (const node of network.names) {
      network.call(node, { type: 'add', element: 1 })
      network.call(node, { type: 'add', element: node })
    }
    network.runFor(3000)
    network.heal()
    network.runFor(3000)
    for (const node of network.names) {
      const { value, ...rest } = network.call(node, { type: 'read' })
      expect((value as unknown[]).map(String).toSorted()).toEqual(['1', 'n0', 'n1', 'n2'])
      expect(Object.keys(rest).toSorted()).toEqual(['in_reply_to', 'type'])
    }
  })
})

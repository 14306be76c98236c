import { describe, expect, it } from '@jest/globals'
import { broadcasts } from '#src/lab/maelstrom/workloads/broadcast.ts'
import { runBroadcast } from '#support/maelstrom/broadcast-run.ts'
import { CUTS, healingMs } from '#support/maelstrom/healing.ts'
import { VirtualNetwork } from '#support/maelstrom/virtual-network.ts'

const { 'all-to-all': allToAll, auto, batched, throughput, tree, wide } = broadcasts

const LATENCY_MS = 100
const usual = { nodes: 25, latencyMs: LATENCY_MS, rate: 100, seconds: 4 }
const each = Object.entries({ allToAll, tree, batched, wide, throughput, auto })

function messagesAt(network: VirtualNetwork, node: string): unknown {
  return network.call(node, { type: 'read' })['messages']
}

describe('broadcast during a partition', () => {
  const run = { nodes: 9, latencyMs: LATENCY_MS, rate: 20, beforeMs: 1000, cutMs: 1000 }
  const cuts = Object.entries(CUTS)
  const within = 1000 + LATENCY_MS

  it.each(cuts)(
    '[MAEL-11] %s delivers every acknowledged value to all nodes within a second of healing',
    (_, cut) => {
      for (const program of [batched, wide, auto, allToAll, tree])
        expect(healingMs(program, { ...run, cut })).toBeLessThanOrEqual(within)
      expect(healingMs(throughput, { ...run, cut })).toBeLessThanOrEqual(1900)
    },
  )

  it.each(cuts)(
    '[MAEL-11] %s delivers a single value accepted during the partition within a second of healing',
    (_, cut) => {
      for (const program of [batched, auto, tree])
        expect(healingMs(program, { ...run, cut, load: 'one value in the cut' })).toBeLessThanOrEqual(within)
    },
  )
})

describe('broadcast with faulty nodes', () => {
  it.each(each)('[MAEL-11] %s survives the permanent loss of any node, including the first', (_, program) => {
    const network = new VirtualNetwork(program, { nodes: 5, latencyMs: 10 })
    network.call('n1', { type: 'broadcast', message: 0 })
    network.kill('n0')
    for (let message = 1; message <= 30; message++) {
      network.call(`n${1 + (message % 4)}`, { type: 'broadcast', message })
      network.runFor(200)
    }
    network.runFor(5000)
    for (const node of ['n1', 'n2', 'n3', 'n4']) expect(messagesAt(network, node)).toHaveLength(31)
  })

  it('[MAEL-11] is delayed by a failed node only while that node is the hub', () => {
    const network = new VirtualNetwork(batched, { nodes: 5, latencyMs: LATENCY_MS })
    const alive = ['n0', 'n1', 'n3', 'n4']
    network.kill('n2')
    const slowestMs = (from: number, to: number) => {
      const accepted: Array<readonly [message: number, atMs: number]> = []
      let worstMs = 0
      for (let message = from; message < to; message++) {
        network.call(alive[message % alive.length] ?? '', { type: 'broadcast', message })
        accepted.push([message, network.nowMs])
        network.runFor(20)
        const seen = alive.map((node) => new Set(messagesAt(network, node) as number[]))
        const missing = accepted.find(([value]) => !seen.every((values) => values.has(value)))
        if (missing) worstMs = Math.max(worstMs, network.nowMs - missing[1])
      }
      return worstMs
    }
    expect(slowestMs(0, 200)).toBeGreaterThan(700)
    expect(slowestMs(200, 700)).toBeLessThanOrEqual(620)
  })

  it.each([
    ['differ by 20 ms', (index: number) => ((index * 37) % 41) - 20, 1.3],
    ['include one that is 3 s ahead', (index: number) => (index === 3 ? 3000 : 0), 1.5],
    ['are completely unsynchronized', (index: number) => (index * 7919) % 10_000, 8],
  ])(
    '[MAEL-11] is slower and sends more messages with clocks that %s, but loses no values',
    (_, clockErrorMs, messages) => {
      const figures = runBroadcast(batched, { ...usual, clockErrorMs })
      expect(figures.lost).toEqual([])
      expect(figures.maxMs).toBeLessThanOrEqual(1000)
      expect(figures.messagesPerOperation).toBeLessThanOrEqual(messages)
    },
  )

  it('[MAEL-11] does not lose values when messages are reordered', () => {
    const figures = runBroadcast(batched, {
      ...usual,
      drawLatencyMs: (random) => -LATENCY_MS * Math.log(1 - random.next()),
    })
    expect(figures.lost).toEqual([])
    expect(figures.messagesPerOperation).toBeLessThanOrEqual(4)
  })
})

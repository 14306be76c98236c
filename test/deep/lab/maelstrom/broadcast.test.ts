import { describe, expect, it } from '@jest/globals'
import type { NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import { broadcasts } from '#src/lab/maelstrom/workloads/broadcast.ts'
import { runBroadcast } from '#support/maelstrom/broadcast-run.ts'
import { CUTS, healingMs } from '#support/maelstrom/healing.ts'

const { 'all-to-all': allToAll, auto, batched, throughput, tree, wide } = broadcasts

const LATENCY_MS = 100
const usual = { nodes: 25, latencyMs: LATENCY_MS, rate: 100, seconds: 20 }

describe('broadcast with 25 nodes, 100 ms of latency and 100 operations per second', () => {
  const SEEDS = [1, 2]
  const limits: Array<[name: string, messages: number, median: number, max: number, program: NodeProgram]> = [
    ['batched', 0.98, 380, 595, batched],
    ['wide', 0.9, 440, 660, wide],
    ['throughput', 0.34, 1000, 1900, throughput],
    ['all-to-all', 12.6, 90, 115, allToAll],
    ['tree', 13, 190, 215, tree],
    ['auto', 1.1, 390, 610, auto],
  ]

  it.each(limits)(
    '[MAEL-13] %s sends at most %s messages per operation, with a median latency of at most %s ms and a maximum of %s ms',
    (_, messages, median, max, program) => {
      const runs = SEEDS.map((seed) => runBroadcast(program, { ...usual, seed }))
      for (const run of runs) {
        expect(run.lost).toEqual([])
        expect(run.messagesPerOperation).toBeLessThanOrEqual(messages)
        expect(run.medianMs).toBeLessThanOrEqual(median)
        expect(run.maxMs).toBeLessThanOrEqual(max)
      }
    },
  )

  it('[MAEL-13] batched averages under 0.97 messages per operation and a maximum latency of 595 ms across many seeds', () => {
    const runs = Array.from({ length: 12 }, (_, index) =>
      runBroadcast(batched, { ...usual, seed: 100 + index }),
    )
    const mean = (of: (run: (typeof runs)[number]) => number) =>
      runs.reduce((sum, run) => sum + of(run), 0) / runs.length
    expect(mean(({ messagesPerOperation }) => messagesPerOperation)).toBeLessThanOrEqual(0.97)
    expect(mean(({ medianMs }) => medianMs)).toBeLessThanOrEqual(380)
    expect(mean(({ maxMs }) => maxMs)).toBeLessThanOrEqual(595)
  })

  it('[MAEL-13] batched spends at most 10% of its messages on fault tolerance', () => {
    const { network, messagesPerOperation, operations } = runBroadcast(batched, { ...usual, seed: 1 })
    const dataMessages = (network.sentByType.get('flush') ?? 0) + (network.sentByType.get('batch') ?? 0)
    expect(messagesPerOperation).toBeLessThanOrEqual((1.1 * dataMessages) / operations)
  })
})

describe('broadcast during a partition', () => {
  const run = { nodes: 25, latencyMs: LATENCY_MS, rate: 50, beforeMs: 2500 }
  const cuts = Object.entries(CUTS)
  const within = 1000 + LATENCY_MS

  it.each(cuts)(
    '[MAEL-11] %s delivers every acknowledged value to all nodes within a second of healing',
    (_, cut) => {
      for (const program of [batched, wide, auto, allToAll, tree]) {
        for (const cutMs of [150, 1000, 7000]) {
          expect(healingMs(program, { ...run, cut, cutMs, seed: cutMs })).toBeLessThanOrEqual(within)
        }
      }
    },
  )

  it.each(cuts)(
    '[MAEL-11] %s delivers a single value accepted during the partition within a second of healing',
    (_, cut) => {
      for (const program of [batched, auto, tree]) {
        for (const cutMs of [1000, 7000]) {
          const single = { ...run, cut, cutMs, load: 'one value in the cut', seed: cutMs } as const
          expect(healingMs(program, single)).toBeLessThanOrEqual(within)
        }
      }
    },
  )

  it('[MAEL-11] resends a batch that reached only a few nodes', () => {
    const { 'majorities ring': cut } = CUTS
    for (const seed of [1, 3, 4]) {
      expect(healingMs(auto, { ...run, cut, cutMs: 500, seed })).toBeLessThanOrEqual(within)
    }
  })

  it.each(cuts)('[MAEL-11] %s: converges within one period of healing when the period is long', (_, cut) => {
    for (const cutMs of [1000, 7000]) {
      expect(healingMs(throughput, { ...run, cut, cutMs, seed: cutMs })).toBeLessThanOrEqual(1900)
    }
  })
})

import { describe, expect, it } from '@jest/globals'
import { uniqueIds, IdGenerator } from '#src/lab/maelstrom/workloads/unique-ids.ts'
import { VirtualNetwork } from '#support/maelstrom/virtual-network.ts'

const COUNT = 30_000

describe('unique IDs', () => {
  it('[MAEL-9] consist of a timestamp, the node ID and a random incarnation number', () => {
    const id = new IdGenerator('n1', 35).next(1_700_000_000_000)
    expect(id).toMatch(/^[0-9a-z]+-n1-z$/)
    expect(parseInt(id, 36) / 1e6).toBeCloseTo(1_700_000_000_000, -4)
  })

  it.each([
    ['stands still', () => 1_700_000_000_000],
    ['steps back', (turn: number) => 1_700_000_000_000 - 1000 * turn],
    ['jumps about', (turn: number) => 1_700_000_000_000 + ((turn * 7919) % 5000)],
  ])('[MAEL-9] never repeat while the clock %s', (_, nowMs) => {
    const ids = new IdGenerator('n1', 1)
    const drawn = Array.from({ length: COUNT }, (__, turn) => ids.next(nowMs(turn)))
    expect(new Set(drawn).size).toBe(COUNT)
  })

  it('[MAEL-9] differ between nodes and between restarts of one node', () => {
    const drawn = ['n1', 'n2'].flatMap((node) =>
      [1, 2].map((incarnation) => new IdGenerator(node, incarnation).next(5)),
    )
    expect(new Set(drawn).size).toBe(4)
  })

  it('[MAEL-9] are generated without messages, so partitions have no effect', () => {
    const network = new VirtualNetwork(uniqueIds, { nodes: 3, latencyMs: 100 })
    for (const name of network.names) network.isolate(name)
    const ids = Array.from({ length: 300 }, (_, turn) => {
      const { id, ...rest } = network.call(network.names[turn % 3] ?? '', { type: 'generate' })
      expect(rest).toEqual({ type: 'generate_ok', in_reply_to: expect.any(Number) })
      return id
    })
    expect(new Set(ids).size).toBe(300)
    expect(network.serverMessages).toBe(0)
  })
})

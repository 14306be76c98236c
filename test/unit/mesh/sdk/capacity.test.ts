import { describe, expect, it } from '@jest/globals'
import { presetConfig } from '#src/mesh/engine/config.ts'
import type { GossipNode } from '#src/mesh/sdk/index.ts'
import type { StateLimits } from '#src/mesh/state/options.ts'
import { virtualMesh } from './virtual-mesh.ts'

const { state, updateRate } = presetConfig('local')
const VALUE = 'x'.repeat(1_000)
const FULL = expect.objectContaining({ name: 'NodeFullError', code: 'node_full' })

function limitedMesh(limits: Partial<StateLimits>, burst = updateRate.burst) {
  return virtualMesh({
    engine: {
      maxWaitingWrites: 12,
      state: { ...state, limits: { ...state.limits, ...limits } },
      updateRate: { ...updateRate, burst, maxPerSecond: 10 },
    },
  })
}

function setMany(node: GossipNode, count: number, prefix = 'key'): void {
  for (let index = 0; index < count; index++) node.set(`${prefix}-${index}`, VALUE)
}

describe('a node at its limit on replicated data', () => {
  it.each([
    ['bytes', { maxBytes: 10_000 }, undefined],
    ['keys', { maxEntries: 8 }, undefined],
    ['bytes, with queued writes', { maxBytes: 10_000 }, 1],
    ['keys, with queued writes', { maxEntries: 8 }, 1],
  ])(
    '[MESH-2840] throws at the limit on %s, and replicates all that it accepted',
    async (_, limits, burst) => {
      const { addPair, play } = limitedMesh(limits, burst)
      const [a, b] = await addPair()

      expect(() => setMany(a.node, 20)).toThrow(FULL)
      await play(2_000)
      expect(a.node.keys()).toHaveLength(8)
      expect(b.node.keys()).toEqual(a.node.keys())
    },
  )

  it('[MESH-2840] still replaces, shrinks and deletes its values, and reuses the room', async () => {
    const { addPair, play } = limitedMesh({ maxBytes: 10_000 })
    const [a, b] = await addPair()
    expect(() => setMany(a.node, 20)).toThrow(FULL)

    expect(() => a.node.set('key-0', VALUE.repeat(3))).toThrow(FULL)
    expect(a.node.get('key-0')).toBe(VALUE)
    a.node.set('key-1', VALUE.toUpperCase())
    a.node.set('key-2', 'small')
    a.node.delete('key-3')
    a.node.set('new', VALUE)
    await play(2_000)
    const values = ['key-1', 'key-2', 'key-3', 'new'].map((key) => b.node.get(key))
    expect(values).toEqual([VALUE.toUpperCase(), 'small', undefined, VALUE])
  })

  it('[MESH-2840] does not count a queued write twice after it is stored', async () => {
    const { add, play } = limitedMesh({ maxEntries: 4 }, 1)
    const { node } = await add('a')
    setMany(node, 3)
    await play(500)

    node.set('fourth', 1)
    expect(() => node.set('fifth', 1)).toThrow(FULL)
  })

  it('[MESH-2840] says that a deleted key still counts', async () => {
    const { node } = await limitedMesh({ maxEntries: 1 }).add('a')
    node.set('first', 1)
    node.delete('first')
    expect(() => node.set('second', 1)).toThrow('the key counts for about 25 more hours')
  })

  it('[MESH-2849] throws if its metadata does not fit, and does not publish it later', async () => {
    const { node } = await limitedMesh({ maxBytes: 500 }).add('a')
    expect(() => node.describe({ notes: VALUE })).toThrow(FULL)
    node.describe({ zone: 'eu' })
    expect(node.members()[0]?.metadata).toEqual({ zone: 'eu' })
  })
})

describe('a node that is too full to adopt all values of a member that left', () => {
  /** Each node has room for 22 values and writes 20. */
  async function overfill() {
    const mesh = limitedMesh({ maxBytes: 25_000 })
    const [a, b] = await mesh.addPair()
    for (const { node } of [a, b]) setMany(node, 20, node.name)
    await mesh.measure(a.node.close({ leave: true }))
    const c = await mesh.add('c')
    await mesh.measure(c.node.join([b.node.address]))
    return { ...mesh, b, c }
  }

  it('[MESH-2848] warns once, still deletes, and adopts the rest when there is room', async () => {
    const { b, c, play } = await overfill()
    expect([b.node.keys().length, c.node.keys().length, b.node.stats().unwritten]).toEqual([40, 22, 0])
    expect(b.eventsOf('overload')).toMatchObject([
      { begins: true, detail: expect.stringContaining('too full') },
    ])

    for (const key of b.node.keys('b')) b.node.delete(key)
    await play(5_000)
    expect(c.node.keys('a')).toHaveLength(20)
  })

  it('[MESH-2847] reports those values when it leaves', async () => {
    const { b, measure } = await overfill()
    await measure(b.node.leave())
    expect(b.eventsOf('unreplicated')).toHaveLength(1)
  })
})

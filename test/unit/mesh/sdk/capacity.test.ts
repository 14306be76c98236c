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
      state: { ...state, limits: { ...state.limits, ...limits } },
      updateRate: { ...updateRate, burst, maxPerSecond: 10 },
    },
  })
}

function setMany(node: GossipNode, count: number): void {
  for (let index = 0; index < count; index++) node.set(`key-${index}`, VALUE)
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
})

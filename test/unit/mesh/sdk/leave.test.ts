import { describe, expect, it } from '@jest/globals'
import { presetConfig } from '#src/mesh/engine/config.ts'
import { type GossipNode, jsonCodec, liveJson, LwwRegister, NodeClosedError } from '#src/mesh/sdk/index.ts'
import { findAdopter } from '#src/mesh/sdk/shared-keys.ts'
import { virtualMesh } from './virtual-mesh.ts'

const { leaveMs, updateRate } = presetConfig('lan')
const MAX_HANDOVER_MS = 3_000

function setMany(node: GossipNode, count: number): void {
  for (let index = 0; index < count; index++) node.set(`key-${index}`, 'x'.repeat(5_000))
}

describe('a node that leaves', () => {
  it.each(['local', 'lan', 'wan'] as const)(
    '[MESH-2843] hands its writes to a peer, with the %s preset',
    async (preset) => {
      const { addPair, measure } = virtualMesh({ preset })
      const [a, b] = await addPair()
      setMany(a.node, 200)
      await measure(a.node.close({ leave: true }))

      expect(b.node.keys()).toHaveLength(200)
      expect(a.eventsOf('unreplicated')).toEqual([])
    },
  )

  it('[MESH-2843] waits for writes that flow control has queued, and accepts no more', async () => {
    const engine = { updateRate: { ...updateRate, burst: 1, maxPerSecond: 10 } }
    const { addPair, measure } = virtualMesh({ preset: 'lan', engine })
    const [a, b] = await addPair()
    setMany(a.node, 10)
    const left = a.node.leave()
    expect(() => a.node.set('late', 1)).toThrow(NodeClosedError)

    expect(await measure(left)).toBeLessThan(leaveMs + 1_000)
    expect(b.node.keys()).toHaveLength(10)
  })

  it('[MESH-2843] waits for a peer that it has wrongly declared dead', async () => {
    const { addPair, play, measure } = virtualMesh()
    const [a, b] = await addPair()
    b.link.isCut = true
    await play(15_000)
    expect(a.node.stats().members.dead).toBe(1)
    b.link.isCut = false
    setMany(a.node, 200)

    await measure(a.node.leave())
    expect(b.node.keys()).toHaveLength(200)
    expect(a.eventsOf('unreplicated')).toEqual([])
  })

  it('[MESH-2843] reports its writes if no peer confirms them in time', async () => {
    const { addPair, measure } = virtualMesh({ preset: 'lan' })
    const [a] = await addPair()
    a.link.isCut = true
    setMany(a.node, 1)

    expect(await measure(a.node.leave())).toBe(MAX_HANDOVER_MS + leaveMs)
    expect(a.eventsOf('unreplicated')).toHaveLength(1)
  })

  it('[MESH-2843] does not count a confirmation from a peer that has since left', async () => {
    const { addPair, play, measure } = virtualMesh({ preset: 'lan' })
    const [a, b] = await addPair()
    setMany(a.node, 1)
    await play(5_000)
    await measure(b.node.close({ leave: true }))

    await measure(a.node.leave())
    expect(a.eventsOf('unreplicated')).toHaveLength(1)
  })

  it('[MESH-2843] stops waiting when it is closed', async () => {
    const { addPair, measure } = virtualMesh({ preset: 'lan' })
    const [a] = await addPair()
    a.link.isCut = true
    setMany(a.node, 1)

    expect(await measure(Promise.all([a.node.leave(), a.node.close()]))).toBeLessThan(MAX_HANDOVER_MS)
    expect(a.eventsOf('unreplicated')).toHaveLength(1)
  })

  it('[MESH-2843] stops waiting when its last peer leaves', async () => {
    const { addPair, measure } = virtualMesh({ preset: 'lan' })
    const [a, b] = await addPair()
    a.link.isCut = true
    setMany(a.node, 1)

    expect(await measure(Promise.all([a.node.leave(), b.node.leave()]))).toBeLessThan(
      MAX_HANDOVER_MS + leaveMs,
    )
    expect(a.eventsOf('unreplicated')).toHaveLength(1)
  })

  it('[MESH-2847] hands over the values of a member that left, even if another node should adopt them', async () => {
    const { add, play, measure } = virtualMesh()
    const adopter = findAdopter('a', ['b', 'c']) ?? ''
    const [a, holder, newcomer] = [await add('a'), await add(adopter === 'b' ? 'c' : 'b'), await add(adopter)]
    await measure(holder.node.join([a.node.address]))
    setMany(a.node, 200)
    await play(5_000)
    void newcomer.node.join([holder.node.address])
    await play(10)
    void a.node.close({ leave: true })
    await play(20)
    expect(holder.node.stats().members.left).toBe(1)
    expect(newcomer.node.keys().length).toBeLessThan(200)

    await measure(holder.node.close({ leave: true }))
    expect(newcomer.node.keys()).toHaveLength(200)
    expect(holder.eventsOf('unreplicated')).toEqual([])
  })

  it('[MESH-2849] accepts no metadata or broadcasts while it waits', async () => {
    const { addPair, measure } = virtualMesh()
    const [a] = await addPair()
    setMany(a.node, 1)
    const left = a.node.leave()

    expect(() => a.node.describe({ zone: 'eu' })).toThrow(NodeClosedError)
    const sent = a.node.broadcast('late').catch((error: unknown) => error)
    await measure(left)
    expect(await sent).toBeInstanceOf(NodeClosedError)
  })

  it('[MESH-2844] reports its writes without waiting if it has no peers', async () => {
    const { add, measure } = virtualMesh({ preset: 'lan' })
    const a = await add('a')
    setMany(a.node, 1)

    expect(await measure(a.node.leave())).toBe(leaveMs)
    expect(a.eventsOf('unreplicated')).toHaveLength(1)
  })

  it('[MESH-2844] does not wait for confirmed writes, metadata, broadcasts or ephemeral values', async () => {
    const { addPair, play, measure } = virtualMesh({ preset: 'lan' })
    const [a] = await addPair()
    a.node.set('confirmed', 1)
    await play(5_000)
    a.link.isCut = true
    a.node.describe({ zone: 'eu' })
    void a.node.broadcast('goodbye')
    a.node.update(
      'load',
      liveJson,
      (current, stamp) => current?.write(stamp, 1) ?? new LwwRegister(jsonCodec, stamp, 1),
    )

    expect(await measure(a.node.leave())).toBe(leaveMs)
    expect(a.eventsOf('unreplicated')).toEqual([])
  })
})

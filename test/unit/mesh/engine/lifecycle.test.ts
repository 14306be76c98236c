import { describe, expect, it } from '@jest/globals'
import { formatHash, ObservedMesh } from './observed-mesh.ts'

describe('the member lifecycle', () => {
  it('[MESH-13] all nodes immediately mark a leaving node as left, and never as dead', () => {
    const mesh = ObservedMesh.formed({ nodes: 8 })
    const leaver = mesh.node(5)
    leaver.command({ kind: 'leave' })
    mesh.world.play(400)
    expect(mesh.eventsOf('left', leaver)).toHaveLength(1)
    leaver.kill()
    mesh.world.play(5_000)
    for (const node of mesh.world.live) expect(mesh.changes(node)).toEqual(['left node-5'])
    expect(mesh.sizes()).toEqual(new Set([7]))
  })

  it('[MESH-14] a failed node is first suspected and then declared dead on all nodes', () => {
    const mesh = ObservedMesh.formed({ nodes: 8 })
    mesh.node(5).kill()
    mesh.world.play(3_000)
    for (const node of mesh.world.live)
      expect(mesh.changes(node)).toEqual(['suspected node-5', 'died node-5'])
  })

  it("[MESH-15] a new generation replaces a node's keys everywhere, and the removed keys are reported", () => {
    const mesh = ObservedMesh.formed({ nodes: 5 })
    mesh.set(mesh.node(2), 'old', 'value')
    mesh.world.play(500)
    const again = mesh.world.start('node-2')
    again.command({ kind: 'join', addresses: ['node-0:1'] })
    mesh.set(again, 'new', 'value')
    mesh.world.play(2_000)
    for (const node of mesh.world.live) {
      expect(mesh.value(node, 'node-2', 'old')).toBeUndefined()
      expect(mesh.value(node, 'node-2', 'new')).toBe('value')
      if (node !== again)
        expect(mesh.eventsOf('dropped', node)).toMatchObject([
          { owner: 'node-2', why: 'restarted', entries: [{ key: 'old' }] },
        ])
    }
    expect(mesh.changes(mesh.node(0))).toEqual(['restarted node-2'])
  })

  it('[MESH-16] a node that was declared dead while it was paused returns soon after it resumes', () => {
    const mesh = ObservedMesh.formed({ nodes: 6 })
    const sleeper = mesh.node(4)
    mesh.set(sleeper, 'mine', 'kept')
    sleeper.stall()
    mesh.world.play(10_000)
    expect(mesh.node(0).engine.liveCount()).toBe(5)
    sleeper.resume()
    mesh.world.play(3_000)
    expect(mesh.sizes()).toEqual(new Set([6]))
    expect(mesh.hashes().size).toBe(1)
    expect(mesh.value(mesh.node(0), 'node-4', 'mine')).toBe('kept')
  })

  it('[MESH-17] a partition heals automatically after each side has declared the other dead', () => {
    for (const lifeguard of [true, false]) {
      const mesh = ObservedMesh.formed({ nodes: 8, config: { lifeguard } })
      const halves = [mesh.world.nodes.slice(0, 4), mesh.world.nodes.slice(4)] as const
      mesh.split(...halves)
      mesh.world.play(15_000)
      expect(mesh.sizes()).toEqual(new Set([4]))
      mesh.set(mesh.node(0), 'here', '1')
      mesh.set(mesh.node(7), 'there', '2')
      mesh.heal(...halves)
      mesh.world.play(10_000)
      expect(mesh.sizes()).toEqual(new Set([8]))
      expect(mesh.hashes().size).toBe(1)
      for (const node of mesh.world.live) {
        expect(mesh.value(node, 'node-0', 'here')).toBe('1')
        expect(mesh.value(node, 'node-7', 'there')).toBe('2')
      }
    }
  })

  it('two nodes that consider each other dead do not flood each other when they reconnect', () => {
    const mesh = ObservedMesh.formed({ nodes: 2 })
    const [one, other] = [mesh.world.nodes.slice(0, 1), mesh.world.nodes.slice(1)]
    mesh.split(one, other)
    mesh.world.play(15_000)
    const before = mesh.world.frames()
    mesh.heal(one, other)
    mesh.world.play(3_000)
    expect(mesh.sizes()).toEqual(new Set([2]))
    expect(mesh.world.frames() - before).toBeLessThan(250)
  })

  it('an idle mesh has a constant digest hash, and each node sends two frames per interval', () => {
    const mesh = ObservedMesh.formed({ nodes: 8 })
    const hash = formatHash(mesh.node(0).engine.status().hash)
    const before = mesh.world.frames()
    mesh.world.play(10_000)
    expect(mesh.hashes()).toEqual(new Set([hash]))
    expect((mesh.world.frames() - before) / 8 / 100).toBeCloseTo(2, 1)
    expect(mesh.eventsOf('round').every(({ mismatch }) => !mismatch)).toBe(true)
  })

  it('a node ignores a ping meant for the previous owner of its address', () => {
    const mesh = ObservedMesh.formed({ nodes: 4 })
    mesh.node(3).kill()
    const successor = mesh.world.start('heir', 'node-3:1')
    successor.command({ kind: 'join', addresses: ['node-0:1'] })
    mesh.world.play(5_000)
    for (const node of mesh.world.live) {
      const names = node.engine.members().map(({ name, status }) => `${name} ${status}`)
      expect(names).toContain('heir alive')
      expect(names).not.toContain('node-3 alive')
    }
  })

  it('a node that has the address of a dead member does not suspect itself', () => {
    const mesh = ObservedMesh.formed({ nodes: 4 })
    mesh.node(3).kill()
    const successor = mesh.world.start('heir', 'node-3:1')
    successor.command({ kind: 'join', addresses: ['node-0:1'] })
    mesh.world.play(5_000)
    successor.stall()
    mesh.world.play(5_000)
    successor.resume()
    mesh.world.play(5_000)
    mesh.seen.length = 0
    // The node pings the dead member at what is now its own address, which the transport reports as unreachable.
    successor.unreachable('node-3:1')
    mesh.world.play(5_000)
    expect(mesh.eventsOf('member')).toEqual([])
    expect(mesh.sizes()).toEqual(new Set([4]))
  })

  it('a node emits only one event when a higher generation takes over its name', () => {
    const mesh = ObservedMesh.formed({ nodes: 4 })
    const [stale, ...others] = [mesh.node(2), mesh.node(0), mesh.node(1), mesh.node(3)]
    mesh.split([stale], others)
    mesh.world.play(3_000)
    const successor = mesh.world.start('node-2', 'heir:1')
    successor.command({ kind: 'join', addresses: ['node-0:1'] })
    mesh.world.play(3_000)
    mesh.heal([stale], others)
    mesh.world.play(5_000)
    expect(mesh.eventsOf('displaced', stale)).toMatchObject([{ generation: successor.generation }])
    expect(mesh.eventsOf('join-rejected', stale)).toEqual([])
    expect(mesh.eventsOf('displaced', successor)).toEqual([])
  })

  it('dead members and their keys are eventually removed', () => {
    const mesh = ObservedMesh.formed({ nodes: 4 })
    mesh.set(mesh.node(3), 'k', 'v')
    mesh.world.play(500)
    mesh.node(3).kill()
    mesh.world.play(5_000)
    expect(mesh.value(mesh.node(0), 'node-3', 'k')).toBe('v')
    mesh.world.play(601_000)
    for (const node of mesh.world.live) {
      expect(mesh.changes(node).at(-1)).toBe('forgotten node-3')
      expect(mesh.value(node, 'node-3', 'k')).toBeUndefined()
      expect(mesh.eventsOf('dropped', node)).toMatchObject([{ owner: 'node-3', why: 'forgotten' }])
    }
  })

  it('a node that has left does not forget itself', () => {
    const mesh = ObservedMesh.formed({ nodes: 2 })
    const leaver = mesh.node(1)
    mesh.set(leaver, 'k', 'v')
    leaver.command({ kind: 'leave' })
    mesh.world.play(700_000)
    expect(mesh.value(leaver, 'node-1', 'k')).toBe('v')
    expect(mesh.changes(leaver)).not.toContain('forgotten node-1')
  })
})

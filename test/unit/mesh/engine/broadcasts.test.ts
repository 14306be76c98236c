import { describe, expect, it } from '@jest/globals'
import { NO_DELAY } from '#src/lab/simulator/cluster/cluster-world.ts'
import type { SimNode } from '#src/lab/simulator/cluster/sim-node.ts'
import { toBytes, ObservedMesh } from './observed-mesh.ts'

function broadcast(node: SimNode, name: string, ttl?: number): void {
  const limit = ttl === undefined ? {} : { ttl }
  node.command({ kind: 'broadcast', id: name, name, bytes: toBytes('!'), ...limit })
}

function got(mesh: ObservedMesh, node: SimNode): string[] {
  return mesh.eventsOf('broadcast', node).map(({ name }) => name)
}

describe('broadcasting', () => {
  it('[MESH-29] delivers to every other node once, and notifies the sender when the broadcast is sent', () => {
    const mesh = ObservedMesh.formed({ nodes: 16 })
    broadcast(mesh.node(3), 'b')
    mesh.world.play(1_000)
    for (const node of mesh.world.live) expect(got(mesh, node)).toEqual(node === mesh.node(3) ? [] : ['b'])
    expect(mesh.eventsOf('broadcast-sent')).toMatchObject([{ id: 'b', version: 1 }])
  })

  it('[MESH-29] delivers to every other node once despite 30% loss and 10% duplicated frames', () => {
    const mesh = new ObservedMesh({ nodes: 16, links: { ...NO_DELAY, lossShare: 0.3, slowestMs: 50 } })
    mesh.world.form(100, 10_000)
    mesh.world.frameFaults = { duplicateShare: 0.1, corruptShare: 0 }
    mesh.seen.length = 0
    for (let index = 0; index < 50; index++) broadcast(mesh.node(index % 16), `b-${index}`)
    mesh.world.play(5_000)
    for (const [at, node] of mesh.world.nodes.entries()) {
      const wanted = Array.from({ length: 50 }, (_, index) => index).filter((index) => index % 16 !== at)
      expect(got(mesh, node).sort()).toEqual(wanted.map((index) => `b-${index}`).sort())
    }
  })

  it('[MESH-29] does not send a broadcast with a TTL of 0', () => {
    const mesh = ObservedMesh.formed({ nodes: 8 })
    const before = mesh.node(0).framesSent
    broadcast(mesh.node(0), 'b', 0)
    expect(mesh.node(0).framesSent).toBe(before)
    mesh.world.play(1_000)
    expect(mesh.eventsOf('broadcast')).toEqual([])
  })

  for (const dedup of ['window', 'bloom'] as const)
    it(`[MESH-29] limits a broadcast with a TTL of 2 to two hops and at most one delivery per node (${dedup})`, () => {
      const mesh = ObservedMesh.formed({ nodes: 40, config: { dedup, fanout: 3 } })
      broadcast(mesh.node(0), 'one', 1)
      broadcast(mesh.node(0), 'two', 2)
      mesh.world.play(1_000)
      const receivers = (name: string) =>
        mesh.eventsOf('broadcast').filter((eventsOf) => eventsOf.name === name).length
      expect(receivers('one')).toBe(3)
      expect(receivers('two')).toBeGreaterThan(3)
      expect(receivers('two')).toBeLessThanOrEqual(3 + 9)
      for (const node of mesh.world.live) {
        expect(new Set(got(mesh, node)).size).toBe(got(mesh, node).length)
      }
      expect(got(mesh, mesh.node(0))).toEqual([])
    })

  it('lets a new node forward a broadcast from before it joined, without delivering it locally', () => {
    const mesh = ObservedMesh.formed({ nodes: 4 })
    for (let index = 0; index < 10; index++) broadcast(mesh.node(index % 4), `old-${index}`)
    mesh.world.play(1_000)
    const newcomer = mesh.world.start('newcomer')
    newcomer.command({ kind: 'join', addresses: ['node-0:1'] })
    mesh.world.play(2_000)
    expect(got(mesh, newcomer)).toEqual([])
    expect(mesh.hashes().size).toBe(1)
  })

  it("[MESH-29] delivers to a new node if the broadcast is sent after the node's first exchange", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const mesh = new ObservedMesh({ nodes: 6, seed, links: { ...NO_DELAY, slowestMs: 40, lossShare: 0.2 } })
      mesh.world.form(100, 5_000)
      broadcast(mesh.node(1), 'old')
      mesh.world.play(1_000)
      const newcomer = mesh.world.start('newcomer')
      newcomer.command({ kind: 'join', addresses: ['node-0:1'] })
      const joined = () => mesh.eventsOf('round', newcomer).length > 0
      const sent: string[] = []
      for (let index = 0; index < 100; index++) {
        if (joined()) sent.push(`b-${index}`)
        broadcast(mesh.node(index % 6), `b-${index}`)
        mesh.world.play(10)
      }
      mesh.world.play(5_000)
      const received = got(mesh, newcomer)
      expect(sent.filter((name) => !received.includes(name))).toEqual([])
      expect(new Set(received).size).toBe(received.length)
      expect(received).not.toContain('old')
    }
  })

  it('[MESH-29] delivers to a node that is still waiting for another seed', () => {
    const mesh = new ObservedMesh({ nodes: 2 })
    const [seed, newcomer] = [mesh.node(0), mesh.node(1)]
    seed.command({ kind: 'join', addresses: ['absent:1'] })
    mesh.world.play(1_000)
    newcomer.command({ kind: 'join', addresses: [seed.address] })
    // The broadcast is too large to push, so the seed must pull it.
    newcomer.command({ kind: 'broadcast', id: 'b', name: 'b', bytes: new Uint8Array(8_000) })
    mesh.world.play(5_000)
    expect(got(mesh, seed)).toEqual(['b'])
  })

  it('does not deliver earlier broadcasts to a restarted node, even if its peers contact it first', () => {
    const mesh = ObservedMesh.formed({ nodes: 4 })
    for (const node of mesh.world.nodes) broadcast(node, `old-${node.name}`)
    mesh.world.play(1_000)
    const again = mesh.world.start('node-3')
    // The peers do not wait for the seed: they ping the node at its address and join it.
    mesh.world.links.block(again.address, 'node-0:1')
    again.command({ kind: 'join', addresses: ['node-0:1'] })
    mesh.world.play(90)
    mesh.world.links.unblock(again.address, 'node-0:1')
    mesh.world.play(5_000)
    expect(mesh.sizes()).toEqual(new Set([4]))
    expect(got(mesh, again)).toEqual([])
  })

  it('delivers to a member that was wrongly declared dead once the member rejoins', () => {
    const mesh = ObservedMesh.formed({ nodes: 5 })
    const [isolated, ...others] = [mesh.node(4), ...mesh.world.nodes.slice(0, 4)]
    mesh.split([isolated], others)
    mesh.world.play(5_000)
    broadcast(mesh.node(0), 'missed')
    mesh.world.play(5_000)
    mesh.heal([isolated], others)
    isolated.command({ kind: 'join', addresses: ['node-1:1'] })
    mesh.world.play(5_000)
    expect(got(mesh, isolated)).toEqual(['missed'])
  })

  it('treats a broadcast from a restarted node as new', () => {
    const mesh = ObservedMesh.formed({ nodes: 4 })
    for (let index = 0; index < 5; index++) broadcast(mesh.node(1), `first-${index}`)
    mesh.world.play(500)
    const newcomer = mesh.world.start('newcomer')
    newcomer.command({ kind: 'join', addresses: ['node-0:1'] })
    const again = mesh.world.start('node-1')
    again.command({ kind: 'join', addresses: ['node-0:1'] })
    mesh.world.play(1_000)
    broadcast(again, 'second')
    mesh.world.play(1_000)
    expect(got(mesh, newcomer)).toEqual(['second'])
  })
})

import { describe, expect, it } from '@jest/globals'
import { NO_DELAY } from '#src/lab/simulator/cluster/cluster-world.ts'
import { ObservedMesh } from './observed-mesh.ts'

const SLOW = {
  updateRate: {
    maxPerSecond: 200,
    minPerSecond: 10,
    stepPerSecond: 20,
    burst: 50,
    backlogLimit: 40,
    intervalMs: 500,
  },
  maxWaitingWrites: 100,
}

describe('flow control', () => {
  it('[MESH-42] queues the latest value of each key during a flood of writes, and eventually replicates them to all nodes', () => {
    const mesh = ObservedMesh.formed({ nodes: 5, config: SLOW })
    const writer = mesh.node(0)
    for (let round = 0; round < 20; round++)
      for (let key = 0; key < 100; key++) mesh.set(writer, `key-${key}`, `${round}`)
    expect(writer.engine.status().waitingWrites).toBe(100)
    expect(mesh.eventsOf('overload')).toEqual([])
    mesh.world.play(3_000)
    for (const node of mesh.world.live) {
      const values = [...node.engine.entries('node-0')].map(({ bytes }) => new TextDecoder().decode(bytes))
      expect(values).toEqual(Array(100).fill('19'))
    }
    // The initial burst allows 50 writes. After that, each key is written once.
    expect(mesh.eventsOf('entry', writer)).toHaveLength(150)
  })

  it('[MESH-42] rejects writes above the queue limit, and emits one event when the overload starts and one when it ends', () => {
    const mesh = ObservedMesh.formed({ nodes: 3, config: SLOW })
    const writer = mesh.node(0)
    for (let key = 0; key < 1_000; key++) mesh.set(writer, `key-${key}`, 'v')
    expect(mesh.eventsOf('overload', writer)).toMatchObject([{ begins: true }])
    expect(writer.engine.status().overloads).toBe(850)
    mesh.world.play(20_000)
    expect(mesh.eventsOf('overload', writer).map(({ begins }) => begins)).toEqual([true, false])
    expect([...mesh.node(2).engine.entries('node-0')]).toHaveLength(150)
    for (let key = 1_000; key < 2_000; key++) mesh.set(writer, `key-${key}`, 'v')
    expect(mesh.eventsOf('overload', writer).map(({ begins }) => begins)).toEqual([true, false, true])
  })

  it('keeps the order of a set and a delete of the same key', () => {
    const mesh = ObservedMesh.formed({ nodes: 3, config: SLOW })
    const writer = mesh.node(0)
    for (let key = 0; key < 60; key++) mesh.set(writer, `fill-${key}`, 'v')
    mesh.set(writer, 'gone', 'v')
    writer.command({ kind: 'delete', key: 'gone' })
    writer.command({ kind: 'delete', key: 'back' })
    mesh.set(writer, 'back', 'v')
    mesh.world.play(2_000)
    expect(mesh.value(mesh.node(2), 'node-0', 'gone')).toBeUndefined()
    expect(mesh.value(mesh.node(2), 'node-0', 'back')).toBe('v')
  })

  it('[MESH-42] slows down writes while peers fall behind, and speeds up when they catch up', () => {
    const links = { ...NO_DELAY, fastestMs: 400, slowestMs: 400 }
    const mesh = new ObservedMesh({ nodes: 3, config: SLOW, links })
    mesh.world.form(100, 20_000)
    const writer = mesh.node(0)
    const rates: number[] = []
    for (let step = 0; step < 1_000; step++) {
      mesh.set(writer, `key-${step % 90}`, `${step}`)
      mesh.world.play(5)
      rates.push(writer.engine.status().updatesPerSecond)
    }
    expect(Math.min(...rates)).toBeLessThan(150)
    mesh.world.play(15_000)
    expect(writer.engine.status().updatesPerSecond).toBe(200)
    expect(mesh.hashes().size).toBe(1)
  })
})

import { afterAll, describe, expect, it } from '@jest/globals'
import { freePorts } from '#support/ports.ts'
import { type MeshNode, MeshNodes } from '#support/e2e/mesh-nodes.ts'
import { PartitionProxy } from './partition-proxy.ts'

const NODES = 4
const mesh = new MeshNodes(['--preset=local'])
const proxy = new PartitionProxy()

afterAll(async () => {
  await mesh.stopAll()
  await proxy.close()
  mesh.remove()
})

describe('a partitioned mesh of processes', () => {
  it('[MESH-17] keeps running on both sides, and converges on the latest value of each key after healing', async () => {
    const port = await freePorts(2 * NODES)
    const advertised = (index: number) => port + NODES + index
    for (let index = 0; index < NODES; index++) await proxy.open(advertised(index), port + index)
    const nodes: MeshNode[] = []
    for (let index = 0; index < NODES; index++) {
      const reached = `--advertise=localhost:${advertised(index)}`
      const routes = `localhost:${advertised(0)}`
      nodes.push(
        index === 0
          ? await mesh.seed('node-0', port, reached)
          : await mesh.node(`node-${index}`, port + index, routes, reached),
      )
    }
    const [a, b, c, d] = nodes
    if (!a || !b || !c || !d) throw new Error('nodes are missing')
    for (const node of nodes) for (const other of nodes) await node.waitForMember(other.name, 'alive')

    proxy.part([advertised(0), advertised(1)])
    await Promise.all([
      a.waitForMember('node-2', 'dead'),
      b.waitForMember('node-3', 'dead'),
      c.waitForMember('node-0', 'dead'),
    ])
    await a.cli('set', 'map', 'desert')
    await b.has('map', 'desert')
    await c.cli('set', 'map', 'forest')
    await d.has('map', 'forest')
    expect((await a.cli('get', 'map')).stdout).toBe('desert\n')

    proxy.heal()
    for (const node of nodes) for (const other of nodes) await node.waitForMember(other.name, 'alive')
    for (const node of nodes) await node.has('map', 'forest')
  })
})

import { describe, expect, it } from '@jest/globals'
import { MAX_OPEN_REQUESTS } from '../../../../src/mesh/engine/requests.ts'
import { NO_DELAY } from '../../../../src/lab/simulator/cluster/cluster-world.ts'
import type { SimNode } from '../../../../src/lab/simulator/cluster/sim-node.ts'
import type { LinkQuality } from '../../../../src/lab/simulator/world/links.ts'
import { toBytes, ObservedMesh } from './observed-mesh.ts'

/** Creates a mesh in which each node replies to every request with its own name in uppercase. */
function respondingMesh(nodes: number, links?: LinkQuality): ObservedMesh {
  const mesh = new ObservedMesh({ nodes, ...(links && { links }) })
  mesh.world.form(100, 10_000)
  mesh.seen.length = 0
  mesh.world.onEvent((node, event) => {
    if (event.kind !== 'request') return
    const reply = { id: event.id, to: event.address, ok: true, bytes: toBytes(node.name.toUpperCase()) }
    mesh.world.scheduler.after(1, () => node.command({ kind: 'reply', ...reply }))
  })
  return mesh
}

function request(node: SimNode, id: string, to: readonly string[], timeoutMs = 2_000): void {
  node.command({ kind: 'request', id, to, name: 'who', bytes: toBytes('?'), timeoutMs })
}

function replies(mesh: ObservedMesh, node: SimNode): string[] {
  return mesh.eventsOf('reply', node).map(({ from, bytes }) => `${from} ${new TextDecoder().decode(bytes)}`)
}

describe('a mesh request', () => {
  it('[MESH-37] completes when every member has replied once', () => {
    const mesh = respondingMesh(4)
    request(mesh.node(0), 'q', ['node-1', 'node-2', 'node-3'])
    mesh.world.play(100)
    expect(replies(mesh, mesh.node(0)).sort()).toEqual(['node-1 NODE-1', 'node-2 NODE-2', 'node-3 NODE-3'])
    expect(mesh.eventsOf('request-ended')).toEqual([{ kind: 'request-ended', id: 'q', from: [] }])
  })

  it('[MESH-37] reports the members that did not reply in time', () => {
    const mesh = respondingMesh(4)
    mesh.node(2).kill()
    request(mesh.node(0), 'q', ['node-1', 'node-2', 'stranger'])
    mesh.world.play(1_999)
    expect(mesh.eventsOf('request-ended')).toEqual([])
    mesh.world.play(2)
    expect(mesh.eventsOf('request-ended')).toEqual([
      { kind: 'request-ended', id: 'q', from: ['node-2', 'stranger'] },
    ])
  })

  it('[MESH-37] is retried under 30% loss, handled once, and always gets the same reply', () => {
    const mesh = respondingMesh(8, { ...NO_DELAY, lossShare: 0.3 })
    const others = mesh.world.nodes.slice(1).map(({ name }) => name)
    for (let index = 0; index < 20; index++) request(mesh.node(0), `q-${index}`, others, 30_000)
    mesh.world.play(30_000)
    expect(mesh.eventsOf('request')).toHaveLength(20 * 7)
    expect(replies(mesh, mesh.node(0))).toHaveLength(20 * 7)
    expect(mesh.eventsOf('request-ended').flatMap(({ from }) => from)).toEqual([])
  })

  it("is distinct from another node's request with the same ID", () => {
    const mesh = respondingMesh(3)
    request(mesh.node(0), 'q', ['node-2'])
    request(mesh.node(1), 'q', ['node-2'])
    mesh.world.play(100)
    expect(mesh.eventsOf('request', mesh.node(2)).map(({ from }) => from)).toEqual(['node-0', 'node-1'])
    for (const requester of [mesh.node(0), mesh.node(1)])
      expect(replies(mesh, requester)).toEqual(['node-2 NODE-2'])
  })

  it('ends immediately if it has no targets or exceeds the limit on open requests', () => {
    const mesh = respondingMesh(2)
    request(mesh.node(0), 'none', [])
    expect(mesh.eventsOf('request-ended')).toHaveLength(1)
    mesh.node(1).kill()
    for (let index = 0; index < 1_001; index++) request(mesh.node(0), `q-${index}`, ['node-1'], 60_000)
    expect(mesh.eventsOf('request-ended')).toHaveLength(2)
  })

  it('triggers one overload event when the limit is exceeded, and another when the overload ends', () => {
    const mesh = respondingMesh(2)
    mesh.node(1).kill()
    for (let index = 0; index < MAX_OPEN_REQUESTS + 2; index++)
      request(mesh.node(0), `q-${index}`, ['node-1'])
    expect(mesh.eventsOf('overload')).toEqual([
      {
        kind: 'overload',
        what: 'requests',
        begins: true,
        detail: `${MAX_OPEN_REQUESTS} requests are already in flight`,
      },
    ])
    expect(mesh.node(0).engine.status().overloads).toBe(2)
    mesh.world.play(10_000)
    expect(mesh.eventsOf('overload').slice(1)).toEqual([
      { kind: 'overload', what: 'requests', begins: false, detail: '' },
    ])
    request(mesh.node(0), 'later', ['node-1'])
    expect(mesh.eventsOf('request-ended').filter(({ id }) => id === 'later')).toEqual([])
  })
})

import { describe, expect, it } from '@jest/globals'
import { NO_DELAY } from '#src/lab/simulator/cluster/cluster-world.ts'
import type { SimNode } from '#src/lab/simulator/cluster/sim-node.ts'
import type { LinkQuality } from '#src/lab/simulator/world/links.ts'
import { messageType } from '#src/mesh/wire/frame.ts'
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
  it('[MESH-37] gets one reply from every member', () => {
    const mesh = respondingMesh(4)
    request(mesh.node(0), 'q', ['node-1', 'node-2', 'node-3'])
    mesh.world.play(100)
    expect(replies(mesh, mesh.node(0)).sort()).toEqual(['node-1 NODE-1', 'node-2 NODE-2', 'node-3 NODE-3'])
  })

  it('[MESH-37] is retried only for the members that have not replied, and only until its timeout', () => {
    const mesh = respondingMesh(4)
    const recipients: string[] = []
    mesh.world.onFrame = (_from, to, frame) => {
      if (messageType(frame) === 'request') recipients.push(to)
    }
    mesh.node(2).kill()
    request(mesh.node(0), 'q', ['node-1', 'node-2', 'stranger'], 1_200)
    mesh.world.play(5_000)
    expect(recipients).toEqual(['node-1:1', 'node-2:1', 'node-2:1', 'node-2:1'])
  })

  it('[MESH-37] is retried under 30% loss, handled once, and always gets the same reply', () => {
    const mesh = respondingMesh(8, { ...NO_DELAY, lossShare: 0.3 })
    const others = mesh.world.nodes.slice(1).map(({ name }) => name)
    for (let index = 0; index < 20; index++) request(mesh.node(0), `q-${index}`, others, 30_000)
    mesh.world.play(30_000)
    expect(mesh.eventsOf('request')).toHaveLength(20 * 7)
    expect(replies(mesh, mesh.node(0))).toHaveLength(20 * 7)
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
})

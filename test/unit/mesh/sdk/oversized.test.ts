import { expect, it } from '@jest/globals'
import { type GossipNode, OrSet, orSet } from '#src/mesh/sdk/index.ts'
import { virtualMesh } from './virtual-mesh.ts'

function addElements(node: GossipNode, key: string, count: number): void {
  node.update(key, orSet, (current = OrSet.empty) => {
    let set = current
    for (let index = 0; index < count; index++) set = set.add(node.name, `${node.name}-${index}`.padEnd(200))
    return set
  })
}

it('[MESH-2842] each node reports once that a merged value has exceeded the size limit', async () => {
  const { add, addPair, play, measure } = virtualMesh()
  const [a, b] = await addPair()
  const c = await add('c')
  for (const { node } of [a, b, c]) {
    addElements(node, 'large', 100)
    addElements(node, 'small', 10)
  }
  await measure(c.node.join([a.node.address]))
  await measure(a.node.close())

  for (const { eventsOf } of [a, b, c])
    expect(eventsOf('oversized')).toEqual([{ kind: 'oversized', key: 'large', bytes: expect.any(Number) }])

  b.node.delete('large')
  await play(1_000)
  expect(c.node.keys()).toEqual(['small'])
})

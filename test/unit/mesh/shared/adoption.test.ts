import { describe, expect, it } from '@jest/globals'
import { GCounter } from '#src/mesh/crdt/counters.ts'
import { gCounter, lwwJson } from '#src/mesh/shared/value-types.ts'
import { MAX_MAINTENANCE_WRITES } from '#src/mesh/shared/shared-values.ts'
import { SmallMesh, SmallNode, seenBy, to } from './small-mesh.ts'

function meshWithFlagAtC(): SmallMesh {
  const mesh = new SmallMesh('a', 'b', 'c')
  mesh.node('c').do((values, wall) => values.change('flag', lwwJson, to('on'), wall))
  mesh.exchangeAll()
  return mesh
}

describe('when an owner departs', () => {
  it('[VAL-20] its values stay readable, and the adopter republishes them unchanged', () => {
    const mesh = meshWithFlagAtC()
    const [a, b] = [mesh.node('a'), mesh.node('b')]
    const written = mesh.node('c').space.get('flag')
    const before = seenBy(a)
    mesh.crash('c')
    expect([seenBy(a), seenBy(b)]).toEqual([before, before])
    expect(a.do((values, wall) => values.maintain(wall, () => true))).toEqual({
      changes: [],
      writes: [written],
    })
    expect(b.do((values, wall) => values.maintain(wall, () => false))).toEqual({ changes: [], writes: [] })
    mesh.settle()
    expect([seenBy(a), seenBy(b)]).toEqual([before, before])
    expect(mesh.entries).toBe(1)
    expect(b.do((values, wall) => values.maintain(wall, () => true)).writes).toEqual([])
  })

  it('[VAL-20] a second adopter takes over if the first fails before its writes propagate', () => {
    const mesh = meshWithFlagAtC()
    mesh.crash('c')
    mesh.node('a').do((values, wall) => values.maintain(wall, () => true))
    mesh.crash('a')
    mesh.settle()
    expect(mesh.node('b').space.has('flag')).toBe(true)
    expect(mesh.node('b').values.get('flag', lwwJson)?.value).toBe('on')
  })

  it('[VAL-20] a duplicate entry is deleted if two nodes adopt the same value', () => {
    const mesh = meshWithFlagAtC()
    mesh.crash('c')
    for (const node of mesh.nodes) node.do((values, wall) => values.maintain(wall, () => true))
    expect(mesh.entries).toBe(2)
    mesh.settle()
    expect(mesh.entries).toBe(1)
  })

  it('[VAL-20] values are not counted twice if the owner returns with its entries', () => {
    const mesh = meshWithFlagAtC()
    const c = mesh.node('c')
    mesh.crash('c')
    mesh.settle()
    mesh.nodes.push(c)
    mesh.settle()
    expect(mesh.entries).toBe(1)
    expect(mesh.nodes.map(({ values }) => values.get('flag', lwwJson)?.value)).toEqual(['on', 'on', 'on'])
  })

  it('[VAL-20] values survive and counters keep counting if the owner restarts with empty state', () => {
    const mesh = new SmallMesh('a', 'b')
    const count = (node: SmallNode, life: string) =>
      node.do((values, wall) =>
        values.change('n', gCounter, (current = GCounter.empty) => current.increment(life), wall),
      )
    count(mesh.node('b'), 'b:1')
    mesh.exchangeAll()
    mesh.crash('b')
    const again = new SmallNode('b')
    mesh.nodes.push(again)
    count(again, 'b:2')
    mesh.settle()
    expect(mesh.nodes.map(({ values }) => values.get('n', gCounter)?.value)).toEqual([2, 2])
    count(again, 'b:2')
    mesh.settle()
    expect(mesh.nodes.map(({ values }) => values.get('n', gCounter)?.value)).toEqual([3, 3])
    expect(mesh.entries).toBe(1)
  })

  it('large numbers of values are adopted in batches', () => {
    const mesh = new SmallMesh('a', 'b')
    const total = MAX_MAINTENANCE_WRITES + 5
    for (let index = 0; index < total; index++) {
      mesh.node('b').do((values, wall) => values.change(`k${index}`, lwwJson, to(index), wall))
    }
    mesh.exchangeAll()
    mesh.crash('b')
    expect([mesh.maintainAll(), mesh.maintainAll(), mesh.maintainAll()]).toEqual([
      MAX_MAINTENANCE_WRITES,
      5,
      0,
    ])
    expect(mesh.node('a').space.size).toBe(total)
  })
})

import { describe, expect, it } from '@jest/globals'
import { Cells } from '#web/lab/stage/cells.ts'
import { DOWN, INFORMED } from '#web/lab/stage/run-history.ts'
import { MAX_DRAWN_NODES, placeNodes, type Shape } from '#web/lab/stage/layout.ts'
import { collectLinks, crossedLinks, type Link, linkAt, nodeAt, nodePoint } from '#web/lab/stage/links.ts'

const SHAPES: readonly Shape[] = ['circle', 'rows', 'two-sides']

describe('the node layout', () => {
  it.each(SHAPES.flatMap((shape) => [1, 2, 40, 500, 20_000].map((count) => [shape, count] as const)))(
    'gives every node a distinct position on the stage: %s of %i',
    (shape, count) => {
      const positions = placeNodes(count, shape)
      const points = Array.from({ length: count }, (_, node) => nodePoint(positions, node, 1, 1))
      expect(points.filter(({ x, y }) => !(x >= 0 && x <= 1 && y >= 0 && y <= 1))).toEqual([])
      expect(new Set(points.map(({ x, y }) => `${x} ${y}`)).size).toBe(count)
    },
  )
})

describe('cells', () => {
  it('report the fraction of their nodes that are informed or dead', () => {
    const count = MAX_DRAWN_NODES * 4
    const cells = new Cells(placeNodes(count, 'circle'))
    const states = new Uint8Array(count).fill(INFORMED, 0, count / 2)
    states.fill(DOWN, (count * 3) / 4)
    const all = [...cells.count(states)]
    expect(all[0]).toMatchObject({ column: expect.any(Number), informed: 1, down: 0 })
    expect(all.at(-1)).toMatchObject({ informed: 0, down: 1 })
    expect(all.length).toBeLessThanOrEqual(Cells.COLUMNS ** 2)
  })
})

describe('hit testing on the stage', () => {
  const square = placeNodes(4, 'rows')
  const locate = (node: number) => nodePoint(square, node, 100, 100)
  const links: readonly Link[] = [
    [0, 1],
    [0, 2],
    [1, 3],
    [2, 3],
    [0, 3],
  ]

  it('[SIMS-12] selects only the links that a stroke crosses', () => {
    expect(crossedLinks(links, locate, { x: 0, y: 50 }, { x: 40, y: 50 })).toEqual([[0, 2]])
    expect(crossedLinks(links, locate, { x: 0, y: 40 }, { x: 100, y: 40 })).toEqual([
      [0, 2],
      [1, 3],
      [0, 3],
    ])
    expect(crossedLinks(links, locate, { x: 30, y: 0 }, { x: 60, y: 10 })).toEqual([])
  })

  it('[SIMS-12] selects a link or a node near a point', () => {
    expect(linkAt(links, locate, { x: 50, y: 29 }, 9)).toEqual([0, 1])
    expect(linkAt(links, locate, { x: 38, y: 62 }, 9)).toBeUndefined()
    expect(nodeAt(4, locate, { x: 28, y: 30 }, 9)).toBe(0)
    expect(nodeAt(4, locate, { x: 50, y: 50 }, 9)).toBeUndefined()
  })

  it('lists each link once, unless there are too many to draw', () => {
    const full = (nodes: number) => (node: number) =>
      [...Array(nodes).keys()].filter((other) => other !== node)
    expect(collectLinks(4, full(4))).toHaveLength(6)
    expect(collectLinks(300, full(300))).toBeUndefined()
    expect(collectLinks(MAX_DRAWN_NODES + 1, () => [])).toBeUndefined()
  })
})

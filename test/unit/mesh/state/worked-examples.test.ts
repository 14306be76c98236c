import { describe, expect, it } from '@jest/globals'
import type { MeshState } from '#src/mesh/state/mesh-state.ts'
import { decodeFrame, encodeFrame } from '#src/mesh/wire/frame.ts'
import type { Delta } from '#src/mesh/wire/messages.ts'
import { bytes, must, piecesFrom, digestRows, send, createState } from './replicas.ts'

const NAMES = ['A', 'B', 'C', 'D', 'X', 'Y', 'one', 'two']

/** Creates a node that replicates these owners. Each owner has one value, written `version` times. */
function nodeWithVersions(name: string, versions: Readonly<Record<string, number>>): MeshState {
  const node = createState(name, NAMES)
  for (const [owner, version] of Object.entries(versions)) {
    const writer = createState(owner)
    for (let count = 1; count <= version; count++) writer.set('value', 0, bytes(`v${count}`))
    send(0, writer, node)
  }
  return node
}

function known(node: MeshState): Record<string, number> {
  const rows = [...digestRows(node)].filter(([, { max }]) => max > 0)
  return Object.fromEntries(rows.map(([owner]) => [owner, must(node.get(owner, 'value')).version] as const))
}

/** Encodes a delta as a frame and decodes it again. */
function framed(delta: Delta): Delta {
  const decoded = decodeFrame(encodeFrame(delta, 1))
  if (!decoded.ok || decoded.message.type !== 'delta') throw new Error('the frame is not a delta')
  return decoded.message
}

describe('worked examples', () => {
  it('[MESH-23] {A:v1,B:v2,C:v3} and {A:v1,B:v3,D:v4} merge into {A:v1,B:v3,C:v3,D:v4}', () => {
    const one = nodeWithVersions('one', { A: 1, B: 2, C: 3 })
    const two = nodeWithVersions('two', { A: 1, B: 3, D: 4 })
    send(0, one, two)
    send(0, two, one)
    for (const node of [one, two]) expect(known(node)).toEqual({ A: 1, B: 3, C: 3, D: 4 })
  })

  it('[MESH-23] a node with X at version 4 pulls version 5 and pushes Y, which its peer lacks', () => {
    const one = nodeWithVersions('one', { X: 5 })
    const two = nodeWithVersions('two', { X: 4, Y: 1 })
    expect([...two.missing(digestRows(one))].map(([owner, { max }]) => [owner, max])).toEqual([['X', 4]])
    expect([...one.missing(digestRows(two)).keys()]).toEqual(['Y'])
    expect(piecesFrom(one, two)).toMatchObject([{ owner: 'X', from: 4, to: 5 }])
    expect(piecesFrom(two, one)).toMatchObject([{ owner: 'Y', from: 0, to: 1 }])
    send(0, one, two)
    send(0, two, one)
    for (const node of [one, two]) expect(known(node)).toEqual({ X: 5, Y: 1 })
  })

  it('[MESH-23] two nodes are in sync after one digest and two deltas', () => {
    const one = nodeWithVersions('one', { A: 1, B: 2, C: 3 })
    const two = nodeWithVersions('two', { A: 1, B: 3, D: 4 })
    const digest = [...digestRows(two)].map(([name, version]) => ({
      name,
      incarnation: 0,
      status: 'alive' as const,
      ...version,
    }))
    const ack = decodeFrame(
      encodeFrame({ type: 'ack', seq: 1, incarnation: 0, digest: { rows: digest, partial: false } }, 1),
    )
    if (!ack.ok || ack.message.type !== 'ack') throw new Error('the frame is not an ack')
    const rows = new Map(must(ack.message.digest).rows.map((row) => [row.name, row]))

    const wants = [...one.missing(rows)].map(([name, version]) => ({
      name,
      incarnation: 0,
      status: 'alive' as const,
      ...version,
    }))
    const { pieces, more } = one.piecesFor(rows, NAMES, 1_000, 'newest')
    const request = framed({ type: 'delta', members: [], pieces, wants, more })
    expect([request.wants.map(({ name }) => name), request.pieces.map(({ owner }) => owner)]).toEqual([
      ['B', 'D'],
      ['C'],
    ])
    for (const piece of request.pieces) expect(two.apply(0, piece).outcome).toBe('applied')

    const wanted = new Map(request.wants.map((row) => [row.name, row]))
    const missing = two.piecesFor(wanted, wanted.keys(), 1_000, 'newest')
    const response = framed({ type: 'delta', members: [], wants: [], ...missing })
    for (const piece of response.pieces) expect(one.apply(0, piece).outcome).toBe('applied')
    for (const node of [one, two]) expect(known(node)).toEqual({ A: 1, B: 3, C: 3, D: 4 })
  })
})

import { describe, expect, it } from '@jest/globals'
import type { MeshState } from '#src/mesh/state/mesh-state.ts'
import type { Version } from '#src/mesh/state/versions.ts'
import {
  bytes,
  must,
  piecesFrom,
  digestRows,
  send,
  visibleValues,
  createState,
  TEST_OPTIONS,
  wholePiece,
} from './replicas.ts'

const COLLECT_MS = 1_250
/** Byte budgets, sized for the entries that the writer below creates. */
const ONE_ENTRY = 16
const TWO_ENTRIES = 22

/** Returns the piece that the writer would send to a peer at the given version. */
function pieceFor(writer: MeshState, known: Omit<Version, 'generation'>, budget = 1_000) {
  const rows = new Map([[writer.self, { generation: 1, ...known }]])
  return must(writer.piecesFor(rows, [writer.self], budget, 'newest').pieces[0])
}

/** Creates a writer with keys a, b, k and c at versions 1 to 4, plus replicas that are up to date. */
function written(...holders: readonly string[]) {
  const writer = createState('w')
  for (const key of ['a', 'b', 'k', 'c']) writer.set(key, 0, bytes(key))
  const states = holders.map((name) => createState(name, ['w']))
  for (const state of states) send(0, writer, state)
  return { writer, states }
}

/** Deletes k at version 5, collects its tombstone, and writes d at version 6. */
function deleteAndCollect(writer: MeshState): void {
  writer.delete(0, 'k')
  writer.sweep(COLLECT_MS)
  writer.set('d', 0, bytes('d'))
}

function finish(writer: MeshState, reader: MeshState, budget?: number): void {
  let rounds = 0
  while (reader.version('w')?.max !== 6) {
    if (rounds++ > 20) throw new Error('the reader does not get through')
    send(COLLECT_MS, writer, reader, budget)
  }
  reader.sweep(COLLECT_MS + TEST_OPTIONS.doubtMs)
  expect(visibleValues(reader, 'w')).toEqual({ a: 'a', b: 'b', c: 'c', d: 'd' })
  expect(digestRows(reader).get('w')).toEqual({ generation: 1, max: 6, collected: 5 })
  expect(piecesFrom(writer, reader)).toEqual([])
}

describe('tombstone collection', () => {
  it("runs on the owner's clock, and other nodes collect their tombstones when they learn that the owner has", () => {
    const { writer, states } = written('r')
    const [reader] = states.map(must)
    writer.delete(0, 'k')
    send(0, writer, must(reader))
    expect(writer.nextSweepMs()).toBe(COLLECT_MS)
    expect(writer.sweep(COLLECT_MS - 1)).toEqual({ changed: false, dropped: [] })
    expect(writer.sweep(COLLECT_MS)).toEqual({ changed: true, dropped: [] })
    expect([writer.size().entries, must(reader).size().entries]).toEqual([3, 4])
    expect(piecesFrom(writer, must(reader))).toMatchObject([{ from: 5, to: 5, collected: 5, entries: [] }])
    send(COLLECT_MS, writer, must(reader))
    expect([must(reader).size().entries, must(reader).version('w')?.collected]).toEqual([3, 5])
  })

  it('propagates through a digest row alone', () => {
    const { writer, states } = written('r')
    const reader = must(states[0])
    writer.delete(0, 'k')
    send(0, writer, reader)
    writer.sweep(COLLECT_MS)
    expect(reader.missing(digestRows(writer))).toEqual(new Map())
    expect(reader.version('w')).toEqual(writer.version('w'))
  })

  it('runs in batches and skips keys that were written again', () => {
    const writer = createState('w')
    for (const [index, key] of ['a', 'b', 'c'].entries()) {
      writer.set(key, 0, bytes('1'))
      writer.delete(index * 100, key)
    }
    writer.set('c', 0, bytes('2'))
    expect(writer.sweep(1_249).changed).toBe(false)
    expect(writer.sweep(1_250).changed).toBe(true)
    expect(writer.version('w')?.collected).toBe(4)
    expect(writer.nextSweepMs()).toBe(Infinity)
    writer.delete(2_000, 'c')
    expect(writer.nextSweepMs()).toBe(3_250)
  })

  it('does a bounded amount of work per sweep and schedules the next sweep immediately', () => {
    const writer = createState('w')
    for (let index = 0; index < 1_500; index++) {
      writer.set(`k${index}`, 0, bytes('1'))
      writer.delete(0, `k${index}`)
      writer.publish(0, 'news', bytes('1'))
    }
    writer.sweep(COLLECT_MS)
    expect(writer.size().entries).toBe(1_000)
    expect(writer.nextSweepMs()).toBeLessThanOrEqual(COLLECT_MS)
    writer.sweep(COLLECT_MS)
    expect(writer.size().entries).toBe(0)
    expect(writer.nextSweepMs()).toBe(Infinity)
  })

  it('[MESH-27] forces a node that missed the tombstones to resync, so no deleted key remains', () => {
    const { writer, states } = written('r')
    const reader = must(states[0])
    deleteAndCollect(writer)
    expect(piecesFrom(writer, reader)).toMatchObject([{ from: 0, to: 6, collected: 5 }])
    expect(send(COLLECT_MS, writer, reader)).toMatchObject([{ outcome: 'applied', fresh: [{ key: 'd' }] }])
    expect(reader.nextSweepMs()).toBe(COLLECT_MS + TEST_OPTIONS.doubtMs)
    expect(reader.sweep(COLLECT_MS + TEST_OPTIONS.doubtMs).dropped).toMatchObject([
      { owner: 'w', entries: [{ key: 'k' }] },
    ])
    finish(writer, reader)
  })

  it('[MESH-27] lets a resync in small deltas finish while the owner keeps deleting keys', () => {
    const writer = createState('w')
    const reader = createState('r', ['w'])
    for (let index = 0; index < 400; index++) writer.set(`k${index}`, 0, bytes('1'))
    for (const state of [reader]) for (let round = 0; round < 8; round++) send(0, writer, state, 1_000)
    expect(must(reader.version('w')).max).toBe(400)
    writer.set('x', 0, bytes('1'))
    let nowMs = 0
    let rounds = 0
    const delta = () => {
      nowMs += 10
      rounds++
      writer.set(`gone${rounds}`, 0, bytes('1'))
      writer.delete(nowMs, `gone${rounds}`)
      writer.sweep(nowMs)
    }
    while (writer.version('w')?.collected === 0) delta()
    expect(must(writer.version('w')).collected).toBeGreaterThan(must(reader.version('w')).max)
    rounds = 0
    while (piecesFrom(writer, reader).length > 0) {
      expect(rounds).toBeLessThan(60)
      send(nowMs, writer, reader, 300)
      if (reader.version('w')?.max === writer.version('w')?.max) break
      delta()
    }
    expect(rounds).toBeGreaterThan(10)
    expect(visibleValues(reader, 'w')).toMatchObject(visibleValues(writer, 'w'))
  })

  it('[MESH-27] keeps existing keys visible during a resync', () => {
    const { writer, states } = written('r')
    const reader = must(states[0])
    writer.delete(0, 'k')
    writer.set('e', 0, bytes('e'))
    writer.set('a', 0, bytes('A'))
    writer.sweep(COLLECT_MS)
    const seen: unknown[] = []
    for (let round = 0; round < 20 && reader.version('w')?.max !== 7; round++) {
      send(COLLECT_MS, writer, reader, ONE_ENTRY)
      seen.push(visibleValues(reader, 'w'))
    }
    expect(seen.length).toBeGreaterThan(2)
    expect(seen.slice(0, -1)).toContainEqual({ a: 'a', b: 'b', k: 'k', c: 'c' })
    for (const each of seen) expect(each).toMatchObject({ a: expect.any(String), b: 'b', c: 'c' })
    expect(reader.sweep(COLLECT_MS + TEST_OPTIONS.doubtMs).dropped).toMatchObject([
      { entries: [{ key: 'k' }] },
    ])
    expect(visibleValues(reader, 'w')).toEqual(visibleValues(writer, 'w'))
  })

  it('[MESH-27] makes a resyncing node ignore deltas from senders that have not collected their tombstones yet', () => {
    const { writer, states } = written('stale')
    const stale = wholePiece(must(states[0]), 'w')
    deleteAndCollect(writer)
    const reader = createState('r', ['w'])
    send(COLLECT_MS, writer, reader, ONE_ENTRY)
    expect(reader.version('w')).toMatchObject({ collected: 5 })
    expect(must(reader.version('w')).max).toBeLessThan(3)
    expect(reader.apply(COLLECT_MS, stale)).toEqual({ outcome: 'out_of_step', fresh: [] })
    const ahead = { ...stale, from: 2, entries: stale.entries.slice(2) }
    expect(reader.apply(COLLECT_MS, ahead)).toEqual({ outcome: 'out_of_step', fresh: [] })
    finish(writer, reader, ONE_ENTRY)
  })

  it('[MESH-27] does not let out-of-order entries from before a resync resurrect a deleted key', () => {
    const { writer, states } = written('stale')
    const stale = wholePiece(must(states[0]), 'w')
    deleteAndCollect(writer)
    const reader = createState('r', ['w'])
    const ahead = { ...stale, from: 2, entries: stale.entries.slice(2) }
    expect(reader.apply(0, ahead).outcome).toBe('ahead')
    reader.apply(COLLECT_MS, pieceFor(writer, { max: 0, collected: 0 }, TWO_ENTRIES))
    expect(reader.version('w')).toEqual({ generation: 1, max: 3, collected: 5 })
    finish(writer, reader)
  })

  it('[MESH-27] makes a replica reject a delta if the replica may have missed tombstones that were collected', () => {
    const { writer, states } = written('r', 's')
    const [reader, other] = states.map(must)
    deleteAndCollect(writer)
    const continuing = pieceFor(writer, { max: 4, collected: 5 })
    expect(continuing).toMatchObject({ from: 4, to: 6 })
    expect(must(reader).apply(COLLECT_MS, continuing)).toEqual({ outcome: 'out_of_step', fresh: [] })
    const late = createState('late', ['w'])
    expect(late.apply(COLLECT_MS, continuing)).toEqual({ outcome: 'out_of_step', fresh: [] })
    send(COLLECT_MS, must(other), late)
    expect(must(reader).missing(digestRows(writer)).get('w')).toEqual({ generation: 1, max: 4, collected: 0 })
    finish(writer, late)
    finish(writer, must(reader))
  })
})

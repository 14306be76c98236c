import { describe, expect, it } from '@jest/globals'
import { bytes, must, piecesFrom, send, visibleValues, createState, wholePiece } from './replicas.ts'

describe('events', () => {
  it('are reported once each despite reordering and duplication, and are not stored as keys', () => {
    const writer = createState('w')
    const reader = createState('r', ['w'])
    const pieces = [0, 1, 2].map((since) => {
      writer.publish(0, 'news', bytes(`${since}`))
      return must(writer.freshPiece(since, 1_000))
    })
    const order = [2, 2, 0, 1, 0, 1, 2].map((index) => must(pieces[index]))
    const events = order.flatMap((piece) => reader.apply(0, piece).fresh.map(({ version }) => version))
    expect(events).toEqual([3, 1, 2])
    expect(visibleValues(reader, 'w')).toEqual({})
    expect(reader.get('w', 'news')).toBeUndefined()
  })

  it('expire after the retention period on each node, and are never reported again', () => {
    const writer = createState('w')
    const early = createState('early', ['w'])
    const late = createState('late', ['w'])
    // The hash covers only the members that have a row.
    for (const state of [writer, early, late]) state.setRow('w', 1, 0, 'alive')
    writer.publish(0, 'news', bytes('1'))
    const push = must(writer.freshPiece(0, 1_000))
    early.apply(0, push)
    late.apply(500, push)
    expect([early.nextSweepMs(), late.nextSweepMs()]).toEqual([600, 1_100])
    for (const state of [writer, early, late]) state.sweep(600)
    expect([writer, early, late].map((state) => state.size().entries)).toEqual([0, 0, 1])
    expect(early.apply(700, push)).toEqual({ outcome: 'duplicate', fresh: [] })
    expect(early.apply(700, wholePiece(late, 'w'))).toEqual({ outcome: 'duplicate', fresh: [] })
    expect([early.hash, late.hash]).toEqual([writer.hash, writer.hash])
    expect(early.version('w')).toEqual(writer.version('w'))
  })

  it('are not reported again when a version gap is filled after out-of-order delivery', () => {
    const writer = createState('w', [], { eventRetentionMs: 60_000 })
    const reader = createState('r', ['w'])
    writer.set('k', 0, bytes('1'))
    writer.publish(0, 'news', bytes('1'))
    expect(reader.apply(0, must(writer.freshPiece(1, 1_000))).fresh).toHaveLength(1)
    reader.sweep(600)
    expect(send(700, writer, reader)).toMatchObject([{ outcome: 'applied', fresh: [{ key: 'k' }] }])
    expect(reader.version('w')?.max).toBe(2)
  })

  it('are not reported again during a resync', () => {
    const writer = createState('w', [], { eventRetentionMs: 60_000 })
    const reader = createState('r', ['w'])
    writer.set('k', 0, bytes('1'))
    writer.publish(0, 'news', bytes('1'))
    expect(send(0, writer, reader)).toMatchObject([{ fresh: [{ key: 'k' }, { key: 'news' }] }])
    writer.delete(0, 'k')
    writer.sweep(1_250)
    reader.sweep(1_250)
    writer.publish(1_250, 'news', bytes('2'))
    expect(piecesFrom(writer, reader)).toMatchObject([{ from: 0, collected: 3 }])
    const [applied] = send(1_250, writer, reader)
    expect(applied?.fresh.map(({ version }) => version)).toEqual([4])
  })

  it('are stored for other nodes but not reported if they predate the join', () => {
    const writer = createState('w')
    const joiner = createState('joiner', ['w'])
    const next = createState('next', ['w'])
    writer.publish(0, 'news', bytes('before'))
    writer.set('k', 0, bytes('1'))
    expect(joiner.apply(0, wholePiece(writer, 'w'), Infinity).fresh).toMatchObject([{ key: 'k' }])
    writer.publish(0, 'news', bytes('after'))
    expect(send(0, writer, joiner)).toMatchObject([{ fresh: [{ version: 3 }] }])
    expect(send(0, joiner, next)[0]?.fresh.map(({ version }) => version)).toEqual([1, 2, 3])
  })
})

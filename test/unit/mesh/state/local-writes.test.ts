import { describe, expect, it } from '@jest/globals'
import { MAX_VALUE_BYTES } from '#src/mesh/wire/limits.ts'
import { bytes, must, visibleValues, createState, TEST_OPTIONS, text, wholePiece } from './replicas.ts'

describe('local writes', () => {
  it('increment the version, unless the value is unchanged', () => {
    const state = createState('a')
    const first = state.set('k', 0, bytes('1'))
    expect(first).toMatchObject({ ok: true, changed: true, entry: { version: 1, kind: 'value' } })
    expect(state.set('k', 0, bytes('1'))).toMatchObject({ changed: false, entry: { version: 1 } })
    expect(state.set('k', 3, bytes('1'))).toMatchObject({ changed: true, entry: { version: 2, type: 3 } })
    expect(state.delete(0, 'k')).toMatchObject({ version: 3, kind: 'tombstone' })
    expect(state.delete(0, 'k')).toBeUndefined()
    expect(state.delete(0, 'other')).toBeUndefined()
    expect(state.get('a', 'k')).toBeUndefined()
    expect(state.version('a')).toEqual({ generation: 1, max: 3, collected: 0 })
    expect(state.set('k', 0, bytes('1'))).toMatchObject({ changed: true, entry: { version: 4 } })
  })

  it('can be looked up by key, prefix and owner', () => {
    const state = createState('a', ['b'])
    for (const key of ['x/1', 'x/2', 'y/1']) state.set(key, 0, bytes(key))
    state.delete(0, 'x/2')
    expect(text(state.get('a', 'x/1'))).toBe('x/1')
    expect([...state.entries('a', 'x/')].map(({ key }) => key)).toEqual(['x/1'])
    expect([[...state.entries('b')], [...state.entries('nobody')]]).toEqual([[], []])
    expect(state.size().entries).toBe(3)
  })

  it('are rejected without side effects if they exceed a limit', () => {
    const limits = { ...TEST_OPTIONS.limits, maxEntries: 2, maxBytes: 1_000 }
    const state = createState('a', [], { limits })
    expect(state.set('', 0, bytes('1'))).toEqual({ ok: false, code: 'bad_key' })
    expect(state.set('\ud800', 0, bytes('1'))).toEqual({ ok: false, code: 'bad_key' })
    expect(state.set('k', 0, new Uint8Array(MAX_VALUE_BYTES + 1))).toEqual({ ok: false, code: 'too_long' })
    expect(state.set('k', 0, new Uint8Array(1_000))).toEqual({ ok: false, code: 'full' })
    state.set('k', 0, new Uint8Array(600))
    expect(state.set('k', 0, new Uint8Array(601))).toMatchObject({ ok: true })
    expect(state.set('l', 0, new Uint8Array(601))).toEqual({ ok: false, code: 'full' })
    expect(state.publish(0, 'e', bytes('1'))).toMatchObject({ ok: true })
    expect(state.publish(0, 'e', bytes('1'))).toEqual({ ok: false, code: 'full' })
    expect(state.set('m', 0, bytes('1'))).toEqual({ ok: false, code: 'full' })
    expect(state.version('a')?.max).toBe(3)
  })

  it("are replicated up to twice the owner's size limit, for a limited number of owners", () => {
    const limits = { ...TEST_OPTIONS.limits, maxEntries: 2, maxOwners: 2 }
    const writer = createState('w')
    for (let index = 0; index < 5; index++) writer.set(`k${index}`, 0, bytes('1'))
    const holder = createState('h', ['w'], { limits })
    expect(holder.addOwner('x', 1)).toEqual({ outcome: 'full' })
    expect(holder.apply(0, wholePiece(writer, 'w'))).toEqual({ outcome: 'full', fresh: [] })
    const four = { ...wholePiece(writer, 'w'), to: 4, entries: wholePiece(writer, 'w').entries.slice(0, 4) }
    expect(holder.apply(0, four).outcome).toBe('applied')
  })

  it('are combined into one delta from a given version, if they fit', () => {
    const state = createState('a')
    for (let index = 0; index < 4; index++) state.set(`k${index}`, 0, bytes('1'))
    const piece = must(state.freshPiece(2, 1_000))
    expect(piece).toMatchObject({ owner: 'a', from: 2, to: 4 })
    expect(piece.entries.map(({ version }) => version)).toEqual([3, 4])
    expect(state.freshPiece(4, 1_000)).toBeUndefined()
    expect(state.freshPiece(2, 20)).toBeUndefined()
    expect(visibleValues(state, 'a')).toEqual({ k0: '1', k1: '1', k2: '1', k3: '1' })
  })
})

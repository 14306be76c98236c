import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { linKv, linTso, lwwKv, seqKv, type Service } from '#src/lab/maelstrom/bench/services.ts'

const write = (key: unknown, value: unknown) => ({ type: 'write', key, value })
const read = (key: unknown) => ({ type: 'read', key })
const cas = (key: unknown, from: unknown, to: unknown, create?: boolean) => ({
  type: 'cas',
  key,
  from,
  to,
  ...(create !== undefined && { create_if_not_exists: create }),
})
const createSeqKv = () => seqKv(seededStream(1, 'test'))

describe.each<[string, () => Service]>([
  ['lin-kv', linKv],
  ['seq-kv', createSeqKv],
])('%s', (_name, make) => {
  it('writes, reads and compares any JSON by value', () => {
    const kv = make()
    expect(kv('n0', write({ a: 1, b: [2] }, { x: 1, y: 2 }))).toEqual({ type: 'write_ok' })
    expect(kv('n0', read({ b: [2], a: 1 }))).toEqual({ type: 'read_ok', value: { x: 1, y: 2 } })
    expect(kv('n0', cas({ a: 1, b: [2] }, { y: 2, x: 1 }, null))).toEqual({ type: 'cas_ok' })
    expect(kv('n0', read({ a: 1, b: [2] }))).toEqual({ type: 'read_ok', value: null })
  })

  it('returns error 20 for a missing key and error 22 for a failed comparison', () => {
    const kv = make()
    expect(kv('n0', read('k'))).toMatchObject({ type: 'error', code: 20 })
    expect(kv('n0', cas('k', 0, 1))).toMatchObject({ type: 'error', code: 20 })
    expect(kv('n0', cas('k', 0, 1, true))).toEqual({ type: 'cas_ok' })
    expect(kv('n0', cas('k', 0, 2))).toMatchObject({ type: 'error', code: 22 })
    expect(kv('n0', { type: 'drop', key: 'k' })).toMatchObject({ type: 'error', code: 10 })
    expect(kv('n0', { type: 'read' })).toMatchObject({ type: 'error', code: 12 })
  })
})

describe('seq-kv', () => {
  const valuesSeen = (kv: Service, caller: string, reads: number) =>
    Array.from({ length: reads }, () => Number(kv(caller, read('k'))['value'] ?? -1))

  it('may return a stale state to a new caller, but never goes backward for the same caller', () => {
    const kv = createSeqKv()
    for (let value = 0; value < 20; value++) kv('n0', write('k', value))
    const firsts = Array.from({ length: 200 }, (_, index) => valuesSeen(kv, `r${index}`, 1)[0])
    expect(Math.min(...firsts.map(Number))).toBeLessThan(5)
    const seen = valuesSeen(kv, 'n1', 50)
    expect(seen).toEqual(seen.toSorted((a, b) => a - b))
    expect(seen.at(-1)).toBeGreaterThan(15)
  })

  it('returns the newest state after a write only if the write changed a value', () => {
    const kv = createSeqKv()
    for (let value = 0; value < 20; value++) kv('n0', write('k', value))
    kv('n1', write('other', 1))
    expect(valuesSeen(kv, 'n1', 1)).toEqual([19])
    const stale = Array.from({ length: 100 }, (_, index) => {
      kv(`w${index}`, write('k', 19))
      return valuesSeen(kv, `w${index}`, 1)[0]
    })
    expect(stale.every((value) => value === 19)).toBe(true)
  })

  it('keeps only the last 32 states', () => {
    const kv = createSeqKv()
    for (let value = 0; value < 100; value++) kv('n0', write('k', value))
    const seen = Array.from({ length: 2000 }, (_, index) => Number(valuesSeen(kv, `r${index}`, 1)[0]))
    expect([Math.min(...seen), Math.max(...seen)]).toEqual([68, 99])
  })
})

describe('lww-kv', () => {
  it('can return a stale read, and does not let compare-and-set create a key', () => {
    const kv = lwwKv(seededStream(1, 'test'))
    const seen = Array.from({ length: 200 }, (_, value) => {
      kv('n0', write('k', value))
      return kv('n0', read('k'))['value'] === value
    })
    expect(seen).toContain(true)
    expect(seen).toContain(false)
    expect(kv('n0', cas('new', 0, 1, true))).toMatchObject({ type: 'error', code: 20 })
  })
})

describe('lin-tso', () => {
  it('counts from zero', () => {
    const tso = linTso()
    expect([0, 1, 2].map(() => tso('n0', { type: 'ts' })['ts'])).toEqual([0, 1, 2])
    expect(tso('n0', { type: 'time' })).toMatchObject({ code: 10 })
  })
})

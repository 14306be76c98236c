import { describe, expect, it } from '@jest/globals'
import { BoundedMap } from '#src/base/bounded-map.ts'

const createFullMap = () => new BoundedMap<string, number>(2).set('a', 1).set('b', 2)

describe('a full BoundedMap', () => {
  it('evicts only the oldest entry for a new key', () => {
    expect(Object.fromEntries(createFullMap().set('c', 3))).toEqual({ b: 2, c: 3 })
  })

  it.each(['set', 'setAsNewest'] as const)('evicts nothing when %s updates a key', (method) => {
    expect(Object.fromEntries(createFullMap()[method]('b', 3))).toEqual({ a: 1, b: 3 })
  })

  it.each<[string, (map: Map<string, number>, key: string) => number]>([
    ['getOrInsert', (map, key) => map.getOrInsert(key, 3)],
    ['getOrInsertComputed', (map, key) => map.getOrInsertComputed(key, () => 3)],
  ])('keeps its limit and its existing values in %s', (_method, getOrInsert) => {
    const map = createFullMap()

    expect([getOrInsert(map, 'a'), getOrInsert(map, 'c')]).toEqual([1, 3])
    expect(Object.fromEntries(map)).toEqual({ b: 2, c: 3 })
  })

  it('still evicts the oldest key first after set updates it', () => {
    expect([...createFullMap().set('a', 3).set('c', 4).keys()]).toEqual(['b', 'c'])
  })

  it('evicts a key last after setAsNewest updates it', () => {
    expect([...createFullMap().setAsNewest('a', 3).set('c', 4).keys()]).toEqual(['a', 'c'])
  })
})

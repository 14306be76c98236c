import { describe, expect, it } from '@jest/globals'
import { type Cells, ReplicatedRow } from '#support/simulation/fleet/database/replicas.ts'

const NEVER = Infinity
const on = (...replicas: number[]) =>
  Array.from({ length: 6 }, (_, each) => (replicas.includes(each) ? 0 : NEVER))
const ALL = [0, 1, 2, 3, 4, 5]

function buildRow(...mutations: [timestampUs: number, cells: Cells | undefined, replicas?: number[]][]) {
  const row = new ReplicatedRow()
  for (const [timestampUs, cells, replicas = ALL] of mutations) {
    row.add({ timestampUs, visibleAtMs: on(...replicas), ...(cells && { cells }) }, 0)
  }
  return row
}

describe('a replicated row', () => {
  it('[SIM-10] keeps the value with the highest timestamp in each cell', () => {
    const row = buildRow([2, { a: 'new' }], [1, { a: 'old', b: 'kept' }])
    expect(row.read(ALL, 1)).toEqual({ a: 'new', b: 'kept' })
  })

  it('[SIM-10] breaks timestamp ties in favor of a tombstone, then the greater value', () => {
    expect(buildRow([1, { a: 'x' }], [1, { a: 'y' }]).read(ALL, 1)).toEqual({ a: 'y' })
    expect(buildRow([1, { a: 'x' }], [1, undefined]).read(ALL, 1)).toBeUndefined()
    expect(buildRow([1, { a: 'x' }], [1, { a: null }]).read(ALL, 1)).toEqual({ a: null })
  })

  it('[SIM-10] applies a deletion to late writes with an older timestamp', () => {
    const row = buildRow([2, undefined], [1, { a: 'late' }])
    expect(row.read(ALL, 1)).toBeUndefined()
  })

  it('[SIM-10] repairs the replicas that take part in a read', () => {
    const row = buildRow([1, { a: 'x' }, [0]])
    expect(row.read([1], 1)).toBeUndefined()
    expect(row.read([0, 1], 1)).toEqual({ a: 'x' })
    expect(row.read([1], 1)).toEqual({ a: 'x' })
    expect(row.read([2], 1)).toBeUndefined()
  })

  it('[SIM-10] returns the same values after compaction', () => {
    const row = new ReplicatedRow()
    for (let version = 1; version <= 30; version++) {
      row.add({ timestampUs: version, visibleAtMs: on(...ALL), cells: { version } }, version)
    }
    expect(row.read(ALL, 31)).toEqual({ version: 30 })
  })
})

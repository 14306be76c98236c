import { describe, expect, it } from '@jest/globals'
import { GCounter } from '#src/mesh/crdt/counters.ts'
import { HybridClock } from '#src/mesh/crdt/hlc.ts'
import { MAX_MAINTENANCE_WRITES, SharedValues } from '#src/mesh/shared/shared-values.ts'
import { gCounter, ValueTypes } from '#src/mesh/shared/value-types.ts'

const NOW = 1_000_000_000n
const valuesOf = (self: string) =>
  new SharedValues({ self, types: new ValueTypes([]), clock: new HybridClock() })

describe('adoptions that do not fit', () => {
  it('[MESH-2848] are retried in bounded batches, and do not block the keys behind them', () => {
    const [gone, values] = [valuesOf('gone'), valuesOf('a')]
    for (let index = 0; index <= MAX_MAINTENANCE_WRITES; index++) {
      const { writes } = gone.change(`${index}`, gCounter, () => GCounter.empty.increment('gone'), NOW)
      for (const write of writes) values.apply('gone', write, NOW)
    }
    values.ownerDeparted('gone')

    const last = `${MAX_MAINTENANCE_WRITES}`
    const maintain = () =>
      values.maintain(
        NOW,
        () => true,
        ({ key }) => key === last,
      ).writes
    expect(maintain()).toEqual([])
    expect(maintain()).toMatchObject([{ key: last }])
  })
})

import { describe, expect, it } from '@jest/globals'
import { decodeMutants, OUTCOMES } from '#support/mesh-wire/decode-mutants.ts'

describe('mutated frames', () => {
  it('[WIRE-5] are either rejected with a reason or decoded to a bounded message that re-encodes to the same bytes', () => {
    const { violations, outcomes } = decodeMutants(20_000)
    expect(violations).toEqual([])
    expect([...outcomes].toSorted()).toEqual(OUTCOMES.toSorted())
  })
})

import { describe, expect, it } from '@jest/globals'
import { decodeMutants, OUTCOMES } from './decode-mutants.ts'

describe('a million mutated frames', () => {
  it('[WIRE-14] are refused with a reason, or give a message that is not larger and encodes to the same bytes', () => {
    const { violations, outcomes } = decodeMutants(1_000_000)
    expect(violations).toEqual([])
    expect([...outcomes].toSorted()).toEqual(OUTCOMES.toSorted())
  })
})

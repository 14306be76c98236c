import { expect, it } from '@jest/globals'
import { FAULT_NAMES } from '../../../support/cassandra/statement-faults.ts'
import { unknownOutcomes } from '../../../cassandra/faults/unknown-outcomes.ts'

const { faults, totals } = unknownOutcomes(40)

it('[CAS-20] the campaign covers every kind of statement failure', () => {
  expect([...faults.keys()].sort()).toEqual([...FAULT_NAMES].sort())
  expect(totals.failures).toBeGreaterThan(0)
  expect(totals.failures).toBeLessThan(totals.entries / 2)
})

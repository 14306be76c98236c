import { expect, it } from '@jest/globals'
import { FAULT_NAMES } from '../../support/cassandra/statement-faults.ts'
import { unknownOutcomes } from './unknown-outcomes.ts'

const { faults, totals } = unknownOutcomes(40)

it('[CAS-36] every kind of failed statement has occurred', () => {
  expect([...faults.keys()].sort()).toEqual([...FAULT_NAMES].sort())
  expect(totals.failures).toBeGreaterThan(0)
  expect(totals.failures).toBeLessThan(totals.entries / 2)
})

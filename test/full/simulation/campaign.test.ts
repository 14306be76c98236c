import { expect, it } from '@jest/globals'
import { simulate } from '../../support/simulation/simulate.ts'

it.each([
  ['300 seeds that cover every kind of fault', ['--seeds', '300', '--once']],
  ['12 more seeds that each run twice to check determinism', ['--from', '301', '--seeds', '12']],
])('[SIM-12] all guarantees hold under the faults of %s', (_seeds, args) => {
  const { status, stdout, stderr } = simulate(...args, '--jobs', '2')
  expect({ status, outcome: status === 0 ? '' : stdout + stderr }).toEqual({ status: 0, outcome: '' })
})

import { expect, it } from '@jest/globals'
import { simulate } from '#support/simulation/simulate.ts'

it.each([
  ['48 seeds', ['--seeds', '48', '--once']],
  ['4 more seeds that each run twice to check determinism', ['--from', '49', '--seeds', '4']],
])('[SIM-12] all guarantees hold under the faults of %s', (_seeds, args) => {
  const { status, stdout, stderr } = simulate(...args, '--jobs', '2')
  expect({ status, outcome: status === 0 ? '' : stdout + stderr }).toEqual({ status: 0, outcome: '' })
})

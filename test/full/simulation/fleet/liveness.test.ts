import { expect, it } from '@jest/globals'
import { simulate } from '#support/simulation/simulate.ts'

it('[SIM-40] players keep playing under the lasting faults of 48 seeds', () => {
  const { status, stdout, stderr } = simulate('liveness', '--seeds', '48', '--once', '--jobs', '2')
  expect({ status, outcome: status === 0 ? '' : stdout + stderr }).toEqual({ status: 0, outcome: '' })
})

import { expect, it } from '@jest/globals'
import {
  checkDeadlineSeeds,
  checkPresenceSeeds,
  checkTurnSeeds,
} from '#support/simulation/fleet/turns/turn-seeds.ts'

it('[MATCH-206] timed matches lose no turn in 100 sequences of total outages', async () => {
  expect((await checkTurnSeeds(100)).failed).toEqual([])
})

it('[MATCH-426] a failover costs no turn, and presence converges after the faults', async () => {
  expect((await checkPresenceSeeds(20)).failed).toEqual([])
})

it('[MATCH-242] a server applies a move that it read before the deadline before it fires the timer', async () => {
  expect((await checkDeadlineSeeds(20)).failed).toEqual([])
})

// The full tier repeats this with many players and a store of limited capacity, and `bench load` times the recovery.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { startInProcessDeployment } from '#support/load/deployment.ts'

const PLAYERS = 12
const STALL_MS = 12_000
/** The defaults, so that requests and statements time out during the stall. */
const TIMEOUTS = { CASSANDRA_TIMEOUT_SECONDS: '5', REQUEST_TIMEOUT_SECONDS: '5' }

it('[LOAD-20] a cluster recovers from a stall of its store, without a flood of sockets and without losing a write', async () => {
  await using deployment = await startInProcessDeployment({ size: PLAYERS, inMatches: 0.5 }, TIMEOUTS)
  const { proxy, population } = deployment
  // Every player has an unsaved score for most of the stall.
  population.scorePacer.speed = 4
  await population.waitForNewScores()
  const socketsBefore = population.socketsOpened

  proxy.capacity = 0
  await sleep(STALL_MS)
  proxy.capacity = Infinity

  await population.waitForNewScores()
  expect((population.socketsOpened - socketsBefore) / PLAYERS).toBeLessThanOrEqual(4)
  population.stop()
  expect(await population.countLosses()).toBe(0)
})

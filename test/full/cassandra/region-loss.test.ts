// A short version of the benchmark's `kill-75` scenario. It waits for each outcome instead of timing it.
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { limitCapacity, measureSteadyLoad, startDeployment } from '../../support/load/deployment.ts'
import { eventually } from '../../support/eventually.ts'

/** Few enough that the proxy is the bottleneck, and not the CPU of a busy machine. */
const PLAYERS = 100

it('[LOAD-22] a cluster at 75% load recovers from a killed region, without disconnecting other players or losing a write', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'gamemesh-region-loss-'))
  await using deployment = await startDeployment(directory.path, { size: PLAYERS, inMatches: 0.1 })
  const { proxy, population, eu } = deployment
  const stranded = population.players.filter(({ home }) => home === 'eu')
  const others = population.players.filter(({ home }) => home === 'us')

  const steadyLoad = await measureSteadyLoad(deployment)
  await limitCapacity(deployment, steadyLoad, 0.75)

  const countDisconnects = () => others.reduce((sum, { disconnects }) => sum + disconnects, 0)
  const disconnectsBefore = countDisconnects()
  await eu.kill()

  await eventually("eu's players have relocated to us", () =>
    stranded.every(({ session }) => session.region === 'us'),
  )
  await population.waitForNewScores()
  expect(countDisconnects()).toBe(disconnectsBefore)

  population.stop()
  proxy.capacity = Infinity
  expect(await population.countLosses()).toBe(0)
})

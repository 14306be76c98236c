// Short versions of the benchmark's stall and region loss. They wait for each outcome instead of timing it.
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import {
  type Deployment,
  limitCapacity,
  measureStatements,
  measureSteadyLoad,
  startDeployment,
} from '#support/load/deployment.ts'
import { eventually } from '#support/eventually.ts'

/** Few enough that the proxy is the bottleneck, and not the CPU of a busy machine. */
const PLAYERS = 100
const STALL_MS = 12_000
const PROMPT_MS = 1_000
const RECENT_MS = 3_000

let cleanup: AsyncDisposableStack
let deployment: Deployment

beforeEach(async () => {
  cleanup = new AsyncDisposableStack()
  const directory = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'gamemesh-load-')))
  deployment = cleanup.use(await startDeployment(directory.path, { size: PLAYERS, inMatches: 0.1 }))
})
afterEach(() => cleanup.disposeAsync())

/** Returns true if 90% of the recent scores were saved within 1 s. */
function isKeepingUp(): boolean {
  const toMs = performance.now() - PROMPT_MS
  const recent = deployment.population.scores.filter(
    ({ sentAtMs }) => sentAtMs >= toMs - RECENT_MS && sentAtMs < toMs,
  )
  const prompt = recent.filter(({ sentAtMs, savedAtMs }) => savedAtMs - sentAtMs <= PROMPT_MS)
  return prompt.length / recent.length >= 0.9
}

it('[LOAD-20] a cluster at 40% load recovers from a stall of its store, without a flood of sockets and without losing a write', async () => {
  const { proxy, population } = deployment
  // Every player has an unsaved score for most of the stall.
  population.scorePacer.speed = 4
  const capacity = (await measureStatements(proxy, 4)) / 0.4
  const socketsBefore = population.socketsOpened

  proxy.capacity = 0
  await sleep(STALL_MS)
  proxy.capacity = capacity

  await eventually('90% of scores are saved within 1 s again', isKeepingUp)
  expect((population.socketsOpened - socketsBefore) / PLAYERS).toBeLessThanOrEqual(4)
  population.stop()
  expect(await population.countLosses()).toBe(0)
})

it('[LOAD-22] a cluster at 75% load recovers from a killed region, without disconnecting other players or losing a write', async () => {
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

// Counts the statements that real servers send to Cassandra for each of the frequent operations.
import { expect, it } from '@jest/globals'
import { startInProcessDeployment } from '#support/load/deployment.ts'
import { sumCounts } from '#support/capacity-proxy.ts'
import { eventually } from '#support/eventually.ts'
import { createApi } from '#support/sites/api.ts'

const PLAYERS = 60
const SAMPLES = 21
/** On a busy machine, the servers' probes and session counts would fall into most samples. */
const NOT_BACKGROUND =
  /^(?!SELECT active_session)\w+ (?!servers$|cluster_values$|match_cursors$|leaderboard_state$)/

it('[LOAD-10] a start, an exit, a score, a match move and a relocated player each cost only a few statements', async () => {
  await using deployment = await startInProcessDeployment({ size: 2, isIdle: true })
  const { proxy, population, eu } = deployment
  const takeCount = () => sumCounts(proxy.takeCounts(), NOT_BACKGROUND)
  /** Returns a low percentile, because polls and sweeps fall into some of the samples. */
  async function count(operation: (index: number) => Promise<unknown>): Promise<number> {
    const samples: number[] = []
    takeCount()
    for (let index = 0; index < SAMPLES; index++) {
      await operation(index)
      samples.push(takeCount())
    }
    return samples.toSorted((a, b) => a - b)[Math.floor(SAMPLES * 0.3)] ?? Number.NaN
  }

  const api = createApi(eu.url)
  const ids: string[] = []
  expect(await count(async (n) => ids.push((await api.start(`user-${n}`)).body.session_id ?? ''))).toBe(4)
  expect(await count((n) => api.exit(ids[n] ?? ''))).toBe(5)

  const sessions = population.players.map(({ session }) => session)
  expect(await count(async (n) => (sessions[0]?.setScore(n), sessions[0]?.waitForSave()))).toBe(3)

  const [match] = await Promise.all(sessions.map((session) => session.play<{ state: number }>('duel')))
  // Until the row names both players' servers, each of them also reads it.
  expect(await count(async (n) => match?.update(() => n))).toBeLessThanOrEqual(3)

  await population.join({ size: PLAYERS, isIdle: true })
  const stranded = population.players.filter(({ home }) => home === 'eu')
  takeCount()
  await eu.close()
  await eventually('every player has relocated', async () =>
    stranded.every(({ relocatedAtMs }) => relocatedAtMs),
  )
  expect(takeCount() / stranded.length).toBeLessThanOrEqual(12)
})

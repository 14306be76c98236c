import { expect, it } from '@jest/globals'
import { connect } from '#src/client/index.ts'
import { Cluster, DUEL } from '#support/conformance/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { SECRET_RULES } from '#support/queues.ts'

const STRANGERS = 20
const REGIONS = ['eu', 'us', 'asia']

it('[LOBBY-944] gives 20 strangers on three servers one seat each, although a server is killed', async () => {
  await using cluster = await Cluster.start({ daily: { ...DUEL, async: true, rules: SECRET_RULES } })
  await cluster.addRegion({ url: cluster.url, port: Number(new URL(cluster.url).port) }, 'asia')
  await using cleanup = new AsyncDisposableStack()
  const sessions = await Promise.all(
    Array.from({ length: STRANGERS }, async (_, index) => {
      const region = REGIONS[index % REGIONS.length] ?? ''
      const session = await (await connect(cluster.url)).start(`stranger ${index}`, { region })
      return cleanup.adopt(session, () => session.disconnect())
    }),
  )
  expect(new Set(sessions.map(({ region }) => region)).size).toBe(3)

  // The skills are too far apart for the matcher, so everyone goes through the waiting lobby.
  const plays = sessions.map((session, index) => session.play('daily', { skill: index * 10_000 }))
  await Promise.race(plays)
  cluster.kill('eu')
  const matches = await Promise.all(plays)

  await eventually('every match has started', () => matches.every(({ status }) => status === 'running'))
  expect(new Set(matches.map(({ id }) => id)).size).toBe(STRANGERS / 2)
  const lists = await Promise.all(sessions.map((session) => session.matches()))
  expect(lists.map((list) => list.map(({ id }) => id))).toEqual(matches.map(({ id }) => [id]))
})

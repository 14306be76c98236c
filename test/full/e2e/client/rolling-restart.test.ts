import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { connect, type GameSession } from '#src/client/index.ts'
import { DUEL } from '#support/conformance/cluster.ts'
import { ProcessCluster, waitForRegions } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

function waitForRegion(sessions: readonly GameSession[], expected: string) {
  const hasArrived = () => sessions.every(({ region }) => region === expected)
  return eventually(`${sessions.length} players are in ${expected}`, hasArrived)
}

it('[DRAIN-483, DRAIN-484] after a rolling restart, players return to their regions between matches', async () => {
  await using cluster = new ProcessCluster({ MATCH_QUEUES: { duel: DUEL } })
  using cleanup = new DisposableStack()
  const servers = await cluster.addLocalServers()
  const join = async (userId: string, region: string) => {
    const session = await (await connect(servers.main.url)).start(userId, { region })
    cleanup.defer(() => session.disconnect())
    session.setScore(1)
    await session.waitForSave()
    return session
  }
  const joinMany = (length: number, region: string) =>
    Promise.all(Array.from({ length }, (_, index) => join(`${region}-${index}`, region)))

  const fromEu = await joinMany(17, 'eu')
  const fromUs = await joinMany(12, 'us')
  const [ann, ben] = [await join('ann', 'us'), await join('ben', 'us')]
  const [match] = await Promise.all([ann.play('duel'), ben.play('duel')])
  const everyone = [...fromEu, ...fromUs, ann, ben]

  for (const region of ['eu', 'us'] as const) {
    await servers[region].stop()
    await eventually(`${region} is empty`, () => everyone.every((session) => session.region !== region))
    await cluster.addServer(servers[region].env)
    await waitForRegions(servers.main.url, [region])
  }
  const restartedAtMs = performance.now()
  const returnsMs: number[] = []
  const states: string[] = []
  for (const session of fromUs) {
    session.on('moved', () => returnsMs.push(performance.now() - restartedAtMs))
    session.on('connection', ({ status }) => states.push(status))
  }

  await waitForRegion(fromUs, 'us')
  await waitForRegion(fromEu, 'eu')
  await sleep(5_000)
  expect(returnsMs).toHaveLength(fromUs.length)
  expect(Math.max(...returnsMs) - Math.min(...returnsMs)).toBeGreaterThan(500)
  expect(states).not.toContain('reconnecting')
  expect([ann.region, ben.region]).not.toContain('us')

  await match.end()
  await waitForRegion([ann, ben], 'us')
})

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { connect } from '#src/client/index.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

const RULES = join(import.meta.dirname, '../../../support/looping-rules.ts')
const MOVE_INTERVAL_MS = 500

it('[MATCH-221, MATCH-231] other players keep playing while rules loop forever in a move, a timer and a view', async () => {
  await using cluster = new ProcessCluster({
    MATCH_QUEUES: { duel: { teams: 2, team_size: 1, rules: RULES } },
  })
  const server = await cluster.addServer()
  await using cleanup = new AsyncDisposableStack()

  const disconnected: string[] = []
  const startSession = async (userId: string) => {
    const session = await (await connect(server.url)).start(userId)
    cleanup.defer(() => session.exit())
    session.on('connection', ({ status }) => status === 'reconnecting' && disconnected.push(userId))
    return session
  }
  const startMatch = async (name: string) => {
    const host = await (await startSession(`${name}-host`)).createLobby('duel')
    const guest = await (await startSession(`${name}-guest`)).joinLobby(host.code ?? '')
    await host.start()
    return { host, guest }
  }
  const [healthy, inMove, inTimer, inView] = await Promise.all([
    startMatch('healthy'),
    startMatch('move'),
    startMatch('timer'),
    startMatch('view'),
  ])

  const loops = Promise.allSettled([
    inMove.host.move('move'),
    inTimer.host.move('timer'),
    inView.host.move('view'),
  ])

  const countTimeouts = (step: string) =>
    server.log().match(new RegExp(`"step":"${step}".*more than 250 ms`, 'g'))?.length ?? 0

  let moveCount = 0
  // The second timeout is the timer's retry.
  while (countTimeouts('timer') < 2) {
    await Promise.all([healthy.host.move('count'), healthy.guest.move('count'), sleep(MOVE_INTERVAL_MS)])
    moveCount += 2
  }

  await eventually('the match is paused', async () => inTimer.guest.isPaused())
  expect(inTimer.guest.status).toBe('running')
  expect(await loops).toMatchObject([
    { reason: { code: 'rules_failed' } },
    { status: 'fulfilled' },
    { status: 'fulfilled' },
  ])
  await inMove.guest.move('count')
  await eventually('both players see every move', async () =>
    [healthy.host, healthy.guest].every(({ state }) => state === moveCount),
  )
  expect(disconnected).toEqual([])

  for (const step of ['move', 'view'])
    await eventually(`the timeout in the ${step} is logged`, async () => countTimeouts(step) > 0)
  const metrics = await (await fetch(`${server.url}/metrics`)).text()
  expect(metrics).toMatch(/gamemesh_rules_failures_total\{queue="duel",reason="timeout".*\} [1-9]/)
})

// Counts the expensive steps of a move. Unlike CPU time, these counts are the same on every machine.
import { Socket } from 'node:net'
import { afterAll, expect, it, jest } from '@jest/globals'
import { LocalMatch } from '#src/backend/matches/local-match.ts'
import { RulesWorker } from '#src/backend/rules-vm/rules-worker.ts'
import { GroupCommit } from '#src/backend/storage/embedded/group-commit.ts'
import { connect } from '#src/client/index.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { SECRET_RULES } from '#support/queues.ts'
import type * as rules from '#support/secret-rules.ts'

const MOVES = 10

const cluster = new InProcessCluster({
  MATCH_QUEUES: { duel: { teams: 2, team_size: 1, latency_ms: [60_000, 60_000], rules: SECRET_RULES } },
})

afterAll(async () => {
  jest.restoreAllMocks()
  await cluster.close()
})

/** Returns a function that counts the server's steps since its previous call. */
function countSteps(port: number) {
  const request = jest.spyOn(RulesWorker.prototype, 'request')
  const writes = [jest.spyOn(Socket.prototype, '_write'), jest.spyOn(Socket.prototype, '_writev')]
  const update = jest.spyOn(LocalMatch.prototype, 'update')
  const stringify = jest.spyOn(JSON, 'stringify')
  const submit = jest.spyOn(GroupCommit.prototype, 'submit')
  const countSerialized = (field: string) =>
    stringify.mock.calls.filter(([value]) => Object.hasOwn(Object(value), field)).length

  return () => {
    const sockets = writes.flatMap(({ mock }) => mock.contexts as Socket[])
    const counts = {
      workerRoundTrips: request.mock.calls.length,
      socketWrites: sockets.filter(({ localPort }) => localPort === port).length,
      scheduleUpdates: update.mock.calls.length,
      rowSerializations: countSerialized('stateJson'),
      rowEscapes: stringify.mock.calls.filter(([value]) => typeof value?.data === 'string').length,
      detailSerializations: countSerialized('teams') - countSerialized('stateJson'),
      writesThatCanWait: submit.mock.calls.filter(([, , , canWait]) => canWait).length,
    }
    jest.clearAllMocks()
    return counts
  }
}

it('[MATCH-244] [DSK-3] a move takes one round trip to the rules, one write of its row, and one write to each socket', async () => {
  const { url, port } = await cluster.addServer()
  const takeCounts = countSteps(port)
  const client = await connect(url)
  const sessions = await Promise.all(['ann', 'bob'].map((userId) => client.start<typeof rules>(userId)))
  using cleanup = new DisposableStack()
  for (const session of sessions) cleanup.defer(() => session.disconnect())
  const matches = await Promise.all(sessions.map((session) => session.play('duel')))
  expect(takeCounts().writesThatCanWait).toBe(0)

  const samples: ReturnType<typeof takeCounts>[] = []
  for (let count = 1; count <= MOVES; count++) {
    await matches[count % 2]?.move({})
    await eventually('both players have the move', () =>
      matches.every(({ state }) => state?.events.length === 1 + count),
    )
    samples.push(takeCounts())
  }

  // A ping, a poll or a busy machine adds steps to some moves, but a regression adds them to all.
  expect(samples).toContainEqual({
    workerRoundTrips: 1,
    socketWrites: 2,
    scheduleUpdates: 1,
    rowSerializations: 1,
    rowEscapes: 0,
    detailSerializations: 0,
    writesThatCanWait: 1,
  })
})

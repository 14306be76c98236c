import { expect, it } from '@jest/globals'
import type { MatchEvent } from '#src/backend/index.ts'
import { matchTurnEvent } from '#src/backend/schemas/match.ts'
import { addAsyncServer } from '#support/e2e/async-server.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

it('[MATCH-961] passes a turn to onMatchEvent with nobody connected, and again if the hook throws', async () => {
  await using cluster = new InProcessCluster()
  const events: MatchEvent[] = []
  const server = await addAsyncServer(cluster, (event) => {
    if (events.push(event) === 1) throw new Error('the push service is down')
  })
  const timerAtMs = Date.now() + 86_400_000
  const matchId = await server.startMatch('ann', 'bob')
  await server.move(matchId, 'ann', { turn: ['bob'], summary: 'e4', timerAtMs })

  const first = await eventually('the hook runs', () => events[0])
  const retry = await eventually('the hook runs again', () => events[1])

  expect(retry.id).toBe(first.id)
  expect(matchTurnEvent.parse(retry).data).toEqual({
    match_id: matchId,
    queue: 'daily',
    user_ids: ['bob'],
    deadline_at: new Date(timerAtMs).toISOString(),
    summary: 'e4',
  })
})

import { describe, expect, it, jest } from '@jest/globals'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { directRules } from '#support/direct-rules.ts'
import { asyncCluster, forMatches, SWEPT_MS, turnRules } from './fixture.ts'

describe('the cost of an asynchronous match', () => {
  it('does not include serial reads of all 50 matches for a rejected ticket', async () => {
    const { lobby, putAsBackend, faults } = await asyncCluster()
    for (let count = 0; count < 50; count++) await lobby('ann')

    const read = jest.spyOn(faults.store, 'read')
    await expect(putAsBackend('ann', { lobby: 'new' })).rejects.toMatchObject({ code: 'too_many_matches' })
    expect(read.mock.calls.filter(([, , level]) => level === 'serial').length).toBeLessThanOrEqual(2)
  })

  it('does not include waiting for a broken view after the watch has ended', async () => {
    const view = () => {
      throw new Error('a bug')
    }
    const { lobby, connectToMain, advance, main } = await asyncCluster({
      rules: directRules({ ...turnRules(), view }),
    })
    const { matchId } = await lobby('ann', 'bob')
    const socket = connectToMain('bob')
    socket.watch([matchId], false)
    await advance(1_000)
    socket.watch([], false)

    const state = jest.spyOn(main.matches.viewer, 'state')
    await advance(5_000)
    expect(state).not.toHaveBeenCalled()
  })

  it('is limited for a player who keeps watching other IDs', async () => {
    const { connectToMain, advance, recordStatements } = await asyncCluster()
    const socket = connectToMain('eve')
    await advance(0)

    const statements = recordStatements()
    for (let round = 0; round < 10; round++) {
      socket.watch(
        Array.from({ length: 50 }, (_, index) => `${round} ${index}`),
        false,
      )
      await advance(100)
    }
    expect(statements.filter((one) => one === 'read matches').length).toBeLessThanOrEqual(60)
  })

  it('is low for a timer that keeps rescheduling itself in an open match', async () => {
    const { lobby, connectToMain, advance } = await asyncCluster({
      rules: directRules({
        reduce: (_state, _event, { nowMs }) => ({ state: 0, timerAtMs: nowMs }),
        view: () => 0,
      }),
    })
    const match = await lobby('ann', 'bob')
    connectToMain('bob').watch([match.matchId], false)

    await advance(25_000)
    expect((await match.row()).stateVersion).toBe(4)
  })
})

describe('a server with an older queue file', () => {
  it('polls a ticket at the usual pace if it lacks the queue', async () => {
    const { put, regional, advance, recordStatements } = await asyncCluster()
    await put('ann')
    ;(regional.appDeps.queues as Map<string, Queue>).delete('daily')

    const statements = recordStatements()
    await advance(9_000)
    expect(forMatches(statements).length).toBeLessThan(10)
  })

  it('does not cancel the delivery of a result if it lacks the webhook', async () => {
    const { lobby, regional, advance, events } = await asyncCluster()
    const match = await lobby('ann', 'bob')
    const queues = regional.appDeps.queues as Map<string, Queue>
    const queue = queues.get('daily') as Queue

    queues.set('daily', { ...queue, webhook: undefined })
    await match.move('ann', { result: 'won' })
    queues.set('daily', queue)

    await advance(10_000 + SWEPT_MS)
    expect(events('match.ended')).toHaveLength(1)
  })
})

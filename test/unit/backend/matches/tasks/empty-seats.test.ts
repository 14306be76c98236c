import { describe, expect, it } from '@jest/globals'
import { taskCluster } from './fixture.ts'

describe('a queue that lets one player start', () => {
  it('[TASK-7] starts a lone player after widen_seconds, and lists the empty team', async () => {
    const { connect, put, get, advance } = await taskCluster({ queue: { widenMs: 10_000 } })
    const socket = connect('ann')
    await put('ann')
    await advance(9_000)
    expect(await get('ann')).toMatchObject({ status: 'waiting' })

    await advance(2_000)
    expect(socket.latest()).toMatchObject({ match: { status: 'running', teams: [['ann'], []] } })
  })

  it('[TASK-7] still prefers a stranger', async () => {
    const { play } = await taskCluster()
    expect((await (await play('ann', 'bob')).get()).members).toHaveLength(2)
  })

  it('[TASK-7] keeps a public asynchronous ticket waiting for a stranger', async () => {
    const { put, get, advance } = await taskCluster({ queue: { isAsync: true, widenMs: 0 } })
    await put('ann', undefined, { isAsync: true })
    await advance(10_000)
    expect((await get('ann')).match).toMatchObject({ status: 'lobby' })
  })

  it.each([{ widenMs: 0 }, { teams: 1 }])(
    '[TASK-7] [RULES-811] does not penalize a lone player for leaving %j',
    async (queue) => {
      const { play, put } = await taskCluster({ queue })
      const left = await (await play('ann')).leave('ann')

      expect(left).toMatchObject({ endReason: 'abandoned' })
      expect(left.members[0]?.departure).not.toHaveProperty('isEarly')
      await expect(put('ann')).resolves.toMatchObject({ status: 'waiting' })
    },
  )

  it.each([{}, { isAsync: true as const }])(
    '[TASK-7] starts the rematch of a lone player in %j',
    async (queue) => {
      const { startAlone, put, get } = await taskCluster({ queue })
      const match = await startAlone()
      await match.move({ result: 'resigned' })

      await put('ann', undefined, { ...queue, lobby: 'rematch', rematchOf: match.matchId })
      expect((await get('ann')).match).toMatchObject({ status: 'running' })
    },
  )
})

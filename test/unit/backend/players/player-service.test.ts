import { describe, expect, it } from '@jest/globals'
import { PlayerService } from '#src/backend/players/player-service.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryPlayers } from '#support/memory-players.ts'
import { requestContext } from '#support/request-context.ts'

async function twoPlayers() {
  const { runtime, advance } = manualRuntime()
  const players = new PlayerService(memoryPlayers(runtime), runtime, [])
  const context = () => requestContext(runtime)
  const write = (id: string, score: bigint) => players.write(id, { score, metadata: 'keep' }, context())
  const top = async (limit: number, caller = context()) =>
    (await players.cachedBest(limit, caller)).map(({ id }) => id)
  await write('ann', 2n)
  await write('bob', 1n)
  return { players, advance, context, write, top }
}

describe('the cached leaderboard', () => {
  it('[PLAYER-463] serves every limit from one read per second', async () => {
    const { advance, write, top } = await twoPlayers()
    expect(await top(1)).toEqual(['ann'])
    await write('bob', 3n)
    await advance(999)
    expect(await top(2)).toEqual(['ann', 'bob'])
    await advance(1)
    expect(await top(2)).toEqual(['bob', 'ann'])
  })

  it('[PLAYER-463] drops a removed player at once', async () => {
    const { players, context, top } = await twoPlayers()
    await top(2)
    await players.removeScore('ann', context())
    expect(await top(2)).toEqual(['bob'])
  })

  it('[PLAYER-463] does not cache the failure of a caller who has already disconnected', async () => {
    const { context, top } = await twoPlayers()
    const first = context()
    first.deadline.cancel('the caller disconnected')
    await expect(top(1, first)).rejects.toThrow()
    expect(await top(1)).toEqual(['ann'])
  })

  it('[PLAYER-463] serves other callers if the first one disconnects', async () => {
    const { context, top } = await twoPlayers()
    const first = context()
    const reads = Promise.all([top(1, first), top(2)])
    first.deadline.cancel('the caller disconnected')
    expect((await reads)[1]).toEqual(['ann', 'bob'])
  })
})

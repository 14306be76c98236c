import { expect, it, jest } from '@jest/globals'
import { createCluster } from '#support/backend/match-cluster.ts'

type Cluster = ReturnType<typeof createCluster>

/** Returns a function that counts the serial reads of matches from now on. */
function countSerialReads({ faults }: Cluster): () => number {
  const { calls } = jest.spyOn(faults.store, 'read').mock
  return () => calls.filter(([table, , level]) => table === 'matches' && level === 'serial').length
}

/** Makes local reads of the match return its current row from now on. */
async function pinLocalReads({ faults, memory, context }: Cluster, matchId: string): Promise<void> {
  const stale = await memory.read('matches', matchId, 'serial', context().deadline)
  faults.store.read = async (table, key, level, deadline) =>
    table === 'matches' && level === 'local' ? stale : memory.read(table, key, level, deadline)
}

it('[MATCH-3172] a stranger with the code of a full or started lobby causes no serial read of it', async () => {
  const cluster = createCluster()
  const lobby = await cluster.lobby('ann', 'bob')
  const serialReads = countSerialReads(cluster)

  await expect(lobby.join('eve')).rejects.toMatchObject({ code: 'lobby_full' })
  expect(serialReads()).toBe(0)

  await lobby.start('ann')
  const before = serialReads()
  await expect(lobby.join('eve')).rejects.toMatchObject({ code: 'lobby_closed' })
  expect(serialReads()).toBe(before)
})

it('a player who has just left can rejoin, although a local read still shows their seat', async () => {
  const cluster = createCluster()
  const lobby = await cluster.lobby('ann', 'bob')
  await pinLocalReads(cluster, lobby.matchId)

  await lobby.leave('bob')
  const rejoined = lobby.join('bob')
  await cluster.advance(1_000)
  expect(await rejoined).toMatchObject({ status: 'matched' })
})

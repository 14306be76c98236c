import { expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { FIRST_NODES, startStudio } from './studio.ts'

/** Returns how many different copies of the matches the nodes have. A read at `ONE` repairs nothing. */
async function countCopies(admin: cassandra.Client, keyspace: string): Promise<number> {
  const copies = admin.hosts.values().map(async (host) => {
    const options = { host, consistency: cassandra.types.consistencies.one }
    const { rows } = await admin.execute(`SELECT match_id, version FROM ${keyspace}.matches`, [], options)
    return JSON.stringify(rows)
  })
  return new Set(await Promise.all(copies)).size
}

it('[CAS-3443] every match continues after a restore, although the nodes took their snapshots at different moves', async () => {
  await using stack = new AsyncDisposableStack()
  const { admin, openGame, backUpDuringPlay, restore, importOn } = await startStudio(stack)
  const matchIds = await backUpDuringPlay()

  await restore('game_restored', FIRST_NODES, async (step) => {
    await importOn(FIRST_NODES, step)
    expect(await countCopies(admin, 'game_restored')).toBeGreaterThan(1)
  })
  // Whether different copies break a match depends on timing, so the players alone would not always notice them.
  expect(await countCopies(admin, 'game_restored')).toBe(1)

  const game = await openGame('game_restored', matchIds)
  for (const moves of [4, 5, 6]) expect(await game.playTurn()).toEqual(matchIds.map(() => moves))
})

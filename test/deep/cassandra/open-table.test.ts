// Plays the recipe for an open table with the real client.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { connect } from '#src/client/index.ts'
import { emptyKeyspace } from '#support/cassandra/keyspaces.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

const RECIPES = readFileSync(join(import.meta.dirname, '../../../docs/build/recipes.md'), 'utf8')
const [, QUEUES = '', RULES = ''] =
  /## Run an open table.*?```json\n(.*?)```\s+```ts\n(.*?)```/s.exec(RECIPES) ?? []

it.each(['embedded', 'cassandra'])(
  '[TABLE-1, TABLE-2] eight players who arrive 150 ms apart at two servers fill four free seats, and one returns (%s)',
  async (store) => {
    await using stack = new AsyncDisposableStack()
    const keyspace = store === 'cassandra' ? await emptyKeyspace() : undefined
    stack.defer(() => keyspace?.drop())
    // A busy machine must not make a region too distant for a player.
    const MATCH_QUEUES = { table: { ...JSON.parse(QUEUES).table, latency_ms: [60_000, 60_000] } }
    const cluster = stack.use(new ProcessCluster({ ...keyspace?.env, MATCH_QUEUES }))
    writeFileSync(join(cluster.folder, 'rules.ts'), RULES)
    const { eu, us } = await cluster.addLocalServers()

    const games = await Promise.all(
      Array.from({ length: 10 }, async (_, index) => {
        const client = await connect(index % 2 === 0 ? eu.url : us.url)
        await eventually(
          'both regions are measured',
          () => client.regions.filter((one) => one.latencyMs).length === 2,
        )
        const game = await client.start(`player-${index}`, { region: index % 2 === 0 ? 'eu' : 'us' })
        stack.defer(() => game.disconnect())
        return game
      }),
    )
    const [first, second] = await Promise.all(games.slice(0, 2).map((game) => game.play('table')))
    const arrivals = await Promise.all(
      games.slice(2).map((game, index) => sleep(index * 150).then(() => game.play('table'))),
    )

    expect(second?.id).toBe(first?.id)
    const others = arrivals.filter(({ id }) => id !== first?.id)
    expect([others.length, new Set(others.map(({ id }) => id)).size]).toEqual([4, 1])

    for (const match of others) await match.leave()
    const index = arrivals.findIndex(({ id }) => id === first?.id)
    await arrivals[index]?.leave()
    const returned = await games[index + 2]?.play('table')
    expect([returned?.id, returned?.state]).toEqual([first?.id, expect.objectContaining({ chips: 10 })])
  },
)

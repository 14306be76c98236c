import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { connect } from '#src/client/index.ts'
import { testHosts, testKeyspace } from '#support/cassandra/keyspaces.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import type { Env } from '#support/server-process.ts'
import { startStudioServer, WEBHOOK_ENV } from '#support/studio-server.ts'

/** A move or an absence sets a timer, which ends the match. */
const RULES = `export function reduce(state, event, { nowMs }) {
  if (event.type === 'start') return { state: {} }
  if (event.type === 'timer') return { state, result: { cause: state.cause, lateMs: nowMs - state.dueAtMs } }
  const dueAtMs = nowMs + 15_000
  return { state: { cause: event.type, dueAtMs }, timerAtMs: dueAtMs }
}
export const view = () => null`

type Result = { cause: string; lateMs: number }

async function startStudio(cleanup: AsyncDisposableStack) {
  const keyspace = cleanup.adopt(await testKeyspace(), (held) => held.drop())
  const results: Result[] = []
  const receiver = cleanup.use(
    await startStudioServer((body: { data: { result: Result } }, response) => {
      results.push(body.data.result)
      response.end()
    }),
  )

  const duel = { teams: 2, team_size: 1, rules: './rules.js', away_seconds: 7, webhook: receiver.url }
  const cluster = cleanup.use(new ProcessCluster({ ...WEBHOOK_ENV, MATCH_QUEUES: { duel } }))
  writeFileSync(join(cluster.folder, 'rules.js'), RULES)
  const stores: Record<string, Env> = {
    embedded: {},
    cassandra: {
      STORAGE: 'cassandra',
      CASSANDRA_HOSTS: testHosts().join(),
      CASSANDRA_KEYSPACE: keyspace.name,
    },
  }

  async function play(url: string) {
    const client = await connect(url)
    const sessions = [await client.start('ann'), await client.start('bob')]
    const disconnectAll = () => {
      for (const session of sessions) session.disconnect()
    }
    cleanup.defer(disconnectAll)

    const [match] = await Promise.all(sessions.map((session) => session.play('duel')))
    await match?.move(1)
    return { disconnectAll }
  }
  return { cluster, stores, play, result: () => eventually('the result is delivered', () => results[0]) }
}

// The tests run concurrently, because they mostly wait.
describe('an unattended timer', () => {
  it.concurrent.each(['embedded', 'cassandra'])(
    '[RULES-800] ends an abandoned match on the %s store',
    async (store) => {
      await using cleanup = new AsyncDisposableStack()
      const { cluster, stores, play, result } = await startStudio(cleanup)
      const { disconnectAll } = await play((await cluster.addServer(stores[store])).url)
      disconnectAll()

      const { cause, lateMs } = await result()
      expect(cause).toBe('away')
      expect(lateMs).toBeLessThan(30_000)
    },
  )

  it.concurrent.each([
    ['embedded', 'cassandra'],
    ['cassandra', 'embedded'],
  ])(
    '[RULES-801] survives a shutdown and a move from the %s store to the %s store',
    async (store, otherStore) => {
      await using cleanup = new AsyncDisposableStack()
      const { cluster, stores, play, result } = await startStudio(cleanup)
      const server = await cluster.addServer(stores[store])
      const { disconnectAll } = await play(server.url)
      await server.stop()
      disconnectAll()

      expect(await cluster.run(['export', 'file'], stores[store])).toMatchObject({ status: 0 })
      expect(await cluster.run(['import', 'file'], stores[otherStore])).toMatchObject({ status: 0 })
      await cluster.addServer(stores[otherStore])

      const { cause, lateMs } = await result()
      expect(cause).toBe('move')
      expect(lateMs).toBeLessThan(30_000)
    },
  )
})

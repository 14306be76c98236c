import { expect, it } from '@jest/globals'
import { callApi } from '#support/call-api.ts'
import { emptyKeyspace } from '#support/cassandra/keyspaces.ts'
import { InProcessCluster, type Settings } from '#support/cluster.ts'

const USERS = ['ann', 'bob', 'cat', 'dan', 'eve']

async function countPrefixes(settings: Settings): Promise<number> {
  await using cluster = new InProcessCluster(settings)
  const server = await cluster.addServer()
  const starts = await Promise.all(USERS.map((id) => callApi(server, 'POST /game/start', { user_id: id })))
  return new Set(starts.map(({ body }) => body.session_id.slice(0, 8))).size
}

it('[CAS-1545] session IDs share a prefix only in the embedded store', async () => {
  await using keyspace = await emptyKeyspace()
  expect(await countPrefixes(keyspace.env)).toBe(USERS.length)
  expect(await countPrefixes({ STORAGE: 'embedded' })).toBeLessThan(USERS.length)
})

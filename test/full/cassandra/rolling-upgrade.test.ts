import { it } from '@jest/globals'
import { startCassandraStore } from '#support/load/cassandra-store.ts'
import { upgradeAndRollBack } from '../upgrade/rollout.ts'

it('[UPG-185] players keep playing through a rolling upgrade and a rollback on Cassandra', async () => {
  await using store = await startCassandraStore()
  await upgradeAndRollBack(store.env)
})

import { expect, it } from '@jest/globals'
import { keepAliveLeadMs } from '#src/backend/sessions/socket-keep-alive.ts'
import { bucketFor } from '#src/backend/storage/cassandra/sessions/active-list.ts'
import { createRepository, settingsOf } from './repository-fixture.ts'

const TTL_MS = 300_000

async function connectedSession() {
  const server = createRepository({ sessionSettings: settingsOf({ ttlMs: TTL_MS }) })
  const { repository, runtime, runToCompletion } = server
  const session = (await server.start('s1', { nowMs: runtime.wallNowMs() })).value?.session
  if (session?.status !== 'active') throw new Error('the session did not start')
  await runToCompletion((deadline) =>
    repository.keepAlive('s1', runtime.wallNowMs(), deadline, undefined, session, keepAliveLeadMs(TTL_MS)),
  )
  return { ...server, session }
}

it('[DEL-4] an erasure deletes a keep-alive that a socket has dated ahead', async () => {
  const { repository, tables, runToCompletion } = await connectedSession()
  expect((await tables.readKeepAlives(['s1'], 'quorum')).size).toBe(1)
  await runToCompletion((deadline) => repository.eraseUser('ann', deadline))
  expect((await tables.readKeepAlives(['s1'], 'quorum')).size).toBe(0)
})

it("the expiry sweep removes a stray list entry once its session's keep-alives have stopped", async () => {
  const { repository, tables, session, runtime, advance, runToCompletion } = await connectedSession()
  const isListed = async () => (await tables.readListRows(session, bucketFor(session))).isInActiveList

  // The exit is decided, but its derived rows are lost.
  const write = tables.write.bind(tables)
  tables.write = async () => {}
  await runToCompletion((deadline) => repository.exit('s1', runtime.wallNowMs(), deadline))
  tables.write = write
  await advance(TTL_MS + keepAliveLeadMs(TTL_MS))
  expect(await isListed()).toBe(true)

  const query = { region: 'eu', nowMs: runtime.wallNowMs(), graceMs: 0, limit: 10 }
  await runToCompletion((deadline) => repository.expireDue(query, deadline))
  expect(await isListed()).toBe(false)
})

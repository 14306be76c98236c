import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { hashId } from '#src/backend/players/player-row.ts'
import { withCassandraTransfer } from '#src/backend/storage/cassandra/transfer/transfer-store.ts'
import { runtime, testKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { callApi } from '#support/call-api.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { SECRET_RULES } from '#support/queues.ts'

let keyspace: TestKeyspace

beforeAll(async () => {
  keyspace = await testKeyspace()
})
afterAll(() => keyspace.drop())

const newCluster = () =>
  new InProcessCluster({
    ...keyspace.env,
    MATCH_QUEUES: { solo: { teams: 1, team_size: 1, rules: SECRET_RULES, async: true } },
  })

it('[BAD-2] [BAD-4] an operator finds an unreadable match in Cassandra, and releases its player by removing it', async () => {
  await using cluster = newCluster()
  const server = await cluster.addServer()
  const play = (userId: string) =>
    callApi(server, `PUT /game/players/${userId}/ticket`, { queue: 'solo', lobby: 'new' })
  const { match_id: matchId } = (await play('ann')).body.match
  await play('bob')

  const update = 'UPDATE KS.matches USING TTL 3600 SET version = 100, data = ? WHERE match_id = ? IF EXISTS'
  await keyspace.cql(update, ['{"status":"paused"}', matchId])
  await keyspace.cql(
    "INSERT INTO KS.match_log (bucket, key, value) VALUES ('a b', '0000', '[{') USING TTL 3600",
  )
  expect((await play('ann')).body).toMatchObject({ code: 'match_unsupported' })

  expect((await cluster.run(['doctor'])).stdout).toMatch(/^error +found 2 unreadable records/m)
  expect((await cluster.run(['records', 'list'])).stdout).toBe(`matches/${matchId}\nmatch_log/a%20b/0000\n`)
  expect(await cluster.run(['records', 'remove', 'matches', 'match_log'])).toMatchObject({ status: 0 })
  expect((await cluster.run(['doctor'])).stdout).toMatch(/^ok +every stored record is readable/m)

  expect(await callApi(server, 'DELETE /game/players/ann/ticket')).toMatchObject({ status: 200 })
  expect((await play('ann')).body).toMatchObject({ match: { status: 'running' } })
  expect(await callApi(server, 'GET /game/players/bob/ticket')).toMatchObject({ body: { status: 'matched' } })
})

it('[BAD-1] [BAD-2] an export names a session and a score that lack a column, and an operator removes them', async () => {
  await using cluster = newCluster()
  const server = await cluster.addServer()
  const { session_id: sessionId } = (await callApi(server, 'POST /game/start', { user_id: 'cat' })).body
  await callApi(server, 'PUT /game/players/cat', { score: 1 })
  await server.close()

  await keyspace.cql(
    "DELETE region FROM KS.user_sessions WHERE user_id = 'cat' AND session_id = ? IF EXISTS",
    [sessionId],
  )
  await keyspace.cql('DELETE player_id FROM KS.players WHERE player_hash = ?', [hashId('cat')])

  const { stdout } = await cluster.run(['export', 'file'])
  expect(stdout).toContain(`  sessions/${sessionId}\n  scores/${hashId('cat')}\n`)
  expect(await cluster.run(['import', 'file'], { STORAGE: 'embedded' })).toMatchObject({ status: 0 })

  expect(await cluster.run(['records', 'remove', 'sessions', 'scores'])).toMatchObject({ status: 0 })
  expect((await cluster.run(['records', 'list'])).stdout).not.toMatch(/sessions|scores/)
  const start = await callApi(await cluster.addServer(), 'POST /game/start', { user_id: 'cat' })
  expect(start.status).toBe(201)
})

it('[BAD-2] a score that replaces a damaged one survives the removal that was about to happen', async () => {
  await using cluster = newCluster()
  const server = await cluster.addServer()
  const save = () => callApi(server, 'PUT /game/players/dan', { score: 1, metadata: { level: 2 } })
  await save()
  await keyspace.cql("UPDATE KS.players SET metadata = '{' WHERE player_hash = ?", [hashId('dan')])

  const removed = await withCassandraTransfer(keyspace.options, 'inspect', runtime, async (store) => {
    for await (const record of store.inspect()) {
      if (record.kind !== 'unreadable' || record.name !== 'scores/dan') continue
      await save()
      await record.remove()
      return true
    }
    return false
  })
  expect(removed).toBe(true)
  expect((await callApi(server, 'GET /game/players/dan')).body).toMatchObject({
    score: 1,
    metadata: { level: 2 },
  })
})

it('[BAD-2] the removal of a match reports whether its conditional delete was applied', async () => {
  await (await keyspace.open()).close()
  await keyspace.cql(
    "INSERT INTO KS.matches (match_id, version, data) VALUES ('bad', 1, '{') IF NOT EXISTS USING TTL 3600",
  )

  const results: boolean[] = []
  await withCassandraTransfer(keyspace.options, 'inspect', runtime, async (store) => {
    for await (const record of store.inspect())
      if (record.kind === 'unreadable' && record.name === 'matches/bad')
        results.push(await record.remove(), await record.remove())
  })
  expect(results).toEqual([true, false])
})

it('[HTTP-28] a server is not ready while Cassandra serves its reads but rejects its lease', async () => {
  await using cluster = newCluster()
  const server = await cluster.addServer()
  const expectState = (state: string, canWrite: number) =>
    eventually(`the server's state is "${state}"`, async () => {
      expect((await callApi(server, 'GET /ready')).body.checks).toEqual({ server: state, store: 'ok' })
      return (await callApi(server, 'GET /metrics')).text.includes(
        `gamemesh_can_renew_lease{server_region="main"} ${canWrite}`,
      )
    })

  await keyspace.cql('ALTER TABLE KS.servers DROP entry')
  await expectState('cannot renew its lease', 0)
  await keyspace.cql('ALTER TABLE KS.servers ADD entry text')
  await expectState('ok', 1)
})

import { expect, it } from '@jest/globals'
import { formatMatchRow } from '#src/backend/storage/embedded/match-rows.ts'
import { callApi } from '#support/call-api.ts'
import { InProcessCluster, ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { SECRET_RULES } from '#support/queues.ts'
import { editFolder } from '#support/raw-folder.ts'
import { SHIFTED_CLOCK_FLAGS } from '#support/shifted-clock.ts'
import { readEmbeddedRows, tablesContaining } from '#support/stored-rows.ts'

/** In a key of 64 or more characters, lmdb-js reads these two control characters as the start of a number. */
const POOL = `${'a'.repeat(44)}\u0000\u0010${'b'.repeat(16)}`
const DAY_MS = 86_400_000
const MATCH_QUEUES = { daily: { teams: 2, team_size: 1, rules: SECRET_RULES, async: true } }

const newCluster = () => new ProcessCluster({ MATCH_QUEUES }, { nodeFlags: SHIFTED_CLOCK_FLAGS })

async function expectWorksAfterExpiry(cluster: ProcessCluster): Promise<void> {
  const server = await cluster.addServer({ CLOCK_OFFSET_MS: String(61 * DAY_MS) })
  const lobby = await callApi(server, 'PUT /game/players/bob/ticket', { queue: 'daily', lobby: 'new' })
  expect(lobby.body).toMatchObject({ match: { status: 'lobby' } })

  await server.stop()
  expect(tablesContaining(await readEmbeddedRows(cluster.dataDir), ['lobby daily'])).toEqual([])
}

it('[KEY-1] a pool with control characters breaks neither the export nor the expiry of its row', async () => {
  await using cluster = newCluster()
  await using today = new InProcessCluster({ MATCH_QUEUES, DATA_DIR: cluster.dataDir })
  const server = await today.addServer()
  await callApi(server, 'PUT /game/players/ann/ticket', { queue: 'daily', pool: POOL })
  await eventually('ann waits in a lobby', async () => {
    const { body } = await callApi(server, 'GET /game/players/ann/ticket')
    return body.match?.status === 'lobby'
  })
  await server.close()

  const exported = await cluster.run(['export', 'file'])
  expect(exported).toMatchObject({ status: 0, stdout: expect.not.stringContaining('unreadable') })
  expect(await cluster.run(['import', 'file'], { DATA_DIR: 'copy' })).toMatchObject({ status: 0 })
  await expectWorksAfterExpiry(cluster)
})

it('[BAD-3] a store in which such a key was not escaped recovers by itself', async () => {
  await using cluster = newCluster()
  await cluster.run(['settings', '--apply'])
  await editFolder(cluster.dataDir, (table) => {
    const key = ['match_values', `lobby daily ${POOL}`]
    const row = { version: 1, data: '{"matchId":"gone"}', expiresAtMs: Date.now() + 60 * DAY_MS }
    table('match-rows').putSync(key, formatMatchRow(row))
    table('match-expiry').putSync([row.expiresAtMs, ...key], '')
  })

  const { status, stdout } = await cluster.run(['export', 'file'])
  expect(status).toBe(0)
  expect(stdout).toContain(`omits 1 unreadable record\n  match_values/lobby%20daily%20${encodeURI(POOL)}\n`)
  await expectWorksAfterExpiry(cluster)
})

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from '@jest/globals'
import request from 'supertest'
import { eventually } from '#support/eventually.ts'
import { readEmbeddedRows, tablesContaining } from '#support/stored-rows.ts'
import {
  createUser,
  eraseDuringMatch,
  eraseWhilePlaying,
  startServers,
  withServers,
} from '#support/e2e/erasure-scenario.ts'
import { startSession } from '#support/e2e/live-server.ts'

const dataDir = mkdtempSync(join(tmpdir(), 'gamemesh-erasure-'))
afterAll(() => rmSync(dataDir, { recursive: true }))

it('[DEL-4, MATCH-35] an erasure leaves no trace of the user in the embedded store, except in matches', async () => {
  const variables = { STORAGE: 'embedded', DATA_DIR: dataDir }
  const [user, bystander] = await withServers(async (servers) => {
    const cluster = await startServers(servers, variables)
    return Promise.all([createUser(cluster, 'erased-user'), createUser(cluster, 'bystander')])
  })
  const tables = [
    'last-seen',
    'match-expiry',
    'match-rows',
    'players',
    'protected-metadata',
    'ranking',
    'regions',
    'relocations',
    'sessions',
    'users',
  ]
  expect(tablesContaining(await readEmbeddedRows(dataDir), user.ids)).toEqual(tables)

  const matchedId = await withServers(async (servers) => {
    const cluster = await startServers(servers, variables)
    await eraseWhilePlaying(cluster, user)
    return eraseDuringMatch(cluster)
  })
  const rows = await readEmbeddedRows(dataDir)
  expect(tablesContaining(rows, user.ids)).toEqual([])
  // Every ticket has an entry in `match-expiry` under its user's ID, so only the match is left.
  expect(tablesContaining(rows, [matchedId])).toEqual(['match-rows'])
  expect(tablesContaining(rows, bystander.ids)).toEqual(tables)
})

it('[DEL-6] a server deletes an ended session after SESSION_RETENTION_DAYS, and keeps an active one', () =>
  withServers(async (servers) => {
    const retentionMs = 864
    const { url } = await servers.addServer({ SESSION_RETENTION_DAYS: '0.00001' })
    const [activeId, endedId] = [await startSession(url, 'ann'), await startSession(url, 'bob')]
    const { body } = await request(url).post('/game/exit').send({ session_id: endedId }).expect(200)
    await eventually('the session is deleted', () =>
      request(url).get(`/game/sessions/${endedId}`).expect(404),
    )
    expect(Date.now()).toBeGreaterThanOrEqual(Date.parse(body.exited_at) + retentionMs)
    await request(url).get(`/game/sessions/${activeId}`).expect(200)
  }))

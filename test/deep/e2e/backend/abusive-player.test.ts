// A real process. The exact limits are tested on virtual time, in test/unit/backend/live/player-limits.test.ts.
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { callApi } from '#support/call-api.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { FeedClient, startSession } from '#support/e2e/live-server.ts'
import { PLAYER_KEY } from '#support/server-environment.ts'
import type { ServerProcess } from '#support/server-process.ts'

const MAX_SOCKETS = 8
const ACCOUNTS = Array.from({ length: 100 }, (_, index) => `account-${index}`)

const cluster = new ProcessCluster({ PLAYER_KEY, REQUEST_TIMEOUT_SECONDS: '60' })
let server: ServerProcess

beforeAll(async () => {
  server = await cluster.addServer()
})

afterAll(() => cluster.close())

async function openSockets(userId: string, count: number): Promise<FeedClient[]> {
  const headers = { authorization: `Bearer ${signPlayerToken(PLAYER_KEY, userId)}` }
  const sessionId = await startSession(server.url, userId, headers)
  const clients: FeedClient[] = []
  while (clients.length < count) {
    const client = new FeedClient(server.url, sessionId, { headers })
    await client.next('session')
    clients.push(client)
  }
  return clients
}

it("[LIVE-12] a player's ninth socket closes the oldest", async () => {
  const [oldest] = await openSockets('mallory', MAX_SOCKETS + 1)

  expect(await oldest?.ended).toMatch(/^4409/)
  const metrics = await (await fetch(`${server.url}/metrics`)).text()
  expect(metrics).toMatch(new RegExp(`^gamemesh_live_feeds\\S* ${MAX_SOCKETS}$`, 'm'))
})

it('[HTTP-45] a player who floods the server is disconnected, and other players are served', async () => {
  const [client] = await openSockets('trudy', 1)

  // The burst is within the limit of one socket, and costs several times the player's budget.
  for (let count = 0; count < 15; count++) client?.sendJson({ type: 'watch', players: ACCOUNTS })
  expect(await client?.ended).toMatch(/^4429 player_requests: /)

  const token = signPlayerToken(PLAYER_KEY, 'ann')
  expect(await callApi(server, 'POST /game/start', { user_id: 'ann' }, token)).toMatchObject({ status: 201 })
})

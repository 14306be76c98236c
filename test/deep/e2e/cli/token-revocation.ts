import { once } from 'node:events'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { WebSocket } from 'ws'
import { callApi } from '#support/call-api.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { FeedClient, startSession } from '#support/e2e/live-server.ts'
import { eventually } from '#support/eventually.ts'

const PLAYER_KEY = 'the secret of the login service 01'

const bearer = (token: string) => ({ authorization: `Bearer ${token}` })

/** Tests revocation with real commands and two real servers that share the store. */
export function testRevocation(storeVariables: () => Record<string, string>): void {
  let cluster: InProcessCluster

  beforeEach(() => {
    cluster = new InProcessCluster({ ...storeVariables(), PLAYER_KEY })
  })

  afterEach(() => cluster.close())

  async function token(...args: string[]): Promise<string> {
    const result = await cluster.run(['token', ...args])
    expect(result).toMatchObject({ status: 0, stderr: '' })
    return result.stdout.trim()
  }

  it('[ACC-2202] a revocation removes the regions that the token has registered', async () => {
    const main = await cluster.addServer()
    const region = { region: 'rogue', base_url: 'http://127.0.0.1:1', interval_seconds: 3_600 }
    const listRegions = async () => (await callApi(main, 'GET /game/regions')).body.regions
    await callApi(main, 'POST /api/regions/register', region, await token('leaked'))
    expect(await listRegions()).toEqual([{ region: 'rogue' }])

    await token('--revoke', 'leaked')
    await eventually('the region is removed', async () => (await listRegions()).length === 0)
  })

  it('[ACC-30, ACC-32] a revocation reaches both servers and closes their sockets', async () => {
    const { url: main } = await cluster.addServer()
    const { url: eu } = await cluster.addServer({ REGION: 'eu', MAIN_SERVER_URL: main })
    const statuses = (bearerToken: string) =>
      Promise.all(
        [main, eu].map(
          async (url) => (await fetch(`${url}/game/players`, { headers: bearer(bearerToken) })).status,
        ),
      )
    const [gameServer, operator, other] = await Promise.all([
      token('arena', '--role', 'game-server', '--expires', '30d'),
      token('ann'),
      token('lobby', '--role', 'game-server'),
    ])
    const sessionId = await startSession(main, 'alice', bearer(gameServer))
    const headerFeed = new FeedClient(main, sessionId, { headers: bearer(gameServer) })
    const otherFeed = new FeedClient(eu, sessionId, { headers: bearer(other) })
    const messageFeed = new FeedClient(eu, sessionId)
    messageFeed.socket.on('open', () => messageFeed.sendJson({ type: 'token', token: gameServer }))
    const consoleSocket = new WebSocket(`${eu.replace('http', 'ws')}/api/console`, {
      headers: bearer(operator),
    })
    const consoleClosed = once(consoleSocket, 'close')
    await once(consoleSocket, 'message')
    await Promise.all([headerFeed, messageFeed, otherFeed].map((feed) => feed.next('session')))

    await Promise.all([token('--revoke', 'arena'), token('--revoke', 'ann')])
    for (const { ended } of [headerFeed, messageFeed]) expect(await ended).toMatch(/^4401 .*revoked/)
    expect((await consoleClosed)[0]).toBe(4401)

    expect(await statuses(await token('arena', '--role', 'game-server'))).toEqual([200, 200])
    expect(await statuses(gameServer)).toEqual([401, 401])
    expect(await statuses(operator)).toEqual([401, 401])
    expect(await statuses(other)).toEqual([200, 200])
    expect(otherFeed.socket.readyState).toBe(WebSocket.OPEN)
    otherFeed.socket.close()
  })
}

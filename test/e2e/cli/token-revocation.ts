import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from '@jest/globals'
import { WebSocket } from 'ws'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/ports.ts'
import { FeedClient, startSession } from '../backend/live-server.ts'
import { type Running, runGamemesh } from '../gamemesh-process.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const MAX_REVOCATION_MS = 15_000

const bearer = (token: string) => ({ authorization: `Bearer ${token}` })

/** Tests revocation with real commands and two real servers that share the store. */
export function testRevocation(storeVariables: () => Record<string, string>): void {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-revocation-'))
  const servers: Running[] = []

  afterAll(async () => {
    for (const server of servers) server.signal('SIGKILL')
    await Promise.all(servers.map(({ finished }) => finished))
    rmSync(folder, { recursive: true })
  })

  const run = (args: string[], variables = {}) =>
    runGamemesh(args, { folder, environment: { ...storeVariables(), PLAYER_KEY, ...variables } })

  async function token(...args: string[]): Promise<string> {
    const result = await run(['token', ...args]).finished
    expect(result).toMatchObject({ status: 0, stderr: '' })
    return result.stdout.trim()
  }

  async function serve(port: number, variables = {}): Promise<string> {
    const url = `http://127.0.0.1:${port}`
    const settings = { HOST: '127.0.0.1', PORT: String(port), REQUEST_TIMEOUT_SECONDS: '30', ...variables }
    servers.push(run(['serve'], settings))
    await eventually('the server is ready', async () => (await fetch(`${url}/ready`)).ok || undefined)
    return url
  }

  it('[ACC-30, ACC-32] a revocation reaches both servers and closes their sockets within 15 s', async () => {
    const port = await freePorts(2)
    const main = await serve(port)
    const eu = await serve(port + 1, { REGION: 'eu', MAIN_SERVER_URL: main })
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
    const revokedAtMs = performance.now()
    for (const { ended } of [headerFeed, messageFeed]) expect(await ended).toMatch(/^4401 .*revoked/)
    expect((await consoleClosed)[0]).toBe(4401)
    expect(performance.now() - revokedAtMs).toBeLessThan(MAX_REVOCATION_MS)

    expect(await statuses(await token('arena', '--role', 'game-server'))).toEqual([200, 200])
    expect(await statuses(gameServer)).toEqual([401, 401])
    expect(await statuses(operator)).toEqual([401, 401])
    expect(await statuses(other)).toEqual([200, 200])
    expect(otherFeed.socket.readyState).toBe(WebSocket.OPEN)
    otherFeed.socket.close()
  })
}

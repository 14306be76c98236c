import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import type { AllocationRequest } from '#src/backend/matches/ports.ts'
import { InProcessCluster } from './cluster.ts'
import { eventually } from './eventually.ts'

const RULES = 'export const reduce = () => ({ state: 0, backfill: true }), view = () => null'
const DAILY_RULES = `export const view = () => null
export const reduce = (_state, _event, { players, nowMs }) =>
  ({ state: 0, turn: [players[0].userId], timerAtMs: nowMs + 86_400_000 })`

export type StudioCluster = Awaited<ReturnType<typeof startStudioCluster>>

/**
 * Starts a loopback server without authentication, and a studio's allocator and webhook receiver. The allocator fails
 * the first epoch of every match. The queue `scarce` has no capacity for a failover, and its webhook always fails.
 * The queue `full` never has capacity, `cards` has rules that open backfill, and the asynchronous `daily` gives its
 * host a day to move.
 */
export async function startStudioCluster() {
  const serverTokens = new Map<string, string>()
  const respond = async (request: IncomingMessage, response: ServerResponse) => {
    const body = (await json(request).catch(() => ({}))) as AllocationRequest
    if (request.url === '/allocate') {
      serverTokens.set(body.match_id, body.server_token)
      const isFull = body.queue === 'full' || (body.queue === 'scarce' && body.epoch > 2)
      response.statusCode = body.epoch === 1 ? 500 : isFull ? 429 : 200
    } else if (request.url === '/broken') response.statusCode = 500
    response.setHeader('content-type', 'application/json').end('{"server":{}}')
  }
  const studio = createServer((request, response) => void respond(request, response))
  await once(studio.listen(0, '127.0.0.1'), 'listening')
  const studioUrl = `http://127.0.0.1:${(studio.address() as AddressInfo).port}`
  const hosted = {
    teams: 2,
    team_size: 1,
    allocator: `${studioUrl}/allocate`,
    allocator_timeout_seconds: 10,
    allocation_wait_seconds: 600,
  }
  const cluster = new InProcessCluster({ MATCH_WEBHOOK_SECRET: Buffer.alloc(32, 7).toString('base64') })
  writeFileSync(join(cluster.folder, 'rules.mjs'), RULES)
  writeFileSync(join(cluster.folder, 'daily.mjs'), DAILY_RULES)
  const { url } = await cluster.addServer({
    MATCH_QUEUES: {
      arena: hosted,
      ranked: { ...hosted, webhook: `${studioUrl}/results` },
      scarce: { ...hosted, webhook: `${studioUrl}/broken` },
      full: hosted,
      cards: { teams: 4, team_size: 1, min_players: 2, rules: join(cluster.folder, 'rules.mjs') },
      daily: { teams: 2, team_size: 1, async: true, rules: join(cluster.folder, 'daily.mjs') },
      duel: { teams: 2, team_size: 1 },
      blitz: { teams: 2, team_size: 1, timeout_seconds: 1 },
    },
  })

  async function send(method: string, path: string, body?: object, token?: string) {
    const response = await fetch(`${url}/game/${path}`, {
      method,
      headers: { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) },
      ...(body && { body: JSON.stringify(body) }),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(text)
    return JSON.parse(text)
  }

  return {
    url,
    send,
    run: (...args: string[]) => cluster.run(args),
    /** Matches two players in a pool of their own, and returns the match ID. */
    async play(queue: string, ...userIds: [string, string]): Promise<string> {
      const paths = userIds.map((userId) => `players/${encodeURIComponent(userId)}/ticket`)
      for (const path of paths) await send('PUT', path, { queue, pool: userIds[0] })
      return eventually('the players are matched', async () => {
        const [ticket] = await Promise.all(paths.map((path) => send('GET', path)))
        return ticket.match?.match_id
      })
    },
    async openLobby(queue: string, host: string, guest: string): Promise<{ id: string; code: string }> {
      const { match } = await send('PUT', `players/${host}/ticket`, { queue, lobby: 'new' })
      await send('PUT', `players/${guest}/ticket`, { lobby: match.code })
      return { id: match.match_id, code: match.code }
    },
    /** Ends a match as its game server. */
    finish: (matchId: string, result: unknown) =>
      send('POST', `matches/${matchId}/end`, { result }, serverTokens.get(matchId)),
    async close(): Promise<void> {
      await cluster.close()
      studio.close()
    },
  }
}

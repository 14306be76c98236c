import type { IncomingMessage } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { createServer, loadConfig } from 'gamemesh'

// With several servers, keep this list in a database that they all read.
const bans = new Set<string>()

const server = await createServer(loadConfig(process.env), {
  routes(app, { allow, shedLoad, sessions }) {
    app.get('/game/profile', allow('player'), shedLoad, async (_req, res) => {
      const { caller, context } = res.locals
      // Without PLAYER_KEY the server is open, and callers are anonymous.
      if (caller.kind !== 'player') throw httpError(401, 'set PLAYER_KEY and send a player token')
      const recent = await sessions.listByUser({ userId: caller.userId, limit: 10 }, context)
      res.json({ user_id: caller.userId, recent_regions: recent.sessions.map(({ region }) => region) })
    })

    app.put('/api/bans/:userId', allow('operator'), async (req, res) => {
      const { userId } = req.params
      bans.add(userId)
      await removePlayer(userId, req)
      // A request that passed the hooks just before the ban can run for REQUEST_TIMEOUT_SECONDS, which is 5 by default.
      await sleep(6_000)
      await removePlayer(userId, req)
      res.status(204).end()
    })
  },

  // Tickets and chat do not need a session, so a ban must use each of these hooks.
  beforeStart: rejectIfBanned,
  beforeTicket: rejectIfBanned,
  beforeChat: rejectIfBanned,

  onSessionEvent({ type, session }) {
    server.log.info(`session ${type}`, { user_id: session.userId })
  },
})

await server.listen()
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void server.close())

function rejectIfBanned({ userId }: { userId: string }): void {
  if (bans.has(userId)) throw httpError(403, 'this account is banned')
}

/** Calls this server's HTTP API with the operator's token. */
async function removePlayer(userId: string, { socket, headers }: IncomingMessage) {
  const host = socket.localFamily === 'IPv6' ? `[${socket.localAddress}]` : socket.localAddress
  const api = `http://${host}:${socket.localPort}/game`

  async function call(method: string, path: string, body?: object) {
    const response = await fetch(api + path, {
      method,
      headers: { authorization: headers.authorization ?? '', 'content-type': 'application/json' },
      body: body ? JSON.stringify(body) : null,
    })
    const result = JSON.parse(await response.text())
    if (response.ok || ['ticket_not_found', 'already_matched'].includes(result.code)) return result
    throw new Error(`${method} ${path} failed: ${result.detail}`)
  }

  const id = encodeURIComponent(userId)
  // Cancel the ticket first, so that it cannot enter a match after the list is read.
  await call('DELETE', `/players/${id}/ticket`)
  for (const { match_id, status, removed } of (await call('GET', `/players/${id}/matches`)).matches)
    if (status !== 'ended' && !removed) await call('POST', `/matches/${match_id}/leave`, { user_id: userId })
  for (const { session_id } of (await call('GET', `/sessions?user_id=${id}&status=active`)).sessions)
    await call('POST', '/exit', { session_id })
}

function httpError(status: number, message: string): Error {
  return Object.assign(new Error(message), { status, expose: true })
}

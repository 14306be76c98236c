import { createServer, loadConfig } from 'gamemesh'

// With several servers, keep this list in a database that they all read.
const banned = new Set<string>()

const server = await createServer(loadConfig(process.env), {
  routes(app, { allow, shedLoad, sessions }) {
    app.get('/game/profile', allow('player'), shedLoad, async (_req, res) => {
      const { caller, context } = res.locals
      // Without PLAYER_KEY the server is open, and callers are anonymous.
      if (caller.kind !== 'player') throw httpError(401, 'set PLAYER_KEY and send a player token')
      const recent = await sessions.listByUser({ userId: caller.userId, limit: 10 }, context)
      res.json({ user_id: caller.userId, recent_regions: recent.sessions.map(({ region }) => region) })
    })

    app.put('/api/bans/:userId', allow('operator'), shedLoad, async (req, res) => {
      const { userId } = req.params
      const { context } = res.locals
      banned.add(userId)
      const active = await sessions.listByUser({ userId, status: 'active', limit: 200 }, context)
      for (const { sessionId } of active.sessions) await sessions.exit(sessionId, context)
      res.status(204).end()
    })
  },

  // A ticket does not need a session, so a ban must use both hooks.
  beforeStart: rejectIfBanned,
  beforeTicket: rejectIfBanned,

  onSessionEvent({ type, session }) {
    server.log.info(`session ${type}`, { user_id: session.userId })
  },
})

await server.listen()
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void server.close())

function rejectIfBanned({ userId }: { userId: string }): void {
  if (banned.has(userId)) throw httpError(403, 'this account is banned')
}

function httpError(status: number, message: string): Error {
  return Object.assign(new Error(message), { status, expose: true })
}

// The least that a server can do: it keeps each match in memory, and trusts the user ID in the URL.
import { type WebSocket, WebSocketServer } from 'ws'
import { deal, playCard, type State, view } from '../rules.ts'

const matches = new Map<string, { state: State; sockets: Map<string, WebSocket> }>()
const server = new WebSocketServer({ host: process.env['HOST'], port: Number(process.env['PORT']) })

server.on('connection', (socket, { url = '' }) => {
  const [, matchId = '', userId = ''] = url.split('/')
  const match = matches.get(matchId) ?? { state: deal(['0', '1']), sockets: new Map<string, WebSocket>() }
  matches.set(matchId, match)
  match.sockets.set(userId, socket)

  socket.on('message', (data: Buffer) => {
    if (!playCard(match.state, userId, JSON.parse(data.toString()))) return
    for (const [id, member] of match.sockets) member.send(JSON.stringify(view(match.state, id)))
  })
})

process.once('disconnect', () => process.exit())

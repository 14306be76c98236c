// The least that a durable server can do: it runs the rules, and syncs the state to disk before it sends the views.
import { createServer } from 'node:http'
import { type WebSocket, WebSocketServer } from 'ws'
import { deal, type Move, playCard, type State } from '../../play/rules.ts'
import { view } from '../rules.ts'
import { HOST, openDatabase, PLAYER_KEY, PORT } from './environment.ts'
import { authenticate, type Join } from './join.ts'

interface Match {
  readonly state: State
  readonly sockets: Map<string, WebSocket>
}

const { CASSANDRA_HOSTS } = process.env
const database = CASSANDRA_HOSTS
  ? await (await import('./cassandra.ts')).connect(CASSANDRA_HOSTS)
  : openDatabase()
const matches = new Map<string, Match>()
const webSockets = new WebSocketServer({ noServer: true })

function seat(socket: WebSocket, { matchId, userId }: Join): void {
  const match: Match = matches.get(matchId) ?? { state: deal(matchId.split('_')), sockets: new Map() }
  matches.set(matchId, match)
  match.sockets.set(userId, socket)

  async function play(move: Move): Promise<void> {
    if (!playCard(match.state, userId, move)) return
    await database.put(matchId, match.state)
    for (const [memberId, member] of match.sockets) member.send(JSON.stringify(view(match.state, memberId)))
  }

  socket.on('message', (data: Buffer) => {
    const { move } = JSON.parse(data.toString())
    if (move) play(move).catch(console.error)
    else socket.send('{"type":"pong"}')
  })
}

createServer((_request, response) => response.end())
  .on('upgrade', (request, socket, head) => {
    void authenticate(request.url ?? '', PLAYER_KEY).then((join) => {
      if (join) webSockets.handleUpgrade(request, socket, head, (webSocket) => seat(webSocket, join))
      else socket.destroy()
    })
  })
  .listen(Number(PORT), HOST)

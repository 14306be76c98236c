import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { WebSocket } from 'ws'
import { type Seat, Table } from '../table.ts'
import { startScript, type StartSystem } from './system.ts'

/** As often as Gamemesh's client pings in a match. */
const PING_INTERVAL_MS = 1_500

export const startWs: StartSystem = async (directory, stack) => {
  const server = await startScript('ws-server.ts', directory, stack)

  async function takeSeat(matchId: string, userId: string): Promise<Seat> {
    const socket = new WebSocket(`${server.url}/${matchId}/${userId}`)
    await once(socket, 'open')
    stack.defer(() => socket.terminate())

    const pings = stack.use(setInterval(() => socket.ping(), PING_INTERVAL_MS))
    socket.on('message', () => pings.refresh())
    return {
      send: (move) => socket.send(JSON.stringify(move)),
      onView: (listener) => socket.on('message', (data: Buffer) => listener(JSON.parse(data.toString()))),
    }
  }

  async function openTable(): Promise<Table> {
    const matchId = randomUUID()
    return new Table([await takeSeat(matchId, '0'), await takeSeat(matchId, '1')])
  }

  return { name: 'Bare `ws`', server, openTable }
}

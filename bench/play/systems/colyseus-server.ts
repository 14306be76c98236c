// Colyseus at its cheapest: plain messages instead of synchronized state, and its default pings.
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { deal, type Move, playCard, view } from '../rules.ts'

// Colyseus is installed in the working directory.
const require = createRequire(resolve('package.json'))
const { Room, Server } = require('@colyseus/core')
const { WebSocketTransport } = require('@colyseus/ws-transport')

class CardRoom extends Room {
  onCreate(): void {
    const state = deal(['0', '1'])
    // By default, every room checks for state changes every 50 ms.
    this.patchRate = 60_000

    this.onMessage('move', (sender: unknown, move: Move) => {
      if (!playCard(state, String(this.clients.indexOf(sender)), move)) return
      for (const [seat, client] of this.clients.entries()) client.send('view', view(state, String(seat)))
    })
  }
}

const server = new Server({ transport: new WebSocketTransport(), greet: false })
server.define('cards', CardRoom)
await server.listen(Number(process.env['PORT']), process.env['HOST'])

process.once('disconnect', () => process.exit())

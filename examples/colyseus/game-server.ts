// A Colyseus process that hosts one match and then exits.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { matchMaker, Server } from '@colyseus/core'
import { WebSocketTransport } from '@colyseus/ws-transport'
import { RaceRoom } from './race-room.ts'

const HOST = '127.0.0.1'

const [allocation] = await once(process, 'message')

// Only the allocator may create a room. Otherwise, a client could create one with its own tokens and state.
matchMaker.controller.exposedMethods = ['joinById']

const httpServer = createServer()
const server = new Server({ transport: new WebSocketTransport({ server: httpServer }), greet: false })
server.define('race', RaceRoom).on('dispose', () => void server.gracefullyShutdown())
await server.listen(0, HOST)

const { roomId } = await matchMaker.createRoom('race', allocation)
const { port } = httpServer.address() as AddressInfo
// Gamemesh forwards this object to the players.
process.send?.({ url: `ws://${HOST}:${port}`, room_id: roomId })

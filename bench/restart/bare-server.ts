// The least that a server can do after a restart. It has no store, tokens or timers, and echoes every message.
import { createServer } from 'node:http'
import { WebSocketServer } from 'ws'

const { HOST, PORT } = process.env
const server = createServer((_request, response) => response.end())

new WebSocketServer({ server }).on('connection', (socket) => {
  socket.on('message', (message) => socket.send(message, { binary: false }))
  socket.on('error', () => {})
})
server.listen({ host: HOST, port: Number(PORT), backlog: 4_096 })
process.on('disconnect', () => process.exit())

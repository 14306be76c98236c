// Loaded into each server with `--import`.
// It reports when the server listens, because a poll would wait behind the players.
import { subscribe } from 'node:diagnostics_channel'
import type { AddressInfo, Server } from 'node:net'

subscribe('tracing:net.server.listen:asyncEnd', (message) => {
  const { port } = (message as { server: Server }).server.address() as AddressInfo
  // A server binds its port several times within one event loop turn.
  if (port === Number(process.env['PORT'])) setImmediate(() => process.send?.({ listenedAt: Date.now() }))
})

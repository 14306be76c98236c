import { connect, Server } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterEach, expect, it, jest } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { type HttpServer, listen } from '#src/platform/http/listen.ts'
import { itNeeding } from '#support/needs.ts'

const HOST = '127.0.0.1'
const servers: HttpServer[] = []

afterEach(async () => {
  jest.restoreAllMocks()
  await Promise.all(servers.splice(0).map((server) => server.close(0)))
})

async function start(port: number, onConnection = () => {}): Promise<HttpServer> {
  const server = await listen((_req, res) => res.end('ok'), {
    host: HOST,
    port,
    log: silentLogger,
    onConnection,
  })
  servers.push(server)
  return server
}

/** Runs `intercept` instead of each `listen` with `reusePort`. */
function onReusePort(intercept: (server: Server, port: number, proceed: () => void) => unknown): void {
  const original = Reflect.get(Server.prototype, 'listen')
  jest.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server, options) {
    const proceed = () => original.call(this, options)
    if (options.reusePort) intercept(this, options.port, proceed)
    else proceed()
    return this
  })
}

itNeeding('Linux')('[HTTP-1400] accepts many connections in one event loop turn', async () => {
  let accepted = 0
  const { port } = await start(0, () => void (accepted += 1))
  const clients = Array.from({ length: 200 }, () => connect(port, HOST))

  const perTurn: number[] = []
  for (let total = 0; total < clients.length; total = accepted) {
    await nextTurn()
    perTurn.push(accepted - total)
  }
  for (const client of clients) client.destroy()
  expect(Math.max(...perTurn)).toBeGreaterThan(10)
})

it('[HTTP-1400] a second server on the same port fails', async () => {
  const { port } = await start(0)
  await expect(start(port)).rejects.toMatchObject({ code: 'EADDRINUSE' })
})

itNeeding('Linux')('[HTTP-1400] only one of two servers that start together gets the port', async () => {
  onReusePort((_server, port, proceed) => {
    jest.restoreAllMocks()
    return start(port).then(proceed)
  })
  await start(0)
  expect(new Set(servers.map(({ port }) => port)).size).toBe(2)
})

it('[HTTP-1400] serves on a system without reusePort', async () => {
  onReusePort((server) => setImmediate(() => server.emit('error', new Error('listen ENOTSUP'))))
  const { port } = await start(0)
  expect(await (await fetch(`http://${HOST}:${port}`)).text()).toBe('ok')
})

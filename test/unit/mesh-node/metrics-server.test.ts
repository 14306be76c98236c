import { once } from 'node:events'
import { type Socket, connect } from 'node:net'
import { afterEach, describe, it } from '@jest/globals'
import request from 'supertest'
import { silentLogger } from '#src/base/logger-port.ts'
import type { HttpServer } from '#src/platform/http/listen.ts'
import { listenForMetrics, MAX_SCRAPES } from '#src/mesh-node/server.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'

const idle: Socket[] = []
let server: HttpServer

async function serve(timeoutMs?: number): Promise<void> {
  const metrics = async () => ({ contentType: 'text/plain', text: 'a 1\n' })
  const deps = { runtime: systemRuntime(), log: silentLogger }
  server = await listenForMetrics({ host: '127.0.0.1', port: 0 }, metrics, deps, timeoutMs)
}

afterEach(() => {
  for (const socket of idle.splice(0)) socket.destroy()
  return server.close(0)
})

const api = () => request(`http://127.0.0.1:${server.port}`)

describe("a node's separate metrics port", () => {
  it('serves only the metrics', async () => {
    await serve()
    await api().get('/metrics').expect(200, 'a 1\n')
    await api().get('/members').expect(404)
    await api().post('/metrics').expect(405)
  })

  it('closes idle and stalled connections to make room for new ones', async () => {
    await serve(300)
    for (let index = 0; index < MAX_SCRAPES; index++) {
      const socket = connect(server.port, '127.0.0.1').on('error', () => {})
      idle.push(socket.pause())
      await once(socket, 'connect')
      if (index % 2 === 0) socket.write('GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n')
    }
    for (let count = 0; count < 20; count++) await api().get('/metrics').expect(200)
  })
})

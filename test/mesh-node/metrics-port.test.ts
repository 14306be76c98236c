import { once } from 'node:events'
import { type Socket, connect } from 'node:net'
import { afterEach, describe, expect, it } from '@jest/globals'
import { silentLogger } from '../../src/base/logger-port.ts'
import type { HttpServer } from '../../src/platform/http/listen.ts'
import { listenForMetrics, MAX_SCRAPES } from '../../src/mesh-node/server.ts'
import { systemRuntime } from '../../src/platform/system-runtime.ts'

const silent: Socket[] = []
let server: HttpServer

async function serve(timeoutMs?: number): Promise<void> {
  const read = async () => ({ contentType: 'text/plain', text: 'a 1\n' })
  const deps = { runtime: systemRuntime(), log: silentLogger }
  server = await listenForMetrics({ host: '127.0.0.1', port: 0 }, read, deps, timeoutMs)
}

afterEach(() => {
  for (const socket of silent.splice(0)) socket.destroy()
  return server.close(0)
})

const status = (path: string, method = 'GET') =>
  fetch(`http://127.0.0.1:${server.port}${path}`, { method }).then(
    (response) => response.status,
    () => 0,
  )

describe('the metrics port of a node', () => {
  it('[CTL-5] serves only the metrics', async () => {
    await serve()
    expect(await status('/metrics')).toBe(200)
    expect(await status('/members')).toBe(404)
    expect(await status('/metrics', 'POST')).toBe(405)
  })

  it('[CTL-10] evicts connections that send no request or never read', async () => {
    await serve(300)
    for (let index = 0; index < MAX_SCRAPES; index++) {
      const socket = connect(server.port, '127.0.0.1').on('error', () => {})
      silent.push(socket.pause())
      await once(socket, 'connect')
      if (index % 2 === 0) socket.write('GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n')
    }
    for (let count = 0; count < 20; count++) expect(await status('/metrics')).toBe(200)
  })
})

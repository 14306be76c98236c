import { mkdtempSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { freePorts } from '#support/ports.ts'
import { ENTRY, ServerProcess } from '#support/server-process.ts'

const OPEN_FILE_LIMIT = 600
const HEALTH = 'GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n'

const sockets: Socket[] = []
let folder: string
let server: ServerProcess

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy()
  await server.kill()
  rmSync(folder, { recursive: true })
})

async function startServer(settings: Record<string, string> = {}): Promise<void> {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-open-files-'))
  server = new ServerProcess({
    name: 'server',
    folder,
    args: [ENTRY, 'serve'],
    env: { HOST: '127.0.0.1', PORT: String(await freePorts(1)), STORAGE: 'embedded', ...settings },
    under: ['sh', '-c', `ulimit -n ${OPEN_FILE_LIMIT} && exec "$@"`, 'sh'],
  })
  await server.waitUntilReady()
}

/** Sends a request on a new connection, which stays open. Returns the status, or `dropped`. */
function send(request: string): Promise<string> {
  const socket = connect(server.port, '127.0.0.1').setEncoding('utf8')
  sockets.push(socket)
  socket.write(request)
  return new Promise((resolve) => {
    socket.once('data', (text: string) => resolve(text.split(' ')[1] ?? ''))
    socket.on('error', () => {}).once('close', () => resolve('dropped'))
  })
}

async function startSession(userId: string): Promise<string> {
  const response = await fetch(`${server.url}/game/start`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user_id: userId }),
  })
  return ((await response.json()) as { session_id: string }).session_id
}

const openWebSocket = (sessionId: string) =>
  send(
    `GET /game/sessions/${sessionId}/live HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
      'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n',
  )

itNeeding('Linux')(
  '[HTTP-1581] neither idle connections nor WebSockets use up a low limit on open files',
  async () => {
    await startServer()

    for (let index = 0; index < OPEN_FILE_LIMIT; index++) expect(await send(HEALTH)).toBe('200')

    const statuses: string[] = []
    for (let index = 0; index <= 108; index++)
      statuses.push(await openWebSocket(await startSession(`player-${index}`)))
    expect(statuses).toEqual([...Array.from({ length: 108 }, () => '101'), '503'])
    expect(await send(HEALTH)).toBe('200')

    await eventually('the evictions are logged', () => /too many connections/.test(server.log()))
    expect(server.log()).toMatch(/"limit":216,"remedy":"raise .*too many connections/)
    expect(server.log()).toMatch(/"remedy":"raise .*allows only 108 of the 16000 MAX_WEBSOCKETS/)
  },
)

itNeeding('Linux')(
  '[HTTP-1581] anonymous WebSockets that never finish closing do not lock out other clients',
  async () => {
    await startServer({ PLAYER_KEY: 'k'.repeat(32) })

    for (let index = 0; index < OPEN_FILE_LIMIT; index++)
      expect(await openWebSocket(crypto.randomUUID())).toBe('101')
    expect(await send(HEALTH)).toBe('200')
  },
)

import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls, createSecureContext } from 'node:tls'
import { inParallel } from '../../test/support/load/server-cluster.ts'
import type { Shape } from './shapes.ts'

/** Caddy signs its own certificate. */
const TLS = { secureContext: createSecureContext({ ecdhCurve: 'X25519' }), rejectUnauthorized: false }
const SOCKETS_PER_GUEST = 8
const TIMEOUT_MS = 30_000

interface Login {
  readonly sessionId: string
  readonly token?: string
}

export interface Target {
  /** The address of the server, or of its proxy. */
  readonly url: string
  readonly serverUrl: string
}

/** Opens the connections in advance, so that the server gets all of the input at once. */
export async function prepareFlood({ url, serverUrl }: Target, shape: Shape, count: number) {
  using stack = new DisposableStack()
  const { protocol, host, hostname, port } = new URL(url)
  const logins: Login[] = []
  while (shape.socket && logins.length < count) {
    const login = shape.socket === 'guest' ? await startGuestSession(serverUrl) : { sessionId: randomUUID() }
    logins.push(...Array.from({ length: SOCKETS_PER_GUEST }, () => login))
  }

  const sockets: Socket[] = []
  await inParallel(Array.from({ length: count }), async () => {
    const address = { host: hostname, port: Number(port) }
    const isSecure = protocol === 'https:'
    const socket = isSecure ? connectTls({ ...address, ...TLS }) : connect(address)
    sockets.push(stack.adopt(socket, () => socket.destroy()))
    await once(socket, isSecure ? 'secureConnect' : 'connect', { signal: AbortSignal.timeout(TIMEOUT_MS) })
    socket.on('error', () => {}).resume()
  })
  await inParallel([...sockets.entries()], async ([index, socket]) => {
    const login = logins[index]
    if (login) await upgrade(socket, host, login)
  })

  // Caddy serves only its own host name.
  const text = shape.bytes.toString('latin1').replaceAll('Host: localhost', `Host: ${host}`)
  const bytes = Buffer.from(text, 'latin1')
  function send(): void {
    for (const socket of sockets) socket.write(bytes)
  }

  return Object.assign(stack.move(), { send })
}

async function upgrade(socket: Socket, host: string, { sessionId, token }: Login): Promise<void> {
  const lines = [
    `GET /game/sessions/${sessionId}/live HTTP/1.1`,
    `Host: ${host}`,
    'Connection: Upgrade',
    'Upgrade: websocket',
    'Sec-WebSocket-Version: 13',
    `Sec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}`,
    ...(token ? [`Authorization: Bearer ${token}`] : []),
  ]
  socket.write(`${lines.join('\r\n')}\r\n\r\n`)
  const response = String(await once(socket, 'data', { signal: AbortSignal.timeout(TIMEOUT_MS) }))
  if (!response.startsWith('HTTP/1.1 101')) throw new Error(`a handshake was rejected:\n${response}`)
}

async function startGuestSession(url: string): Promise<Login> {
  const guest = await fetch(`${url}/game/guests`, { method: 'POST' })
  const { user_id: userId, token } = (await guest.json()) as { user_id: string; token: string }
  const session = await fetch(`${url}/game/start`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ user_id: userId }),
  })
  const { session_id: sessionId } = (await session.json()) as { session_id: string }
  return { sessionId, token }
}

// Plays the attacker's guests in their own thread, so that they do not delay the clients that are being measured.
import { randomUUID } from 'node:crypto'
import { on, once } from 'node:events'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { parentPort, workerData } from 'node:worker_threads'
import { Pool } from 'undici'
import { WebSocket } from 'ws'
import { type Account, type ClockPlayer, LONG_CLOCK_MS, startClockGame } from './clock-game.ts'

export type Transport = 'HTTP' | 'WebSocket'

const GAMES = 50
const MOVES_PER_GUEST = 12
const SOCKETS_PER_GUEST = 3

const url: string = workerData
const pool = new Pool(url)
const guests: (ClockPlayer & { readonly sockets: readonly WebSocket[] })[] = []

for (let game = 0; game < GAMES; game++) {
  const { host, guest } = await startClockGame(url, createGuest, LONG_CLOCK_MS)
  for (const player of [host, guest]) {
    const sockets = Array.from({ length: SOCKETS_PER_GUEST }, () => openSocket(player))
    guests.push({ ...player, sockets: await Promise.all(sockets) })
  }
}

parentPort?.on('message', (transport: Transport) => void flood(transport))
parentPort?.postMessage('ready', [])

async function flood(transport: Transport): Promise<void> {
  const responses = Array.from({ length: MOVES_PER_GUEST }, (_, count) =>
    guests.map((guest) =>
      transport === 'HTTP'
        ? postIllegalMove(guest)
        : sendIllegalMove(guest.sockets[count % SOCKETS_PER_GUEST], guest),
    ),
  ).flat()
  await nextTurn()
  parentPort?.postMessage('sent', [])
  parentPort?.postMessage(await Promise.all(responses), [])
}

async function createGuest(): Promise<Account> {
  const response = await fetch(`${url}/game/guests`, { method: 'POST' })
  const { user_id: userId, token } = (await response.json()) as { user_id: string; token: string }
  return { userId, token }
}

/** Resolves with the response's status. */
async function postIllegalMove({ token, match }: ClockPlayer): Promise<number> {
  const { statusCode, body } = await pool.request({
    method: 'POST',
    path: `/game/matches/${match.id}/moves`,
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ state_version: 0, move: 'illegal' }),
  })
  await body.dump()
  return statusCode
}

/** The real client sends one move at a time, so the flood needs its own sockets. */
async function openSocket({ sessionId, token }: ClockPlayer): Promise<WebSocket> {
  const socket = new WebSocket(`${url}/game/sessions/${sessionId}/live`, {
    headers: { authorization: `Bearer ${token}` },
  })
  await once(socket, 'open')
  return socket
}

/** Resolves with the problem's status, or with 0 if the server has closed the socket. */
async function sendIllegalMove(socket: WebSocket | undefined, { match }: ClockPlayer): Promise<number> {
  if (socket?.readyState !== WebSocket.OPEN) return 0
  const move = { match_id: match.id, update_id: randomUUID(), state_version: 0, move: 'illegal' }
  socket.send(JSON.stringify({ type: 'move', ...move }))

  for await (const [data] of on(socket, 'message', { close: ['close'] }))
    if (String(data).includes(move.update_id)) return JSON.parse(String(data)).problem.status
  return 0
}

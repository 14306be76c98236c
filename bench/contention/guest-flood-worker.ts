// Plays the attacker's guests in their own thread, so that they do not delay the clients that are being measured.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { parentPort, workerData } from 'node:worker_threads'
import { Pool } from 'undici'
import { type Account, type ClockPlayer, LONG_CLOCK_MS, startClockGame } from './clock-game.ts'

const GAMES = 50
const MOVES_PER_GUEST = 12

const url: string = workerData
const pool = new Pool(url)
const guests: ClockPlayer[] = []

for (let game = 0; game < GAMES; game++) {
  const { host, guest } = await startClockGame(url, createGuest, LONG_CLOCK_MS)
  guests.push(host, guest)
}

parentPort?.on('message', () => void flood())
parentPort?.postMessage('ready', [])

async function flood(): Promise<void> {
  const responses = Array.from({ length: MOVES_PER_GUEST }, () => guests.map(sendIllegalMove)).flat()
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
async function sendIllegalMove({ token, match }: ClockPlayer): Promise<number> {
  const { statusCode, body } = await pool.request({
    method: 'POST',
    path: `/game/matches/${match.id}/moves`,
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ state_version: 0, move: 'illegal' }),
  })
  await body.dump()
  return statusCode
}

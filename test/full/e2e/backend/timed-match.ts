// Measures from outside a server how long a match's clock has stood still.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect as connectSocket, type Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from '@jest/globals'
import { GRACE_MS } from '#src/backend/regions/outages/outages.ts'
import { connect, type GameSession } from '#src/client/index.ts'
import { ProcessCluster, type Settings } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import type { ServerProcess } from '#support/server-process.ts'

/** The state is the match time of the last event. */
const RULES = `export const reduce = (state, event, { nowMs }) => ({ state: nowMs })
export const view = (state) => state`

const FLOOD_CONNECTIONS = 4_000
const FLOOD_SOCKETS = 700
/**
 * The part of the turn that passes before a restart. It is longer than the margin, so a refund of it fails the test.
 */
const THINKING_MS = 10_000
/** A pause starts at the last lease renewal or probe before the fault. */
const MARGIN_MS = 3_000

export interface TimedMatch extends AsyncDisposable {
  readonly cluster: ProcessCluster
  readonly main: ServerProcess
  readonly servers: readonly ServerProcess[]
  /** Gives a player a socket, and leaves the server time to record it. */
  connect(): Promise<GameSession>
  /** Makes a move, and returns the bounds of the time by which match time lags the wall time. */
  move(): Promise<{ readonly minPausedMs: number; readonly maxPausedMs: number }>
}

/** Starts main, a server for each region, and a match whose players then use only HTTP. */
export async function startTimedMatch(
  settings: Settings,
  regions: readonly string[] = [],
): Promise<TimedMatch> {
  await using cleanup = new AsyncDisposableStack()
  const duel = { teams: 2, team_size: 1, rules: './rules.js' }
  const cluster = cleanup.use(new ProcessCluster({ ...settings, MATCH_QUEUES: { duel } }))
  writeFileSync(join(cluster.folder, 'rules.js'), RULES)
  const main = await cluster.addServer()
  const servers = [main]
  for (const region of regions) servers.push(await cluster.addRegion(main, region))

  const ann = await (await connect(main.url)).start('ann')
  const bob = await (await connect(main.url)).start('bob')
  const match = await ann.createLobby('duel')
  await bob.joinLobby(match.code ?? '')
  await match.start()
  for (const session of [ann, bob]) session.disconnect()

  async function tryMove() {
    const sentAtMs = Date.now()
    const response = await fetch(`${main.url}/game/matches/${match.id}/moves`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ user_id: 'ann', state_version: 0, move: 'pass' }),
    })
    const { state } = (await response.json()) as { state: number }
    return response.ok && { minPausedMs: sentAtMs - state, maxPausedMs: Date.now() - state }
  }

  async function connectBob() {
    const session = await (await connect(main.url)).start('bob')
    await sleep(THINKING_MS)
    return session
  }

  const move = () => eventually('the move is accepted', tryMove)
  return Object.assign(cleanup.move(), {
    cluster,
    main,
    servers,
    connect: connectBob,
    move,
  })
}

/** Repeats a request without a token on thousands of connections, while `work` runs. */
export async function duringFlood({ port }: ServerProcess, path: string, work: () => Promise<void>) {
  const get = (target: string) => `GET ${target} HTTP/1.1\r\nHost: localhost\r\n\r\n`
  const buffer = Buffer.alloc(256 * 1024)
  let responses = 0
  let hasStarted = false

  const open = () => {
    let remainingBytes = 0
    const callback = (length: number) => {
      if (remainingBytes <= 0) {
        const head = buffer.toString('latin1', 0, buffer.indexOf('\r\n\r\n') + 4)
        remainingBytes = head.length + Number(/content-length: (\d+)/i.exec(head)?.[1])
        responses += 1
      }
      remainingBytes -= length
      // The server paces pipelined requests, so the flood waits for the end of each response.
      if (hasStarted && remainingBytes <= 0) socket.write(get(path))
      return true
    }
    const socket: Socket = connectSocket({ host: '127.0.0.1', port, onread: { buffer, callback } })
    socket.on('error', () => {}).write(get('/health'))
    return socket
  }

  // A busy server accepts connections slowly, so all of them are opened first.
  const sockets = Array.from({ length: FLOOD_CONNECTIONS }, open)
  using cleanup = new DisposableStack()
  cleanup.defer(() => sockets.forEach((socket) => socket.destroy()))
  await eventually('every connection is open', () => responses === FLOOD_CONNECTIONS)
  hasStarted = true
  for (const socket of sockets) socket.write(get(path))
  await work()
}

/** Opens hundreds of WebSockets without a token, and sends 64 KiB of one-byte messages on each. */
export async function floodWithMessages({ port }: ServerProcess): Promise<void> {
  const handshake =
    `GET /game/sessions/${crypto.randomUUID()}/live HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n` +
    'Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n'
  // A final text frame with a length of one, a mask of zeros, and the letter "a"
  const frame = Buffer.from([0x81, 0x81, 0, 0, 0, 0, 0x61])
  const frames = Buffer.alloc(frame.length * 9_000, frame)

  const sockets = Array.from({ length: FLOOD_SOCKETS }, () =>
    connectSocket(port, '127.0.0.1').on('error', () => {}),
  )
  using cleanup = new DisposableStack()
  cleanup.defer(() => sockets.forEach((socket) => socket.destroy()))
  await Promise.allSettled(
    sockets.map((socket) => {
      socket.write(handshake)
      return once(socket, 'data')
    }),
  )
  for (const socket of sockets) socket.write(frames)
  await sleep(1_000)
}

/** Waits for the end of any grace period, and measures the pause. */
export async function measurePause(match: TimedMatch, cause: string) {
  await match.move()
  await sleep(GRACE_MS + 1_000)
  const pause = await match.move()
  console.log(`${cause}: the clock stood still for ${Math.max(0, pause.minPausedMs)} ms`)
  return pause
}

/** Restarts every server in the middle of a turn, while a player retries a move. */
export async function expectRestartRefund(match: TimedMatch, signal: 'stop' | 'kill', offMs: number) {
  await sleep(THINKING_MS)
  const signaledAtMs = Date.now()
  await Promise.all(match.servers.map((server) => server[signal]()))
  await sleep(offMs)
  await Promise.all([match.move(), ...match.servers.map(({ env }) => match.cluster.addServer(env))])
  const downtimeMs = Date.now() - signaledAtMs

  const { minPausedMs, maxPausedMs } = await measurePause(match, `${signal}, ${downtimeMs} ms of downtime`)
  expect(maxPausedMs).toBeGreaterThanOrEqual(offMs + GRACE_MS)
  expect(minPausedMs).toBeLessThan(downtimeMs + GRACE_MS + MARGIN_MS)
}

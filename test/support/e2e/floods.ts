// A benchmark imports this module, so it cannot use Jest's `expect`.
import assert from 'node:assert/strict'
import { readdirSync, statSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { WEB_ROOT } from '#src/platform/http/web-files.ts'
import { Wire } from './http-wire.ts'
import { readUsage } from './process-usage.ts'
import { ProcessCluster } from '../cluster.ts'
import { eventually } from '../eventually.ts'

const KEY = 'the secret of the login service 01'
export const PROTECTED = { PLAYER_KEY: KEY }
/** Other players send this many starts during an attack. */
const STARTS = 40
const START_INTERVAL_MS = 50
const LONG_HOLD_MS = 4_000
const MAX_GROWTH_MB = 200
const MAX_MEMORY_MB = 350
/** The attacker's connections that are open at the same time. */
const CONNECTIONS = 100

function startRequest(userId: string, token?: string): string {
  const body = JSON.stringify({ user_id: userId })
  const authorization = token === undefined ? '' : `Authorization: Bearer ${token}\r\n`
  const head = `POST /game/start HTTP/1.1\r\nHost: x\r\n${authorization}Content-Type: application/json`
  return `${head}\r\nContent-Length: ${body.length}\r\n\r\n${body}`
}

interface Attack {
  /** Sent on each connection. */
  readonly requests: string
  readonly readsResponses: boolean
  /** The attacker reconnects this long after the first response, or as soon as it notices that it was disconnected. */
  readonly holdMs: number
}

/** Returns a function that stops the attack. */
export function startAttack(port: number, { requests, readsResponses, holdMs }: Attack): () => void {
  const bytes = Buffer.from(requests)
  const sockets = new Set<Socket>()
  let isStopped = false
  const open = () => {
    if (isStopped) return
    const socket = connect(port, '127.0.0.1')
    let timer: NodeJS.Timeout | undefined
    // The wait for a response keeps the attack from outrunning a slow machine. A `readable` listener consumes nothing.
    socket.once(
      readsResponses ? 'data' : 'readable',
      () => (timer = setTimeout(() => socket.destroy(), holdMs)),
    )
    sockets.add(socket)
    socket.on('error', () => {})
    socket.on('close', () => {
      clearTimeout(timer)
      sockets.delete(socket)
      open()
    })
    socket.write(bytes)
  }
  for (let count = 0; count < CONNECTIONS; count++) open()
  return () => {
    isStopped = true
    for (const socket of sockets) socket.destroy()
  }
}

/** Returns the status of a start on a new connection. */
export async function sendStart(port: number, userId: string): Promise<number | undefined> {
  const wire = new Wire(port).write(startRequest(userId, signPlayerToken(KEY, userId)))
  const [response] = await wire.responses()
  wire.socket.destroy()
  return response?.status
}

/** The attack lasts until the other players have their responses, so a server that locks them out fails the test. */
export async function expectUnharmed(environment: Record<string, string>, attack: Attack) {
  await using cluster = new ProcessCluster({ REQUEST_TIMEOUT_SECONDS: '60', ...environment })
  const server = await cluster.addServer()
  await sendStart(server.port, 'warm-up')
  const before = readUsage(server)

  const stop = startAttack(server.port, attack)
  const starts = Array.from({ length: STARTS }, async (_, index) => {
    await delay(index * START_INTERVAL_MS)
    return sendStart(server.port, `player-${index}`)
  })
  assert.deepEqual(new Set(await Promise.all(starts).finally(stop)), new Set([201]))

  const { peakMb } = readUsage(server)
  const limitMb = Math.min(before.peakMb + MAX_GROWTH_MB, MAX_MEMORY_MB)
  assert.ok(peakMb < limitMb, `the peak memory grew from ${before.peakMb} to ${peakMb} MB`)
  await eventually(
    'all files and sockets are closed',
    () => readUsage(server).descriptors <= before.descriptors,
  )
}

/** Pipelines 20,000 start requests on each connection. */
export function startFlood(token?: string): Attack {
  return {
    requests: startRequest('mallory', token).repeat(20_000),
    readsResponses: true,
    holdMs: LONG_HOLD_MS,
  }
}

/** Requests the path `count` times on each connection, and never reads. */
export function unreadFlood(path: string, count: number, holdMs = LONG_HOLD_MS): Attack {
  return { requests: `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`.repeat(count), readsResponses: false, holdMs }
}

export function largestAsset(): string {
  const size = (name: string) => statSync(join(WEB_ROOT, 'assets', name)).size
  const [largest] = readdirSync(join(WEB_ROOT, 'assets')).toSorted((a, b) => size(b) - size(a))
  return `/assets/${largest}`
}

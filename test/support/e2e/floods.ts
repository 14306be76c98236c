import { readdirSync, statSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from '@jest/globals'
import { signPlayerToken } from '../../../src/backend/auth/player-tokens.ts'
import { WEB_ROOT } from '../../../src/platform/http/web-files.ts'
import { Wire } from './http-wire.ts'
import { readUsage, slowdown } from './process-usage.ts'
import { ProcessCluster } from '../cluster.ts'
import { eventually } from '../eventually.ts'

const KEY = 'the secret of the login service 01'
export const PROTECTED = { PLAYER_KEY: KEY }
const ATTACK_MS = 4_000
const START_INTERVAL_MS = 50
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
  /** The attacker reconnects after this time, or as soon as it notices that it was disconnected. */
  readonly holdMs: number
}

/** Returns a function that stops the attack. */
function startAttack(port: number, { requests, readsResponses, holdMs }: Attack): () => void {
  const bytes = Buffer.from(requests)
  const sockets = new Set<Socket>()
  let isStopped = false
  const open = () => {
    if (isStopped) return
    const socket = connect(port, '127.0.0.1')
    if (readsResponses) socket.resume()
    else socket.pause()
    const timer = setTimeout(() => socket.destroy(), holdMs)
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

/** The response time of a start on a new connection, or infinity if it fails. */
async function timeStart(port: number, userId: string): Promise<number> {
  const startedAtMs = performance.now()
  const wire = new Wire(port).write(startRequest(userId, signPlayerToken(KEY, userId)))
  const [response] = await wire.responses()
  wire.socket.destroy()
  return response?.status === 201 ? performance.now() - startedAtMs : Infinity
}

export async function expectUnharmed(environment: Record<string, string>, attack: Attack) {
  await using cluster = new ProcessCluster(environment)
  const server = await cluster.addServer()
  const { port } = server
  let stop: (() => void) | undefined
  try {
    await timeStart(port, 'warm-up')
    const before = readUsage(server)
    stop = startAttack(port, { ...attack, holdMs: attack.holdMs * slowdown(before) })
    const starts: Promise<number>[] = []
    for (const signal = AbortSignal.timeout(ATTACK_MS); !signal.aborted; await delay(START_INTERVAL_MS))
      starts.push(timeStart(port, `player-${starts.length}`))
    stop()
    const times = await Promise.all(starts)
    const after = readUsage(server)

    expect(after.peakMb - before.peakMb).toBeLessThan(MAX_GROWTH_MB)
    expect(after.peakMb).toBeLessThan(MAX_MEMORY_MB)
    const limitMs = 1_000 * slowdown(after, before)
    expect(times.filter((ms) => ms < limitMs).length / times.length).toBeGreaterThanOrEqual(0.9)
    await eventually(
      'all files and sockets are closed',
      () => readUsage(server).descriptors <= before.descriptors,
    )
  } finally {
    stop?.()
  }
}

/** Pipelines 20,000 start requests on each connection. */
export function startFlood(token?: string): Attack {
  return { requests: startRequest('mallory', token).repeat(20_000), readsResponses: true, holdMs: ATTACK_MS }
}

/** Requests the path `count` times on each connection, and never reads. */
export function unreadFlood(path: string, count: number, holdMs = ATTACK_MS): Attack {
  return { requests: `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`.repeat(count), readsResponses: false, holdMs }
}

export function largestAsset(): string {
  const size = (name: string) => statSync(join(WEB_ROOT, 'assets', name)).size
  const [largest] = readdirSync(join(WEB_ROOT, 'assets')).toSorted((a, b) => size(b) - size(a))
  return `/assets/${largest}`
}

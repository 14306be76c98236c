// Measures what a flood of finely divided input costs two players in a match.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { signPlayerToken } from '../../src/backend/auth/player-tokens.ts'
import { type Account, LONG_CLOCK_MS, startClockGame } from '../contention/clock-game.ts'
import { PLAYER_KEY } from '../contention/quiz.ts'
import type { Row } from '../matches/report.ts'
import { Device } from '../restart/device.ts'
import { prepareFlood } from './flood.ts'
import { startServer } from './server.ts'
import { type Shape, SHAPES } from './shapes.ts'

const REQUESTS = 1_200
/** One address may have 1,000. */
const WEBSOCKETS = 700
const MOVES = 16
/** Keeps each player within the limit of five moves per second. */
const THINKING_MS = 120
const TARGET = { moveMs: 1_000, growthMb: 150 }

export const ATTACKS = ['headers', 'frames'] as const

export async function measureAttack(
  checkout: string,
  name: keyof typeof SHAPES,
  hasProxy: boolean,
): Promise<Row> {
  const shape: Shape = SHAPES[name]
  const connections = shape.socket ? WEBSOCKETS : REQUESTS
  await using server = await startServer(checkout, hasProxy)
  const device = new Device(1, hasProxy)
  using game = await device.run(() => startClockGame(server.url, createAccount, LONG_CLOCK_MS))

  async function move(number: number): Promise<number> {
    const { match } = number % 2 === 0 ? game.host : game.guest
    const sentAtMs = performance.now()
    await device.run(() => match.move('pass'))
    return performance.now() - sentAtMs
  }

  // The first moves warm up the server.
  await move(0)
  await sleep(THINKING_MS)
  await move(1)

  const readMeter = await server.startMeter()
  using flood = await prepareFlood(server, shape, connections)
  flood.send()

  let moveMs = 0
  for (let number = 0; number < MOVES; number++) {
    moveMs = Math.max(moveMs, await move(number))
    await sleep(THINKING_MS)
  }
  const { cpuMs, growthMb } = await readMeter()

  return {
    scenario: `${shape.title} on ${connections} connections, ${hasProxy ? 'behind Caddy' : 'directly'}`,
    result: `The slowest move took ${seconds(moveMs)}. The server used ${seconds(cpuMs)} of CPU time and ${growthMb.toFixed(0)} MB more memory.`,
    values: { moveMs, cpuMs, growthMb },
    target: {
      description: `A move under ${seconds(TARGET.moveMs)}, and under ${TARGET.growthMb} MB`,
      isMet: moveMs < TARGET.moveMs && growthMb < TARGET.growthMb,
    },
  }
}

function createAccount(): Account {
  const userId = randomUUID()
  return { userId, token: signPlayerToken(PLAYER_KEY, userId) }
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(2)} s`
}

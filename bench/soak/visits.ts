import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { WebSocket } from 'ws'
import { errorMessage } from '../../src/base/errors.ts'
import type { GameSession } from '../../src/client/index.ts'
import type { ServerProcess } from '../../test/support/server-process.ts'
import { connectPlayer, startMatch } from '../play/players.ts'
import type { Table } from '../play/table.ts'

export const AWAY_SECONDS = 5
const VISIT_INTERVAL_MS = 250
const DROP_INTERVAL_MS = 500
const TURNS = 3
const THINKING_MS = 2_000

type Pair = readonly [GameSession, GameSession]

/**
 * Pairs of new players who arrive at a fixed rate, watch, play, score and leave. Meanwhile, random sockets are dropped.
 */
export class Visits implements Disposable {
  readonly counts = { started: 0, finished: 0, droppedSockets: 0 }
  readonly #servers: readonly ServerProcess[]
  readonly #sockets = new Set<WebSocket>()
  readonly #timers = new DisposableStack()

  constructor(servers: readonly ServerProcess[]) {
    this.#servers = servers
    trackSockets(this.#sockets)
    this.#timers.use(setInterval(() => void this.#visit(), VISIT_INTERVAL_MS))
    this.#timers.use(setInterval(() => this.#dropSocket(), DROP_INTERVAL_MS))
  }

  /** Stops new arrivals. The players who are present finish their visits. */
  [Symbol.dispose](): void {
    this.#timers.dispose()
  }

  async #visit(): Promise<void> {
    using stack = new DisposableStack()
    const connect = () => connectPlayer(pick(this.#servers), stack)
    this.counts.started++

    try {
      await playTogether([await connect(), await connect()])
      this.counts.finished++
    } catch (error) {
      console.error(`  A visit failed: ${errorMessage(error)}`)
    }
  }

  #dropSocket(): void {
    if (this.#sockets.size === 0) return
    pick([...this.#sockets]).terminate()
    this.counts.droppedSockets++
  }
}

async function playTogether(pair: Pair): Promise<void> {
  const [first, second] = pair
  first.watch([second.userId])
  second.watch(randomInt(10) === 0 ? 'top' : [first.userId])
  const table = await startMatch(pair)

  for (let turn = 0; turn < TURNS; turn++) {
    await table.move()
    // Scores rise with time, so new players keep entering the leaderboard.
    pick(pair).setScore(Math.round(Math.random() * performance.now()))
    await sleep(THINKING_MS)
  }

  await pick([finishMatch, abandonOpponent, abandonMatch])(pair, table)
}

async function finishMatch(pair: Pair, table: Table): Promise<void> {
  await table.move({ endsMatch: true })
  await Promise.all(pair.map((session) => session.exit()))
}

async function abandonOpponent([first, second]: Pair): Promise<void> {
  first.disconnect()
  await sleep(AWAY_SECONDS * 1_000 + THINKING_MS)
  await second.match?.leave()
  await second.exit()
}

async function abandonMatch(pair: Pair): Promise<void> {
  for (const session of pair) session.disconnect()
}

/** Makes the clients use `ws`, because the built-in WebSocket cannot drop a connection without a closing handshake. */
function trackSockets(open: Set<WebSocket>): void {
  class TrackedSocket extends WebSocket {
    constructor(url: string) {
      super(url)
      this.once('open', () => open.add(this))
      this.once('close', () => open.delete(this))
    }
  }
  Object.assign(globalThis, { WebSocket: TrackedSocket })
}

function pick<T>(items: readonly T[]): T {
  return items[randomInt(items.length)] as T
}

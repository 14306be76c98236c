// Real clients play on a real server whose event loop is saturated, although it has only a few players.
import { expect, it } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import { connect, type GameSession } from '#src/client/index.ts'
import { playerToken } from '#support/backend/match-fixture.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { FakeSocket, useFakeSockets } from './fake-socket.ts'
import { SlowServer } from './slow-server.ts'

const TIME_PER_MOVE_MS = 20_000
const MAX_THINKING_MS = 4_000

interface State {
  readonly seats: readonly string[]
  /** Every move, and `timeout` for each lost turn. */
  readonly turns: readonly string[]
}

/** The rules accept any move, so that they cannot hide one that is applied twice. */
const rules: Rules<State> = {
  reduce(state, event, { players, nowMs }) {
    const { seats, turns } = state ?? { seats: players.map(({ userId }) => userId), turns: [] }
    const timerAtMs = nowMs + TIME_PER_MOVE_MS
    if (event.type === 'start') return { state: { seats, turns }, timerAtMs }
    if (event.type !== 'move' && event.type !== 'timer') return { state: { seats, turns } }
    const turn = event.type === 'move' ? String(event.move) : 'timeout'
    return { state: { seats, turns: [...turns, turn] }, timerAtMs }
  },
  view: (state) => state,
}

/** Plays every other turn of a match, and records what a player would notice. */
class Player {
  readonly userId: string
  readonly sentMoves: string[] = []
  readonly waitsMs: number[] = []
  readonly errors: unknown[] = []
  readonly statuses: string[] = []
  turns: readonly string[] = []
  isPlaying = true
  session: GameSession<{ state: State }> | undefined

  constructor(url: string, userId: string) {
    this.userId = userId
    this.#play(url).catch((error) => this.errors.push(error))
  }

  async #play(url: string): Promise<void> {
    const client = await connect(url, { token: playerToken(this.userId) })
    this.session = await client.start<{ state: State }>(this.userId)
    const match = await this.session.play('duel')
    this.session.on('connection', ({ status }) => this.statuses.push(status))
    match.on('change', ({ state }) => (this.turns = state?.turns ?? []))

    while (this.isPlaying) {
      await new Promise((resolve) => setTimeout(resolve, Math.random() * MAX_THINKING_MS))
      if (match.state?.seats[this.turns.length % 2] !== this.userId) continue

      const move = `${this.userId} ${this.sentMoves.length}`
      const sentAtMs = Date.now()
      this.sentMoves.push(move)
      await match.move(move)
      this.waitsMs.push(Date.now() - sentAtMs)
    }
  }
}

useFakeSockets()

/** Ten players play for a minute on a server whose event loop has turns of `loopTurnMs`. */
async function playWhileSaturated(loopTurnMs: number) {
  const server = new SlowServer(testQueues({ rules: directRules(rules) }))
  const players = Array.from({ length: 10 }, (_, index) => new Player(server.url, `player${index}`))
  try {
    await server.pass(5_000)
    const [socketCount, requestCount] = [FakeSocket.all.length, server.requestCount]

    server.loopTurnMs = loopTurnMs
    await server.pass(60_000)
    server.loopTurnMs = 0
    for (const player of players) player.isPlaying = false
    await server.pass(10_000)

    return {
      players,
      newSockets: FakeSocket.all.length - socketCount,
      newRequests: server.requestCount - requestCount,
    }
  } finally {
    for (const { session } of players) session?.disconnect()
    server.close()
  }
}

it.each([1_500, 3_000])(
  '[LOAD-1710] ten players wait for turns of the event loop that take %d ms, and lose no turn and no move',
  async (loopTurnMs) => {
    const { players, newSockets, newRequests } = await playWhileSaturated(loopTurnMs)

    for (const { userId, turns, sentMoves, waitsMs, errors, statuses } of players) {
      expect([errors, statuses]).toEqual([[], ['live']])
      expect(turns).not.toContain('timeout')
      expect(turns.filter((turn) => turn.startsWith(`${userId} `))).toEqual(sentMoves)
      // Shows that the server was slow, and that play went on.
      expect(waitsMs.filter((ms) => ms > loopTurnMs).length).toBeGreaterThanOrEqual(3)
    }
    // The load begins without warning, so each player may open one spare socket before the first `busy` arrives.
    expect(newSockets).toBeLessThanOrEqual(10)
    expect(newRequests).toBe(0)
  },
)

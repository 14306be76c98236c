// An opponent's 100 guests flood a server with illegal moves in their own games, to run down a chess clock in another.
// The server runs on virtual time. `npm run bench -- contention clock` measures the same attacks on real time.
import { randomUUID } from 'node:crypto'
import { describe, expect, it } from '@jest/globals'
import { bearer, JSON_HEADERS } from '#support/backend/api-fixture.ts'
import { Client } from '#support/backend/feeds-fixture.ts'
import { guestToken, matchServer, playerToken } from '#support/backend/match-fixture.ts'
import * as clockRules from '#support/clock-rules.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'

const GAMES = 50
const MOVES_PER_GUEST = 24
const SOCKETS_PER_GUEST = 3
/**
 * Code takes no virtual time, so each event loop turn takes this long. A flood then takes over four seconds to drain.
 */
const TURN_MS = 30
const THINKING_MS = 300
/** The benchmark allows 2 seconds for six moves. */
const MAX_DELAY_MS = 2_000 / 6

const TRANSPORTS = ['HTTP', 'WebSocket'] as const
type Transport = (typeof TRANSPORTS)[number]
type Server = ReturnType<typeof matchServer>

/** Resolves with the result of `work`, and advances virtual time until then. */
async function finish<T>(server: Server, work: Promise<T>): Promise<T> {
  const state = { isSettled: false }
  const result = work.finally(() => (state.isSettled = true))
  while (!state.isSettled) await server.advance(1)
  return result
}

/** A socket that reports the status of each move. */
class MoveSocket extends Client {
  readonly #pending = new Map<string, (status: number) => void>()

  move(fields: object): Promise<number> {
    const updateId = randomUUID()
    this.say({ type: 'move', update_id: updateId, ...fields })
    return new Promise((resolve) => this.#pending.set(updateId, resolve))
  }

  override send(text: string): void {
    super.send(text)
    const { update_id: updateId, problem } = JSON.parse(text)
    this.#pending.get(updateId)?.(problem?.status ?? 200)
  }
}

async function createPlayer(server: Server, userId: string, token: string, lobby: object) {
  const http = serveInMemory(server.app)
  const headers = { host: 'localhost', ...bearer(token) }
  const request = (method: string, target: string, body: object) =>
    http.handle({ method, target, headers: { ...headers, ...JSON_HEADERS }, body: JSON.stringify(body) })

  const session = JSON.parse((await request('POST', '/game/start', { user_id: userId })).body)
  const { match } = JSON.parse((await request('PUT', `/game/players/${userId}/ticket`, lobby)).body)

  const sockets = Array.from({ length: SOCKETS_PER_GUEST }, () => new MoveSocket())
  for (const socket of sockets) {
    const target = `/game/sessions/${session.session_id}/live`
    const { accept } = await http.handle({ method: 'GET', target, headers, isUpgrade: true })
    socket.listener = accept?.(socket)
  }

  let moveCount = 0
  return {
    code: match.code as string,
    start: () => request('POST', `/game/matches/${match.match_id}/start`, {}),
    /** The state that the server has last sent to this player. */
    state: () => {
      const message = sockets[0]?.messages.findLast((sent) => sent['match'])
      return (message as { match: { state: clockRules.State } }).match.state
    },
    /** Resolves with the status of the response. */
    async move(transport: Transport, move = 'pass', matchId: string = match.match_id) {
      const fields = { state_version: 0, move }
      if (transport === 'HTTP')
        return (await request('POST', `/game/matches/${matchId}/moves`, fields)).status
      return sockets[moveCount++ % SOCKETS_PER_GUEST]?.move({ match_id: matchId, ...fields })
    },
  }
}

/** Starts a private game, in which the host moves first. */
async function startGame(server: Server, name: string, signToken: (userId: string) => string) {
  const join = (userId: string, lobby: object) => createPlayer(server, userId, signToken(userId), lobby)
  const host = await join(`${name}-a`, { queue: 'duel', lobby: 'new' })
  const guest = await join(`${name}-b`, { lobby: host.code })
  expect(await host.start()).toMatchObject({ status: 200 })
  return [host, guest] as const
}

/** Starts the attacked game, and the guests' games when half of its host's time has passed. */
async function prepareAttack() {
  const server = matchServer('protected', { queues: testQueues({ rules: directRules(clockRules) }) })
  const players = await finish(server, startGame(server, 'attacked', playerToken))
  await server.advance(clockRules.CLOCK_MS / 2)
  const games = Array.from({ length: GAMES }, (_, index) => startGame(server, `guest-${index}`, guestToken))
  const guests = (await finish(server, Promise.all(games))).flat()
  await server.advance(1_000)

  const { runtime } = server.appDeps
  const sleep = runtime.sleep.bind(runtime)
  runtime.sleep = (ms, signal) => sleep(ms === 0 ? TURN_MS : ms, signal)

  let backlog = 0
  /** Resolves when the server has read the whole flood. */
  async function flood(transport: Transport): Promise<void> {
    for (let count = 0; count < MOVES_PER_GUEST; count++)
      for (const guest of guests) {
        backlog += 1
        void guest.move(transport, 'illegal').then(() => (backlog -= 1))
      }
    await server.advance(0)
  }

  return { server, players, flood, backlog: () => backlog }
}

describe.each(TRANSPORTS)('during a flood over %s', (transport) => {
  it('[MATCH-242] a move 1 ms before the deadline is applied ahead of the timer and of the flood', async () => {
    const { server, players, flood, backlog } = await prepareAttack()
    const [victim] = players
    await server.advance(victim.state().turnStartedAtMs + clockRules.CLOCK_MS - 1 - server.nowMs())

    await flood(transport)
    expect(await finish(server, victim.move(transport))).toBe(200)
    expect(victim.state()).toMatchObject({ turn: 'attacked-b', leftMs: { 'attacked-a': 1 } })
    // Only each guest's first move goes ahead of the backlog, which starts as many in that time.
    expect(backlog()).toBeGreaterThan(2 * GAMES * (MOVES_PER_GUEST - 3))
  })

  it.each(['after their move', 'before their move', 'before two moves at once'] as const)(
    '[MATCH-242] that the opponent sends %s, a player loses at most a third of a second',
    async (timing) => {
      const { server, players, flood } = await prepareAttack()
      const [opponent, victim] = players

      if (timing !== 'after their move') await flood(transport)
      // A second move in flight waits in the backlog. A first one in the same match would take it along.
      if (timing === 'before two moves at once') void opponent.move(transport, 'illegal', randomUUID())
      expect(await finish(server, opponent.move(transport))).toBe(200)
      if (timing === 'after their move') await flood(transport)
      expect(victim.state().turn).toBe('attacked-b')

      await server.advance(THINKING_MS)
      const movedAtMs = server.nowMs()
      expect(await finish(server, victim.move(transport))).toBe(200)

      const spentMs = clockRules.CLOCK_MS - Number(victim.state().leftMs['attacked-b'])
      expect(spentMs - THINKING_MS).toBeLessThanOrEqual(MAX_DELAY_MS)
      expect(server.nowMs() - movedAtMs).toBeLessThanOrEqual(MAX_DELAY_MS)
    },
  )
})

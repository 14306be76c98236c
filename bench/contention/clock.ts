// One address floods a server with illegal moves in its own games, to run down an opponent's chess clock in another.
import { randomUUID } from 'node:crypto'
import { on, once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { signPlayerToken } from '../../src/backend/auth/player-tokens.ts'
import type { Row } from '../matches/report.ts'
import { Cluster } from '../../test/support/load/server-cluster.ts'
import { type Account, type ClockPlayer, LONG_CLOCK_MS, startClockGame } from './clock-game.ts'
import type { Game } from './clock-rules.ts'
import type { Transport } from './guest-flood-worker.ts'
import { PLAYER_KEY } from './quiz.ts'

const QUEUES = { clock: { teams: 2, team_size: 1, rules: join(import.meta.dirname, 'clock-rules.ts') } }
const MOVES = 6
const THINKING_MS = 300
const TARGET = { label: 'At most', costMs: 2_000 }
/** The server reads a flood's HTTP requests before it delivers a move that is right behind them. */
const BEHIND_HTTP_FLOOD = { label: 'Regression limit:', costMs: 3_700 }
/** Keeps the address within its limit of 1,000 requests per second. */
const FLOOD_INTERVAL_MS = 1_500
const SHORT_CLOCK_MS = 2_000
const LAST_MOMENT_MS = 600
/** A move that the server reads too late does not count, and is tried again in a new game. */
const MAX_GAMES = 3 * MOVES
const TURN_TIMEOUT_MS = 30_000

/** Plays the attacker's turn. */
type Attack = (move: () => Promise<unknown>, moveIllegally: () => Promise<unknown>) => Promise<unknown>
type GuestFlood = Awaited<ReturnType<typeof startGuestFlood>>

export async function* measureClock(): AsyncGenerator<Row> {
  await using cluster = new Cluster(tmpdir(), {})
  const { url } = await cluster.addServer({ PLAYER_KEY, GUESTS: 'true', MATCH_QUEUES: QUEUES })
  await using flood = await startGuestFlood(url)

  // The first flood opens the connections and warms up the server.
  await flood.send('HTTP')
  await flood.settle()

  const quietMs = await measureSpentTime(url, (move) => move())
  const sendRequests = () => flood.send('HTTP')
  const sendMessages = () => flood.send('WebSocket')
  const attacks: Record<string, [Attack, typeof TARGET]> = {
    'after their move': [(move) => move().then(sendRequests), TARGET],
    'just before their move': [(move) => sendRequests().then(move), BEHIND_HTTP_FLOOD],
    'just before their move, which follows an illegal one': [
      (move, moveIllegally) => sendRequests().then(() => Promise.all([moveIllegally(), move()])),
      BEHIND_HTTP_FLOOD,
    ],
    'on their sockets, after their move': [(move) => move().then(sendMessages), TARGET],
    'on their sockets, just before their move': [(move) => sendMessages().then(move), TARGET],
  }
  for (const [name, [attack, { label, costMs }]] of Object.entries(attacks)) {
    const spentMs = await measureSpentTime(url, attack, flood)
    yield {
      scenario: `The opponent's guests send 1,200 illegal moves ${name}`,
      result: `${MOVES} moves cost ${seconds(spentMs)} instead of ${seconds(quietMs)}: ${seconds(spentMs - quietMs)} more`,
      values: { spentMs, quietMs },
      target: {
        description: `${label} ${seconds(costMs)} more`,
        isMet: spentMs - quietMs <= costMs,
      },
    }
  }

  const statuses: number[] = []
  for (let game = 0; game < MAX_GAMES && statuses.length < MOVES; game++) {
    const { status, leftMs } = await moveAtLastMoment(url, flood)
    console.error(`  a move that was read with ${leftMs.toFixed(0)} ms left got ${status}`)
    if (leftMs > 0) statuses.push(status)
  }
  const lost = statuses.filter((status) => status !== 200).length
  yield {
    scenario: `A player moves ${LAST_MOMENT_MS} ms before the deadline during that flood`,
    result: `${lost} of ${statuses.length} moves that were read in time were lost`,
    values: { lost, readInTime: statuses.length },
    target: { description: `None of ${MOVES}`, isMet: lost === 0 && statuses.length === MOVES },
  }
}

/** Returns the time that the victim's clock loses in a game. */
async function measureSpentTime(url: string, attack: Attack, flood?: GuestFlood): Promise<number> {
  using game = await startClockGame(url, createAccount, LONG_CLOCK_MS)
  const { host: attacker, guest: victim } = game

  async function respond(): Promise<void> {
    await waitForTurn(victim)
    await sleep(THINKING_MS)
    await victim.match.move('pass')
  }

  const moveIllegally = () =>
    post(`${url}/game/matches/${attacker.match.id}/moves`, attacker.token, 'illegal')
  for (let move = 0; move < MOVES; move++) {
    await Promise.all([attack(() => attacker.match.move('pass'), moveIllegally), respond()])
    await flood?.settle()
  }
  const { players } = await waitForTurn(attacker)
  return LONG_CLOCK_MS - players[1].clockMs
}

/** Returns the move's status, and a lower bound on the time that was left when the server read the move. */
async function moveAtLastMoment(url: string, flood: GuestFlood) {
  using game = await startClockGame(url, createAccount, SHORT_CLOCK_MS)
  const { token, match } = game.host
  const { turnStartedAtMs } = await waitForTurn(game.host)
  // Without an outage, match time is this machine's wall time.
  const timeLeftMs = () => turnStartedAtMs + SHORT_CLOCK_MS - Date.now()

  // Opens the connection, because a busy server is slow to accept one.
  await post(`${url}/game/matches/${match.id}/moves`, token, 'illegal')
  await sleep(timeLeftMs() - LAST_MOMENT_MS - THINKING_MS)
  await flood.send('HTTP')
  await sleep(Math.max(0, timeLeftMs() - LAST_MOMENT_MS))

  let leftMs = -Infinity
  const status = await post(
    `${url}/game/matches/${match.id}/moves`,
    token,
    'pass',
    () => (leftMs = timeLeftMs()),
  )
  await flood.settle()
  return { status, leftMs }
}

/** The server sends `100 Continue` as it reads the body. The body does not wait for that, so it is already there. */
async function post(url: string, token: string, move: string, onRead = () => {}): Promise<number> {
  const headers = {
    authorization: `Bearer ${token}`,
    'content-type': 'application/json',
    expect: '100-continue',
  }
  const outgoing = request(url, { method: 'POST', headers }).on('continue', onRead)
  outgoing.end(JSON.stringify({ state_version: 0, move }))

  const [response]: IncomingMessage[] = await once(outgoing, 'response')
  await response?.toArray()
  return response?.statusCode ?? 0
}

async function startGuestFlood(url: string) {
  await using stack = new AsyncDisposableStack()
  const worker = stack.use(new Worker(new URL('guest-flood-worker.ts', import.meta.url), { workerData: url }))
  const messages = on(worker, 'message')
  await messages.next()

  /** Resolves when the flood has been sent. */
  async function send(transport: Transport): Promise<void> {
    worker.postMessage(transport, [])
    await messages.next()
  }

  /** Resolves when the whole flood has its responses, and the next one may begin. */
  async function settle(): Promise<void> {
    const statuses: number[] = (await messages.next()).value?.[0]
    const counts = Object.entries(Object.groupBy(statuses, String)).map(
      ([status, all]) => `${all?.length} got ${status}`,
    )
    console.error(`  of the flood's moves, ${counts.join(', ')}`)
    await sleep(FLOOD_INTERVAL_MS)
  }

  return Object.assign(stack.move(), { send, settle })
}

async function waitForTurn({ userId, match }: ClockPlayer): Promise<Game> {
  const { promise, resolve, reject } = Promise.withResolvers<Game>()
  const timer = setTimeout(() => reject(new Error('a player did not get the turn')), TURN_TIMEOUT_MS)
  const stopListening = match.on('change', ({ state }) => {
    if (state?.players[0].userId === userId) resolve(state)
  })
  return promise.finally(() => {
    clearTimeout(timer)
    stopListening()
  })
}

/** Such an account does not share the guests' limits, like a player at another address. */
function createAccount(): Account {
  const userId = randomUUID()
  return { userId, token: signPlayerToken(PLAYER_KEY, userId) }
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`
}

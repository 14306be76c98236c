// Counts what a client sends while it waits for a slow or busy server, or for a slow network.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect } from '@jest/globals'
import { MAX_VIEW_BYTES } from '#src/backend/matches/match-config.ts'
import { ATTEMPT_TIMEOUT_MS } from '#src/client/http.ts'
import { Cluster, DUEL, NO_PROCESSES } from '#support/conformance/cluster.ts'
import type { FaultyProxy } from '#support/e2e/faulty-proxy.ts'
import { isMoveResponse, type Message, type MessageEdit } from '#support/e2e/websocket-frames.ts'
import { SECRET_RULES, SIZED_RULES } from '#support/queues.ts'
import type { View } from '#support/secret-rules.ts'
import { stringOfBytes } from '#support/sized-rules.ts'
import { type Context, expectEarlyRetry, scenario, TIMER_SLACK_MS } from './scenario.ts'

const QUEUES = {
  duel: { ...DUEL, rules: SECRET_RULES },
  solo: { ...DUEL, teams: 1, rules: SIZED_RULES, max_state_kib: 64 },
}
const BUSY_MS = 4_000
const MAX_ATTEMPTS = 3
/** The scripts leave at least 500 ms for a round trip, which a few pauses of this length can use up. */
const MIN_PAUSE_MS = 150

const services = new AsyncDisposableStack()
let cluster: Cluster
let onlyServer: Cluster

beforeAll(async () => {
  cluster = services.use(await Cluster.start(QUEUES, NO_PROCESSES))
  onlyServer = services.use(await Cluster.startMainOnly(QUEUES, NO_PROCESSES))
})

afterAll(() => services.disposeAsync())

/** `edit` takes effect before the client connects. */
async function startMatch({ cleanup, join }: Context, servers = cluster, edit?: MessageEdit) {
  const pool = randomUUID()
  const network = await servers.openNetwork(cleanup)
  network.editMessages(edit)
  const [player, session] = await Promise.all([join(network.url), servers.startOpponent(cleanup)])
  const [, opponent] = await Promise.all([
    player.call('play', { queue: 'duel', pool }),
    session.play<{ state: View }>('duel', { pool }),
  ])

  const expectOneMove = async () => {
    await opponent.move('theirs')
    expect(opponent.state?.events.filter((event) => event === `move ${player.userId}`)).toHaveLength(1)
  }
  return { network, player, matchId: opponent.id, expectOneMove }
}

/** Notices a pause of this process, which runs the servers and the proxy. */
function watchPauses() {
  let tickedAtMs = performance.now()
  let longestGapMs = 0
  const tick = () => {
    longestGapMs = Math.max(longestGapMs, performance.now() - tickedAtMs)
    tickedAtMs = performance.now()
  }
  const timer = setInterval(tick, 10)

  return {
    hasPaused() {
      // Right after a pause, the timer may not have fired yet.
      tick()
      return longestGapMs >= MIN_PAUSE_MS
    },
    [Symbol.dispose]: () => clearInterval(timer),
  }
}

/**
 * If the machine pauses, a client is right to send a ping, a copy or a handshake, so a script checks the client's
 * traffic inside `unlessPaused`. If that check fails after a measured pause, the call returns false, and the script is
 * repeated once it has ended. Any other failure is final, because no pause excuses a lost or duplicated move.
 */
function despitePauses(
  script: (context: Context, unlessPaused: (check: () => void) => boolean) => Promise<string | void>,
) {
  return async (context: Context) => {
    for (let attempt = 1; ; attempt++) {
      using pauses = watchPauses()
      let mustRepeat = false
      const result = await script(context, (check) => {
        try {
          check()
        } catch (error) {
          mustRepeat = attempt < MAX_ATTEMPTS && pauses.hasPaused()
          if (!mustRepeat) throw error
        }
        return !mustRepeat
      })
      if (!mustRepeat) return result
    }
  }
}

/** Returns a list that receives the responses instead of the client. */
function holdMoveResponses(network: FaultyProxy): Message[] {
  const held: Message[] = []
  network.editMessages((message) => {
    if (!isMoveResponse(message)) return message
    held.push(message)
    return undefined
  })
  return held
}

function failNextMove(network: FaultyProxy): void {
  const problem = { status: 503, code: 'outcome_unknown', detail: 'The store is unavailable.' }
  network.editMessages((message) => {
    if (!isMoveResponse(message)) return message
    network.editMessages(undefined)
    return { type: 'move_failed', update_id: message['update_id'], problem }
  })
}

scenario(
  '[CLIENT-1720] Slow server: a move waits 7 s without a copy, a request or a new socket',
  despitePauses(async (context, unlessPaused) => {
    const { network, player, expectOneMove } = await startMatch(context)
    const held = holdMoveResponses(network)

    const move = player.call('move', { move: 'mine' })
    const response = await player.waitFor('the response', () => held[0])
    const sentAtMs = network.moves[0]?.atMs
    // With these, the socket stays alive even if a real pong would be late.
    await network.repeatMessage({ type: 'pong' }, ATTEMPT_TIMEOUT_MS + 2_000)

    unlessPaused(() => {
      expect(network.moves).toMatchObject([{ transport: 'socket' }])
      expect([network.requests(sentAtMs), network.sockets(sentAtMs)]).toEqual([[], []])
    })
    network.sendMessage(response)
    await move
    await expectOneMove()
  }),
)

scenario(
  '[CLIENT-1721] Busy server: gets no ping or new socket, and is left once it falls silent',
  despitePauses(async (context, unlessPaused) => {
    const { network, player } = await startMatch(context)
    const oldServer = network.sockets().at(-1)?.server
    // A ping from before the first `busy` may still be in flight.
    await network.repeatMessage({ type: 'busy' }, 500)

    const sinceMs = performance.now()
    const pingsAtMs: number[] = []
    network.editMessages((message) => {
      if (message['type'] === 'pong') pingsAtMs.push(performance.now())
      return network.sockets(sinceMs).length > 0 ? message : undefined
    })
    await network.repeatMessage({ type: 'busy' }, 2_000)
    const lastBusyAtMs = performance.now()
    network.sendMessage({ type: 'busy' })

    const socket = await player.waitFor('a new socket', () => network.sockets(sinceMs)[0])
    const hasWaited = unlessPaused(() => {
      expect(Math.min(socket.atMs, ...pingsAtMs) - lastBusyAtMs).toBeGreaterThan(BUSY_MS - TIMER_SLACK_MS)
      expect(socket.server).not.toBe(oldServer)
    })
    if (!hasWaited) return undefined

    await player.waitFor('a reconnect', () => player.history.slice(-2).join() === 'reconnecting,live')
    return `${((socket.atMs - lastBusyAtMs) / 1_000).toFixed(1)} s`
  }),
)

scenario(
  '[CLIENT-1941] Slow network: views of 64 KiB arrive at 400 kbit/s without a new socket',
  despitePauses(async ({ cleanup, join }, unlessPaused) => {
    const network = await cluster.openNetwork(cleanup)
    const player = await join(network.url)
    const ticket = { queue: 'solo', pool: randomUUID() }
    const move = { viewBytes: MAX_VIEW_BYTES }
    await player.call('play', ticket)
    await player.call('move', { move })

    const sinceMs = performance.now()
    network.delay(75)
    network.downlinkKbps = 400
    // `play` reads the ticket over HTTP, so two views share the link for almost 3 s. The score's response waits too.
    const [view] = await Promise.all([
      player.call('move', { move }),
      player.call('play', ticket),
      player.save(1),
    ])

    expect(view).toBe(stringOfBytes(MAX_VIEW_BYTES))
    unlessPaused(() => expect([network.sockets(sinceMs), player.history]).toEqual([[], ['live']]))
    return `${((performance.now() - sinceMs) / 1_000).toFixed(1)} s`
  }),
)

scenario('[CLIENT-1941] Slow network: a socket that fails during a download is replaced', async (context) => {
  const { network, player } = await startMatch(context)
  network.silence()
  network.sendMessage({ type: 'large_message' })

  await player.waitFor('a reconnect', () => player.history.slice(-2).join() === 'reconnecting,live')
})

scenario(
  '[CLIENT-1722] Failed move: is retried on the socket of the only server, and applied once',
  despitePauses(async (context, unlessPaused) => {
    const { network, player, expectOneMove } = await startMatch(context, onlyServer)
    failNextMove(network)

    await player.call('move', { move: 'mine' })

    const copy = { transport: 'socket', updateId: network.moves[0]?.updateId }
    unlessPaused(() => expect(network.moves).toMatchObject([copy, copy]))
    await expectOneMove()
  }),
)

scenario(
  '[CLIENT-667] Rate-limited move: is retried over HTTP after `retry_after`',
  despitePauses(async (context, unlessPaused) => {
    const problem = { status: 429, code: 'rate_limited', detail: 'Too many requests.' }
    const { network, player, expectOneMove } = await startMatch(context, cluster, (message) => {
      // On a loaded machine, the server sends `busy`, after which a client keeps its retries on the socket.
      if (message['type'] === 'busy') return undefined
      return isMoveResponse(message) ? { ...message, type: 'move_failed', problem, retry_after: 1 } : message
    })

    await player.call('move', { move: 'mine' })

    const [first, retry] = network.moves
    unlessPaused(() => {
      expect(network.moves).toMatchObject([
        { transport: 'socket' },
        { transport: 'http', updateId: first?.updateId },
      ])
      expect(Number(retry?.atMs) - Number(first?.atMs)).toBeGreaterThan(1_000 - TIMER_SLACK_MS)
    })
    await expectOneMove()
  }),
)

scenario(
  '[CLIENT-1720] Replaced socket: carries one copy of a move that keeps waiting',
  despitePauses(async (context, unlessPaused) => {
    const { network, player, expectOneMove } = await startMatch(context, onlyServer)
    const held = holdMoveResponses(network)
    network.silence()

    const move = player.call('move', { move: 'mine' })
    const response = await player.waitFor('the response', () => held[0])
    // Both the retry and the resend are due within this time.
    await sleep(1_000)

    unlessPaused(() => expect(network.moves).toMatchObject([{ transport: 'socket' }]))
    network.sendMessage(response)
    await move
    await expectOneMove()
  }),
)

scenario('[MATCH-281] End of an outage: a move is resent although a copy hangs over HTTP', (context) =>
  expectEarlyRetry(context, async () => {
    const { network, player, matchId, expectOneMove } = await startMatch(context)
    failNextMove(network)
    network.hangNext('/moves')
    const sentAtMs = performance.now()

    const move = player.call('move', { move: 'mine' })
    await player.waitFor('a second copy', () => network.moves[1])
    network.sendMessage({
      type: 'clock',
      match_id: matchId,
      now_ms: Date.now(),
      resumes_in_ms: 0,
      outage: false,
    })
    await move

    await expectOneMove()
    // A hedge would use HTTP.
    const resend = network.moves.slice(2).find(({ transport }) => transport === 'socket')
    return (resend?.atMs ?? Infinity) - sentAtMs
  }),
)

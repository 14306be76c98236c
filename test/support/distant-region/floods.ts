// Guests repeat each large read and write about as often as the limits on the number of requests allow.
import { setTimeout as sleep } from 'node:timers/promises'
import type { WebSocket } from 'ws'
import { MAX_OPEN_SEATS } from '#src/backend/matches/async/async-match.ts'
import {
  type DistantRegion,
  GUESTS,
  GUESTS_WITH_FULL_LISTS,
  GUESTS_WITH_LOGS,
  GUESTS_WITH_OLD_SESSIONS,
  type Player,
  SESSIONS_PER_LIST,
} from './distant-region.ts'

export interface Flood {
  readonly name: string
  readonly guestCount: number
  readonly intervalMs: number
  /**
   * The HTTP status, error code or type of socket message which shows that the server did the work. Defaults to 200.
   */
  readonly outcome?: number | string
  readonly closesSocket?: true
  readonly send: (region: DistantRegion, guest: Player, socket: WebSocket) => unknown
}

export const FLOODS: readonly Flood[] = [
  {
    name: 'watch 100 players',
    guestCount: 12,
    intervalMs: 600,
    outcome: 'players',
    send: (region, _, socket) => watchPlayers(socket, region.guests),
  },
  {
    name: 'watch 100 players',
    guestCount: GUESTS,
    intervalMs: 3_000,
    outcome: 'players',
    send: (region, _, socket) => watchPlayers(socket, region.guests),
  },
  {
    name: 'watch the leaderboard',
    guestCount: 12,
    intervalMs: 600,
    outcome: 'top',
    send: (_region, _, socket) => socket.send(JSON.stringify({ type: 'watch', players: 'top' })),
  },
  {
    name: 'read the leaderboard',
    guestCount: 12,
    intervalMs: 600,
    send: (region, guest) => region.send(guest, 'GET /game/players?limit=100'),
  },
  {
    name: 'read their metadata',
    guestCount: GUESTS,
    intervalMs: 170,
    send: (region, guest) => region.send(guest, `GET /game/players/${guest.userId}`),
  },
  {
    name: 'list their matches',
    guestCount: GUESTS_WITH_FULL_LISTS,
    intervalMs: 450,
    send: (region, guest) => region.send(guest, `GET /game/players/${guest.userId}/matches`),
  },
  {
    name: 'watch 50 matches',
    guestCount: GUESTS,
    intervalMs: 2_000,
    outcome: 'match',
    send(region, guest, socket) {
      const others = Array.from({ length: MAX_OPEN_SEATS - 1 }, () => region.nextMatchId())
      reopenMatches(socket, [guest.matchId, ...others])
    },
  },
  {
    name: 'spectate different matches',
    guestCount: 30,
    intervalMs: 200,
    send: (region, guest) => region.send(guest, `GET /game/matches/${region.nextMatchId()}/public`),
  },
  {
    name: 'read their match',
    guestCount: GUESTS,
    intervalMs: 170,
    send: (region, guest) => region.send(guest, `GET /game/matches/${guest.matchId}`),
  },
  {
    name: "read other players' matches",
    guestCount: GUESTS,
    intervalMs: 170,
    outcome: 'match_not_found',
    send: (region, guest) => region.send(guest, `GET /game/matches/${region.nextMatchId()}`),
  },
  {
    name: 'poll their ticket',
    guestCount: GUESTS,
    intervalMs: 170,
    send: (region, guest) => region.send(guest, `GET /game/players/${guest.userId}/ticket`),
  },
  {
    name: 'request one match too many',
    guestCount: GUESTS_WITH_FULL_LISTS,
    intervalMs: 220,
    outcome: 'too_many_matches',
    // The server reads all of the player's matches, finds that there are too many, and confirms that with a serial
    // read. The matches overdraw the shared address, so that last read is rejected as `rate_limited`. One guest has
    // their own address, and gets far enough to show that the requests are the expensive kind.
    send(region, guest) {
      const sender = guest === region.guests[0] ? { ...guest, address: '192.0.2.100' } : guest
      const ticket = { queue: 'solo', lobby: 'new', number: MAX_OPEN_SEATS + 1 }
      return region.send(sender, `PUT /game/players/${guest.userId}/ticket`, ticket)
    },
  },
  {
    name: 'list their sessions',
    guestCount: GUESTS_WITH_OLD_SESSIONS,
    intervalMs: 150,
    send: (region, guest) => region.send(guest, listSessions(guest)),
  },
  {
    name: 'abandon lists of their sessions',
    guestCount: GUESTS_WITH_OLD_SESSIONS,
    intervalMs: 150,
    // After one round trip, the server has requested the sessions' rows.
    send: (region, guest) => abandon(region, guest, listSessions(guest), 250),
  },
  {
    name: 'read a log',
    guestCount: GUESTS_WITH_LOGS,
    intervalMs: 200,
    send: (region, guest) => region.send(guest, `GET /game/matches/${guest.matchId}/log`),
  },
  {
    name: 'abandon reads of a log',
    guestCount: GUESTS_WITH_LOGS,
    intervalMs: 200,
    send: (region, guest) => abandon(region, guest, `GET /game/matches/${guest.matchId}/log`, 1_000),
  },
  {
    name: 'write large states',
    guestCount: GUESTS,
    intervalMs: 220,
    send: (region, guest) => region.move(guest),
  },
  {
    name: 'send illegal moves',
    guestCount: GUESTS,
    intervalMs: 220,
    outcome: 'illegal_move',
    send: (region, guest) => region.move(guest, 'illegal'),
  },
  {
    name: 'reconnect',
    guestCount: GUESTS,
    intervalMs: 1_100,
    outcome: 'session',
    closesSocket: true,
    send: reconnect,
  },
]

/** Resolves once the signal has aborted and all responses have arrived. Each guest keeps one socket open meanwhile. */
export async function runFlood(
  region: DistantRegion,
  { guestCount, intervalMs, send }: Flood,
  stop: AbortSignal,
) {
  using stack = new DisposableStack()
  const outcomes = new Set<unknown>()

  const flood = async (guest: Player) => {
    const socket = await region.openSocket(guest, stack)
    socket.on('message', (data: Buffer) =>
      outcomes.add(/"type":"(\w+)"/.exec(data.toString('utf8', 0, 40))?.[1]),
    )
    for (const outcome of await repeat(intervalMs, stop, () => send(region, guest, socket)))
      outcomes.add(outcome)
    return socket.readyState
  }
  const socketStates = new Set(await Promise.all(region.guests.slice(0, guestCount).map(flood)))
  return { outcomes, socketStates }
}

/** Calls `action` at a fixed rate, without waiting for its results, and returns them. */
export async function repeat<T>(intervalMs: number, signal: AbortSignal, action: () => T) {
  const results: Promise<Awaited<T> | string>[] = []
  while (!signal.aborted) {
    results.push(Promise.resolve(action()).catch(String))
    await sleep(intervalMs)
  }
  return Promise.all(results)
}

export function watchPlayers(socket: WebSocket, players: readonly Player[]): void {
  socket.send(JSON.stringify({ type: 'watch', players: players.map(({ userId }) => userId) }))
}

/** The server reads only the matches that are not open yet, so the first message closes them all. */
export function reopenMatches(socket: WebSocket, ids: readonly string[]): void {
  socket.send(JSON.stringify({ type: 'watch_matches', ids: [] }))
  socket.send(JSON.stringify({ type: 'watch_matches', ids }))
}

/**
 * A socket starts with the match of the player's ticket, which the server reads unless the player has another socket.
 */
async function reconnect(region: DistantRegion, guest: Player, firstSocket: WebSocket) {
  firstSocket.terminate()
  const socket = region.connect(guest).on('error', () => {})
  let hasSession = false
  socket.once('message', () => (hasSession = true))
  await sleep(1_000)
  socket.terminate()
  return hasSession && 'session'
}

function listSessions({ userId }: Player): string {
  return `GET /game/sessions?user_id=${userId}&limit=${SESSIONS_PER_LIST}`
}

/** Abandons most requests. The others show that the server accepts them. */
function abandon(region: DistantRegion, guest: Player, line: string, afterMs: number) {
  return region.send(guest, line, undefined, Math.random() < 0.9 ? AbortSignal.timeout(afterMs) : undefined)
}

import { randomUUID } from 'node:crypto'
import type cassandra from 'cassandra-driver'
import { WebSocket } from 'ws'
import { hasStarted } from '#src/backend/matches/match.ts'
import { findMember } from '#src/backend/matches/roster.ts'
import { eventually } from './eventually.ts'

const REQUEST_TIMEOUT_MS = 20_000
const RECONNECT_DELAY_MS = 200

export interface SeenMatch {
  readonly match_id: string
  readonly teams: readonly (readonly string[])[]
}

/** Sends a request to an open cluster and returns the response body. Retries connection failures, 429 and 5xx. */
export async function sendWithRetries(method: string, url: string, body?: object) {
  const { status, json } = await eventually(`a response to ${method} ${url}`, async () => {
    const response = await fetch(url, {
      method,
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
      ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
    })
    const result = { status: response.status, json: JSON.parse(await response.text()) }
    return result.status < 500 && result.status !== 429 ? result : undefined
  })
  if (status >= 400) throw new Error(`${method} ${url} returned ${status}: ${JSON.stringify(json)}`)
  return json
}

/** A player with a session and a live feed. If the feed closes, the player connects to the next server. */
export class WaitingPlayer implements Disposable {
  readonly userId: string
  /** Every match that a feed has announced, by ID. */
  readonly matches = new Map<string, SeenMatch>()
  /** When the first match was announced, from `performance.now()`. */
  matchedAtMs: number | undefined
  readonly #sessionId: string
  readonly #firstMatch = Promise.withResolvers<number>()
  /** Resolves with `matchedAtMs`. */
  readonly matched = this.#firstMatch.promise
  #urls: readonly string[]
  #socket: WebSocket | undefined
  #reconnect: NodeJS.Timeout | undefined

  /** Starts a session at the first server and opens its feed. */
  static async connect(urls: readonly string[], userId: string = randomUUID()): Promise<WaitingPlayer> {
    const session = await sendWithRetries('POST', `${urls[0]}/game/start`, { user_id: userId })
    return new WaitingPlayer(urls, userId, session.session_id)
  }

  private constructor(urls: readonly string[], userId: string, sessionId: string) {
    this.userId = userId
    this.#sessionId = sessionId
    this.#urls = urls
    this.moveTo(urls)
  }

  /** Creates the player's first ticket. */
  async play(ticket: object = {}): Promise<void> {
    const url = `${this.#urls[0]}/game/players/${this.userId}/ticket`
    await sendWithRetries('PUT', url, { queue: 'duel', number: 1, ...ticket })
  }

  /** Opens another feed for the same session, as a second browser tab would. */
  openTab(url: string): WaitingPlayer {
    return new WaitingPlayer([url], this.userId, this.#sessionId)
  }

  /** Replaces the feed with one at the first of these servers. */
  moveTo(urls: readonly string[]): void {
    this[Symbol.dispose]()
    this.#urls = urls
    this.#socket = new WebSocket(`${urls[0]?.replace('http', 'ws')}/game/sessions/${this.#sessionId}/live`)
      .on('error', () => {})
      .on('close', () => {
        const rotated = [...urls.slice(1), ...urls.slice(0, 1)]
        this.#reconnect = setTimeout(() => this.moveTo(rotated), RECONNECT_DELAY_MS)
      })
      .on('message', (data: Buffer) => {
        const { match } = JSON.parse(data.toString())
        if (!match) return
        this.matches.set(match.match_id, match)
        this.matchedAtMs ??= performance.now()
        this.#firstMatch.resolve(this.matchedAtMs)
      })
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#reconnect)
    this.#socket?.removeAllListeners('close').terminate()
  }
}

/** Waits until every player has been matched. */
export async function allMatched(players: readonly WaitingPlayer[]): Promise<void> {
  await eventually(
    'every player is matched',
    () => players.every(({ matches }) => matches.size > 0) || undefined,
  )
}

/** Checks the rows of the `matches` table: each player must be in exactly one started match, and must have seen it. */
export function matchErrors(
  players: readonly WaitingPlayer[],
  rows: readonly cassandra.types.Row[],
): string[] {
  const started = rows.map((row) => JSON.parse(row['data'])).filter(hasStarted)
  return players.flatMap(({ userId, matches }) => {
    const stored = started.filter((match) => findMember(match, userId)).map(({ matchId }) => matchId)
    const seen = [...matches.keys()]
    const isCorrect = stored.length === 1 && String(seen) === String(stored)
    return isCorrect ? [] : `${userId} is in the matches [${String(stored)}] and saw [${String(seen)}]`
  })
}

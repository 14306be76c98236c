import { setTimeout as sleep } from 'node:timers/promises'
import { signPlayerToken } from '../../src/backend/auth/player-tokens.ts'
import { PLAYER_KEY, type QuizTable } from './quiz.ts'

/** This stays just within a player's rate limit. */
const REQUESTS_PER_SECOND = 47.5

type Request = readonly [method: string, path: string, body?: object]

export interface Flood {
  readonly userId: string
  /** Returns the requests that the flood alternates between. */
  readonly requests: () => readonly Request[]
}

export function ticketFlood(userId: string): Flood {
  const path = `/game/players/${userId}/ticket`
  return {
    userId,
    requests: () => [
      ['PUT', path, { queue: 'quiz' }],
      ['DELETE', path],
    ],
  }
}

/** The last player sends legal moves, illegal moves and reads. */
export function matchFlood({ players, host }: QuizTable): Flood {
  const { userId, match } = players.at(-1) ?? host
  const path = `/game/matches/${match.id}`
  return {
    userId,
    requests: () => [
      ['POST', `${path}/moves`, { state_version: 0, move: match.state?.round }],
      ['POST', `${path}/moves`, { state_version: 0, move: 'illegal' }],
      ['GET', path],
    ],
  }
}

/** Sends a burst of requests to each server at every interval, until the result is disposed of. */
export function startFlood(
  { userId, requests }: Flood,
  urls: readonly string[],
  intervalMs: number,
): AsyncDisposable {
  const headers = {
    authorization: `Bearer ${signPlayerToken(PLAYER_KEY, userId)}`,
    'content-type': 'application/json',
  }
  const responses: Promise<unknown>[] = []
  const stop = new AbortController()

  function send(url: string, [method, path, body]: Request): void {
    const sent = fetch(url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) })
    responses.push(sent.then((response) => response.arrayBuffer()).catch(() => {}))
  }

  async function run(): Promise<void> {
    const length = Math.floor((REQUESTS_PER_SECOND * intervalMs) / 1_000)
    while (!stop.signal.aborted) {
      const burst = Array.from({ length }, requests).flat().slice(0, length)
      for (const request of burst) for (const url of urls) send(url, request)
      await sleep(intervalMs)
    }
    await Promise.all(responses)
  }

  const finished = run()
  return {
    [Symbol.asyncDispose]() {
      stop.abort()
      return finished
    },
  }
}

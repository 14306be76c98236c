import { Worker } from 'node:worker_threads'
import { signPlayerToken } from '../../src/backend/auth/player-tokens.ts'
import { PLAYER_KEY, type QuizTable } from './quiz.ts'

type Request = readonly [method: string, path: string, body?: object]

export interface Flood {
  readonly userId: string
  /** The flood alternates between these requests. */
  readonly requests: readonly Request[]
}

export interface FloodPlan extends Pick<Flood, 'requests'> {
  readonly token: string
  readonly urls: readonly string[]
  readonly intervalMs: number
}

/** These requests never reach the store, so they show what a flood costs in CPU time alone. */
export function invalidFlood(userId: string): Flood {
  return { userId, requests: [['PUT', `/game/players/${userId}/ticket`, { queue: 'missing' }]] }
}

export function ticketFlood(userId: string): Flood {
  const path = `/game/players/${userId}/ticket`
  return {
    userId,
    requests: [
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
    requests: [
      ['POST', `${path}/moves`, { state_version: 0, move: 'wave' }],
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
  const workerData: FloodPlan = { token: signPlayerToken(PLAYER_KEY, userId), requests, urls, intervalMs }
  return new Worker(new URL('flood-worker.ts', import.meta.url), { workerData })
}

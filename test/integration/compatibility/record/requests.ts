import { createSigner } from 'fast-jwt'
import type { HttpRequest } from '../connection.ts'

export const SETTINGS = {
  PLAYER_KEY: 'this player key is for tests only',
  MATCH_WEBHOOK_SECRET: Buffer.from('this webhook secret is for tests only').toString('base64'),
  GUESTS: 'true',
}

const TOKEN_EXPIRY_SECONDS = 4_000_000_000

export interface Player {
  readonly userId: string
  readonly token: string
}

/** Signs a token, as a studio's login service does. */
export function player(userId: string): Player {
  const sign = createSigner({ key: SETTINGS.PLAYER_KEY, noTimestamp: true })
  return { userId, token: sign({ sub: userId, exp: TOKEN_EXPIRY_SECONDS }) }
}

export function request({ token }: Pick<Player, 'token'>, route: string, body?: object): HttpRequest {
  return { route, token, body }
}

export function startSession(who: Player, region?: string): HttpRequest {
  const headers = { 'idempotency-key': 'first-launch' }
  return { ...request(who, 'POST /game/start', { user_id: who.userId, region }), headers }
}

export function putTicket(who: Player, body: object): HttpRequest {
  return request(who, `PUT /game/players/${who.userId}/ticket`, { number: 1, ...body })
}

export function getTicket(who: Player): HttpRequest {
  return request(who, `GET /game/players/${who.userId}/ticket`)
}

export function move(who: Player, matchId: string, updateId: string, content: unknown = {}): HttpRequest {
  const body = { move: content, state_version: 1, update_id: updateId }
  return request(who, `POST /game/matches/${matchId}/moves`, body)
}

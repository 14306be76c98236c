import { expect, it } from '@jest/globals'
import type { Request, Response } from 'express'
import { allowServerToken } from '#src/backend/api/middleware/server-token.ts'
import { serverToken } from '#src/backend/matches/hosting/tokens.ts'

const KEY = 'the token key'
const bearerFor = (matchId: string, epoch = 1) => `Bearer ${serverToken(KEY, matchId, 'secret', epoch)}`

function createRoute() {
  const clock = { nowMs: 0, monotonicNowMs: () => clock.nowMs }
  const middleware = allowServerToken(KEY, clock)(() => 'checked as another token')
  const locals = {}

  /** Returns `accepted`, the result of the wrapped middleware, or the error. */
  function send(authorization: string, matchId = 'abc'): unknown {
    const req = { headers: { authorization }, params: { match_id: matchId } } as unknown as Request
    try {
      return middleware(req, { locals } as Response, () => 'accepted')
    } catch (error) {
      return error
    }
  }
  const flood = (authorization: string) =>
    Array.from({ length: 200 }).filter(() => send(authorization) === 'accepted').length
  return { send, flood, locals, clock }
}

it("accepts the token of the path's match, whose ID can be in uppercase", () => {
  const { send, locals } = createRoute()
  expect(send(bearerFor('abc'), 'ABC')).toBe('accepted')
  expect(locals).toEqual({ isProtectedRoute: true })
  expect(send(bearerFor('def'))).toMatchObject({ code: 'unauthorized' })
})

it.each([
  ['another kind of token', 'Bearer something'],
  ['a server token without a scheme', bearerFor('abc').replace('Bearer ', '')],
])('leaves %s to the wrapped middleware', (_what, authorization) => {
  expect(createRoute().send(authorization)).toBe('checked as another token')
})

it('[MATCH-47, LOAD-2390] gives each token 100 requests at once, and then 50 per second', () => {
  const { send, flood, clock } = createRoute()
  expect([flood(bearerFor('abc')), flood(bearerFor('abc', 2))]).toEqual([100, 100])
  expect(send(bearerFor('abc'))).toMatchObject({ code: 'rate_limited', limit: 'game_server_requests' })

  clock.nowMs = 1_000
  expect(flood(bearerFor('abc'))).toBe(50)
})

import { setImmediate } from 'node:timers/promises'
import { describe, expect, it } from '@jest/globals'
import type { RequestHandler } from 'express'
import request from 'supertest'
import { ANONYMOUS, type Caller, unauthorized } from '#src/platform/http/callers.ts'
import { createAuth } from '#src/platform/http/middleware/auth.ts'
import { testApp } from '../test-app.ts'

const CALLERS: Record<string, Caller> = {
  player: { kind: 'player', userId: 'ann', expiresAtMs: Infinity },
  operator: { kind: 'operator', name: 'bob', readOnly: false },
  reader: { kind: 'operator', name: 'eve', readOnly: true },
}

const showCaller: RequestHandler = (_req, res) => void res.json(res.locals.caller.kind)

/** Node sets `upgrade` on a WebSocket handshake. It would take over the socket if the flag were set during parsing. */
const markUpgrade: RequestHandler = async (req, _res, next) => {
  await setImmediate()
  Object.assign(req, { upgrade: req.query['plain'] === undefined })
  next()
}

function createServer(isProtected: boolean) {
  const authorized: string[] = []
  const { allow, allowSocket } = createAuth(
    {
      requiresCredential: () => isProtected,
      async identify({ headers: { authorization } }) {
        const caller = authorization === undefined ? ANONYMOUS : CALLERS[authorization]
        if (!caller) throw unauthorized('the token is invalid')
        return caller
      },
    },
    ({ caller }) => authorized.push(caller.kind),
  )
  const { app } = testApp((routes) =>
    routes
      .all('/admin', allow('operator'), showCaller)
      .get('/play', allow('player', 'operator'), showCaller)
      .get('/socket', markUpgrade, allowSocket('operator'), showCaller),
  )
  const send = (method: 'get' | 'post', path: string, token?: string) => {
    const pending = request(app)[method](path)
    return token === undefined ? pending : pending.set('authorization', token)
  }
  return { send, authorized }
}

describe('allow', () => {
  it.each([
    ['post', 'operator', 200],
    ['get', 'reader', 200],
    ['post', 'reader', 403],
    ['get', 'player', 403],
    ['get', 'forged', 401],
    ['get', undefined, 401],
  ] as const)('responds to %s with the token %s with %d', async (method, token, status) => {
    const { send, authorized } = createServer(true)
    const { headers } = await send(method, '/admin', token).expect(status)
    expect(headers['www-authenticate']).toBe(status === 401 ? 'Bearer' : undefined)
    expect(authorized).toEqual(status === 200 ? ['operator'] : [])
  })

  it('[ACC-2120] names `gamemesh token` only if the route is just for operators', async () => {
    const { send } = createServer(true)
    expect((await send('get', '/admin').expect(401)).text).toContain('gamemesh token')
    expect((await send('get', '/play').expect(401)).text).not.toContain('gamemesh token')
  })

  it('admits anyone if the route requires no credential, but still identifies the caller', async () => {
    const { send } = createServer(false)
    await send('post', '/admin').expect(200, '"anonymous"')
    await send('post', '/admin', 'player').expect(200, '"player"')
  })
})

describe('allowSocket', () => {
  it('admits a caller without a token, but not one with the wrong token', async () => {
    const { send } = createServer(true)
    await send('get', '/socket').expect(200, '"anonymous"')
    await send('get', '/socket', 'player').expect(403)
    await send('get', '/socket', 'forged').expect(401)
  })

  it('requires a token from a request that is not a handshake', async () => {
    await createServer(true).send('get', '/socket?plain').expect(401)
  })
})

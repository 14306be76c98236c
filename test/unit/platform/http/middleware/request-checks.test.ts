import { afterEach, describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { checkHost, checkRequest, defaultHeaders } from '#src/platform/http/middleware/request-checks.ts'
import { Wire } from '#support/e2e/http-wire.ts'
import { closeServers, serve, testApp } from '../test-app.ts'

afterEach(closeServers)

const MAX_URL_LENGTH = 300

const { app } = testApp((routes) =>
  routes
    .use(defaultHeaders({ 'x-extra': '1' }), checkRequest(MAX_URL_LENGTH))
    .use(checkHost({ names: ['game.example'], remedy: 'use another name' }))
    .get(['/', '/ok'], (_req, res) => void res.json({})),
)

async function get(target: string, headers = 'Host: localhost\r\n') {
  const wire = new Wire(await serve(app)).write(`GET ${target} HTTP/1.1\r\n${headers}\r\n`)
  const [response] = await wire.responses()
  return [response?.status, JSON.parse(response?.body ?? '').code]
}

describe('checkRequest', () => {
  it.each([
    '/ok',
    '/ok?',
    'http://localhost/ok',
    'HTTP://localhost:1/ok?x=1',
    '/ok?'.padEnd(MAX_URL_LENGTH, 'a'),
  ])('accepts the target %s', async (target) => {
    expect(await get(target)).toEqual([200, undefined])
  })

  it('[HTTP-2120] accepts a malformed query for the page at /', async () => {
    expect(await get('/?utm_campaign=50%_off')).toEqual([200, undefined])
  })

  it.each([
    '/%',
    '/a/%zz',
    '/a/%C3%28',
    '/ok?%ff',
    '/ok#x',
    '*',
    'ftp://localhost/ok',
    'http://[::bad/',
    'http://localhost:99999/ok',
    'http://localhost/ok#x',
  ])('[HTTP-13] rejects the malformed target %s', async (target) => {
    expect(await get(target)).toEqual([400, 'invalid_request'])
  })

  it.each(['/', '/ok?'])('[HTTP-13] rejects a target that starts with %s and is too long', async (start) => {
    expect(await get(start.padEnd(MAX_URL_LENGTH + 1, 'a'))).toEqual([414, 'uri_too_long'])
  })

  it('[HTTP-1521] accepts 100 query parameters, and rejects more', async () => {
    expect(await get(`/ok?${'a&'.repeat(99)}a`)).toEqual([200, undefined])
    expect(await get(`/ok?${'a&'.repeat(100)}a`)).toEqual([414, 'uri_too_long'])
  })

  it.each([
    ['no Host', '', 400],
    ['two Host headers', 'Host: localhost\r\nhost: localhost\r\n', 400],
    ['two Authorization headers', 'Host: localhost\r\nAuthorization: a\r\nauthorization: a\r\n', 400],
    ['a compressed transfer encoding', 'Host: localhost\r\nTransfer-Encoding: gzip, chunked\r\n', 415],
  ])('[HTTP-26] rejects a request with %s', async (_what, headers, status) => {
    expect(await get('/ok', headers)).toEqual([status, expect.any(String)])
  })
})

describe('checkHost', () => {
  it('[HTTP-42] rejects unknown hosts and explains how to allow them', async () => {
    await request(app).get('/ok').set('host', 'game.example').expect(200)
    const { body } = await request(app).get('/ok').set('host', 'evil.example').expect(421)
    expect(body.detail).toContain('use another name')
  })
})

describe('defaultHeaders', () => {
  it.each(['/ok', '/nothing'])('[HTTP-23] forbids caching and type sniffing of %s', async (path) => {
    expect((await request(app).get(path)).headers).toMatchObject({
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      'x-extra': '1',
    })
  })
})

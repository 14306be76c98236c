import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { InvariantError, isError, OverloadedError } from '#src/base/errors.ts'
import { problemKind, RequestRejectedError } from '#src/platform/http/problems.ts'
import { testApp, testDeps } from '../test-app.ts'

const failWith = (error: unknown) => testApp((app) => app.get('/', () => Promise.reject(error)))

describe('errorHandler', () => {
  it('[HTTP-19] responds with an RFC 9457 problem document', async () => {
    const response = await request(testApp(() => {}).app).get('/nothing')
    expect(response.headers['content-type']).toBe('application/problem+json; charset=utf-8')
    expect(response.body).toEqual({
      type: 'urn:gamemesh:problem:not_found',
      title: problemKind('not_found').title,
      status: 404,
      detail: 'no such path',
      code: 'not_found',
      request_id: response.headers['x-request-id'],
    })
  })

  it.each([
    ['store_unavailable', StoreUnavailableError],
    ['outcome_unknown', OutcomeUnknownError],
    ['overloaded', OverloadedError],
  ])('[HTTP-20] turns %s into 503 with Retry-After, and hides the cause', async (code, ErrorClass) => {
    const error = new ErrorClass('10.0.0.1 failed')
    const { app, logLines } = failWith(error)
    const response = await request(app).get('/').expect(503).expect('retry-after', '1')
    expect(response.body.code).toBe(code)
    expect(response.text).not.toContain('10.0.0.1')
    // An overloaded server logs one warning, not one for each request.
    const warnings = code === 'overloaded' ? [] : [{ code, error: error.message }]
    expect(logLines().filter(({ level }) => level === 'warn')).toMatchObject(warnings)
  })

  it.each([
    ['a broken invariant', new InvariantError('secret state')],
    ['a bug', new TypeError('secret')],
    ['a thrown string', 'secret text'],
    ['undefined', undefined],
    ['an error with a 5xx status', Object.assign(new Error('secret'), { status: 502 })],
    ["an HTTP client's 401", Object.assign(new Error('GET http://secret'), { status: 401 })],
  ])('[HTTP-20] turns %s into 500, and logs the stack without exposing it', async (_what, error) => {
    const { app, logLines } = failWith(error)
    const response = await request(app).get('/').expect(500)
    expect(response.body.code).toBe('internal')
    expect(response.text).not.toContain('secret')
    const line = logLines().find(({ level }) => level === 'error')
    expect(line?.['request_id']).toBe(response.headers['x-request-id'])
    if (isError(error)) expect(line?.['stack']).toContain('secret')
  })

  it('[HTTP-20] does not reveal the path of a file that is missing on the server', async () => {
    const { app } = testApp((routes) => routes.get('/', (_req, res) => res.sendFile('/secret/page.html')))
    expect((await request(app).get('/').expect(500)).text).not.toContain('secret')
  })

  it('[HTTP-19] passes on the status, message and Retry-After of an exposed 4xx error', async () => {
    const error = Object.assign(new Error('slow down'), {
      status: 429,
      expose: true,
      headers: { 'Retry-After': 7 },
    })
    const response = await request(failWith(error).app).get('/').expect(429).expect('retry-after', '7')
    expect(response.body).toMatchObject({ code: 'rejected', status: 429, detail: 'slow down' })
  })

  it('adds the fields that the app provides', async () => {
    const { app } = testApp(
      () => {},
      testDeps(),
      () => ({ region: 'eu' }),
    )
    expect((await request(app).get('/')).body).toMatchObject({ code: 'not_found', region: 'eu' })
  })

  it('[HTTP-23] replaces the headers that the handler had set for its own body', async () => {
    const { app } = testApp((routes) =>
      routes.get('/', (_req, res) => {
        res.set({ 'content-encoding': 'br', etag: '"1"', 'cache-control': 'immutable' }).type('js')
        throw new RequestRejectedError('forbidden', 'no')
      }),
    )
    const { headers, body } = await request(app).get('/').expect('cache-control', 'no-store')
    expect([body.code, headers['content-encoding'], headers['etag']]).toEqual([
      'forbidden',
      undefined,
      undefined,
    ])
  })

  it('closes the connection if the response has already started', async () => {
    const { app } = testApp((routes) =>
      routes.get('/', (_req, res) => {
        res.write('half')
        throw new TypeError('bug')
      }),
    )
    await expect(request(app).get('/')).rejects.toMatchObject({ code: 'ECONNRESET' })
  })
})

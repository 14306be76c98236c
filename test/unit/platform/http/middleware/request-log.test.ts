import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { ANONYMOUS } from '#src/platform/http/callers.ts'
import { LINES_PER_MINUTE } from '#src/platform/http/log-budget.ts'
import { createAuth } from '#src/platform/http/middleware/auth.ts'
import { logQuietly } from '#src/platform/http/middleware/request-log.ts'
import { testApp, testDeps } from '../test-app.ts'

function createServer(deps = testDeps()) {
  const { allow } = createAuth({ requiresCredential: () => false, identify: () => ANONYMOUS })
  return testApp((app) => {
    app.all('/sessions/:session_id', async (req, res) => {
      Object.assign(res.locals, { userId: 'ann', sessionId: req.params.session_id })
      await deps.advance(250)
      res.json({})
    })
    app.get('/protected', allow('player'), (_req, res) => void res.json({}))
    app.get('/probe/:status', logQuietly, (req, res) => void res.sendStatus(Number(req.params['status'])))
    app.all('/admin', logQuietly, (_req, res) => {
      res.locals.caller = { kind: 'operator', name: 'bob', readOnly: false }
      res.json({})
    })
  }, deps)
}

describe('requestLog', () => {
  it('[TEL-3] writes one line per request, with the route template instead of the path', async () => {
    const { app, logLines } = createServer()
    await request(app).get('/sessions/s1?x=1').set('x-forwarded-for', '203.0.113.5')
    expect(logLines()).toEqual([
      {
        level: 'info',
        message: 'request',
        method: 'GET',
        path: '/sessions/{session_id}',
        status: 200,
        ms: 250,
        request_id: expect.any(String),
        user_id: 'ann',
        session_id: 's1',
      },
    ])
  })

  it('[TEL-3] logs the address of a rejected client, and the end of X-Forwarded-For', async () => {
    const { app, logLines } = createServer()
    await request(app)
      .get('/nothing')
      .set('x-forwarded-for', `${'x'.repeat(1_000)}, 203.0.113.5`)
    expect(logLines()).toMatchObject([
      {
        client_ip: expect.stringContaining('127.0.0.1'),
        forwarded_for: expect.stringMatching(/^x{115}, 203\.0\.113\.5$/),
      },
    ])
  })

  it('[TEL-3] logs probes at debug level unless they fail', async () => {
    const { app, logLines } = createServer()
    await request(app).get('/probe/200')
    await request(app).get('/probe/503')
    expect(logLines()).toMatchObject([{ level: 'debug' }, { level: 'info' }])
  })

  it('logs changes made by operators even on a quiet route', async () => {
    const { app, logLines } = createServer()
    await request(app).get('/admin')
    await request(app).post('/admin')
    expect(logLines()).toMatchObject([{ level: 'debug' }, { level: 'info', operator: 'bob' }])
  })

  it.each(['/nothing', '/sessions/public'])(
    '[TEL-4] limits the lines that a stranger causes at %s',
    async (path) => {
      const deps = testDeps()
      const { app, logLines, measurements } = createServer(deps)
      for (let sent = 0; sent < LINES_PER_MINUTE + 10; sent++) await request(app).get(path)
      const levels = logLines().map(({ level }) => level)
      expect(levels.filter((level) => level !== 'debug')).toEqual([
        ...Array(LINES_PER_MINUTE).fill('info'),
        'warn',
      ])
      expect(measurements).toHaveLength(LINES_PER_MINUTE + 10)

      await request(app).get('/protected')
      expect(logLines().at(-1)).toMatchObject({ level: 'info', status: 200 })
      await deps.advance(60_000)
      await request(app).get(path)
      expect(logLines().at(-1)).toMatchObject({ level: 'info' })
    },
  )

  it('[TEL-3] measures requests under a bounded set of labels', async () => {
    const { app, measurements } = createServer()
    await request(app).get('/random/path/1')
    await request(app).propfind('/sessions/s1')
    expect(measurements).toEqual([
      ['unmatched', 'GET', 404, 0],
      ['/sessions/{session_id}', 'other', 200, 0.25],
    ])
  })
})

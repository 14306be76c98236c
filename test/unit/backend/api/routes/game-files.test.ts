import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { runInNewContext } from 'node:vm'
import { afterAll, describe, expect, it, jest } from '@jest/globals'
import request from 'supertest'
import { createApp } from '#src/backend/app.ts'
import type { RequestLocals } from '#src/platform/http/locals.ts'
import { LoadShedder } from '#src/backend/admission/load-shedder.ts'
import { RequestRejectedError } from '#src/platform/http/problems.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { findProblems, loaded } from '../../config/support.ts'
import { get } from '#support/backend/api-fixture.ts'

const project = mkdtempSync(join(tmpdir(), 'gamemesh-game-'))
const gameDir = join(project, 'dist')
mkdirSync(join(gameDir, 'assets'), { recursive: true })
for (const file of [
  'index.html',
  'rules.ts',
  'dist/index.html',
  'dist/assets/game.js',
  'dist/health',
  'dist/credits.html',
  'dist/.env',
])
  writeFileSync(join(project, file), `the file ${file}`)

afterAll(() => rmSync(project, { recursive: true }))

describe('a server with GAME_DIR', () => {
  const { app } = newMain({ gameDir }, 'a secret that turns on authentication')

  it.each([
    ['/', 'dist/index.html'],
    ['/assets/game.js', 'dist/assets/game.js'],
  ])('[OPS-600] serves %s from the folder without a token', async (path, file) => {
    expect(await get(app, path)).toMatchObject({ status: 200, text: `the file ${file}` })
  })

  it('[OPS-600] serves the console at /console, with its scripts', async () => {
    const [, script = ''] = /<script[^>]* src="\.([^"]+)"/.exec((await get(app, '/console')).text) ?? []

    expect(script).toContain('/assets/console')
    expect((await get(app, script)).status).toBe(200)
  })

  it('lets browsers keep a file until it changes', async () => {
    const { headers } = await get(app, '/')
    const repeated = await request(app)
      .get('/')
      .set('if-none-match', headers['etag'] ?? '')

    expect([headers['cache-control'], repeated.status]).toEqual(['no-cache', 304])
  })

  it('prefers a route to a file with the same path', async () => {
    expect((await get(app, '/health')).body).toHaveProperty('status')
  })

  it.each(['/.env', '/..%2frules.ts', '/assets/', '/%00.js', `/${'a'.repeat(300)}.js`])(
    '[OPS-600] responds with 404 to %s',
    async (path) => {
      expect((await get(app, path)).body).toMatchObject({ status: 404, code: 'not_found' })
    },
  )

  it.each([
    ['range', 'bytes=1000-', 416],
    ['if-match', '"another version"', 412],
  ])('treats an unsatisfiable %s header as a client error', async (name, value, status) => {
    expect((await request(app).get('/').set(name, value)).status).toBe(status)
  })
})

describe('a page’s own routes', () => {
  const { app } = newMain({ gameDir })
  app.get('/shop', (_req, res) => void res.send('the shop'))
  app.get('/broken', () => Promise.reject(new RequestRejectedError('not_found', 'No such item.')))

  it.each([
    ['/tv', 'index'],
    ['/room/ABCD?name=a.b', 'index'],
    ['/games/', 'index'],
    ['/%00', 'index'],
    ['/credits', 'credits'],
  ])('[OPS-1810] %s gets %s.html', async (path, page) => {
    expect(await get(app, path)).toMatchObject({
      status: 200,
      text: `the file dist/${page}.html`,
      headers: { 'cache-control': 'no-cache' },
    })
  })

  it.each([
    '/game/a/b/c/d',
    '/api',
    '/api/typo',
    '/ready/',
    '/assets/old',
    '/room/logo.png',
    '/.git/HEAD',
    '/broken',
  ])('[OPS-1810] %s gets a 404, even in a browser', async (path) => {
    await request(app)
      .get(path)
      .accept('text/html')
      .expect(404, /not_found/)
  })

  it('[OPS-1810] a write or a request for JSON gets a 404', async () => {
    await request(app).post('/tv').expect(404)
    await request(app).get('/tv').accept('application/json').expect(404)
  })

  it('[OPS-1810] the studio’s route takes precedence', async () => {
    await request(app).get('/shop').expect(200, 'the shop')
  })

  it('a folder without index.html has none', async () => {
    await request(newMain({ gameDir: join(gameDir, 'assets') }).app)
      .get('/tv')
      .expect(404, /no route matches/)
  })
})

describe('a URL with a malformed query', () => {
  const QUERY = '?utm_campaign=50%_off'
  const { app } = newMain({ gameDir })
  app.get('/shop', (req, res) => void res.json(req.query))

  it.each([
    ['/', 'the file dist/index.html'],
    ['/room/ABCD', 'the file dist/index.html'],
    ['/assets/game.js', 'the file dist/assets/game.js'],
    ['/console', '/assets/console'],
  ])('[HTTP-2120] still serves %s', async (path, text) => {
    expect(await get(app, path + QUERY)).toMatchObject({ status: 200, text: expect.stringContaining(text) })
  })

  it('[HTTP-2120] still serves the console at / if there is no game', async () => {
    await request(newMain().app)
      .get(`/${QUERY}`)
      .expect(200, /assets\/console/)
  })

  it.each([
    '/game/regions',
    '/game/sessions',
    '/api/regions',
    '/health',
    '/ready',
    '/metrics',
    '/shop',
    '/50%_off',
  ])('[HTTP-2120] is rejected at %s, even in a browser', async (path) => {
    await request(app)
      .get(path + QUERY)
      .accept('text/html')
      .expect(400, /not valid percent-encoded UTF-8/)
  })
})

describe.each(['moves', 'other requests'])('a server with a backlog of %s', (backlog) => {
  it.each(['/', '/tv', '/assets/game.js'])('[LOAD-2350] serves %s', async (path) => {
    const { runtime, advance } = manualRuntime()
    // The backlog never ends, so each turn must let real I/O happen.
    const sleep = () => setImmediate().then(() => advance(1))
    const loadShedder = new LoadShedder({
      runtime: { ...runtime, sleep },
      requestTimeoutMs: 5_000,
    })
    const app = createApp({ ...newMain({ gameDir }).appDeps, loadShedder })

    const admit = () =>
      backlog === 'moves'
        ? loadShedder.admitMove(() => false, { hasPriority: true })
        : loadShedder.admit({} as RequestLocals, () => false)
    const load = new AbortController()
    const senders = Array.from({ length: 100 }, async () => {
      while (!load.signal.aborted) await admit()
    })
    const { status } = await get(app, path)
    load.abort()
    await Promise.all(senders)

    expect(status).toBe(200)
  })
})

describe('an overloaded server', () => {
  const NAVIGATION = 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8'
  const { appDeps } = newMain({ gameDir })
  const reject = () => Promise.reject(new RequestRejectedError('overloaded', 'Try again.'))
  Object.assign(appDeps.loadShedder, {
    lowPriorityMiddleware: reject,
    downloadMiddleware: reject,
    middleware: reject,
  })
  const app = createApp(appDeps).get('/shop', (_req, res) => void res.json({}))

  it.each([
    '/',
    '/tv',
    '/%69ndex.html',
    '/assets/game.js',
    '/assets/console.js',
    '/docs/swagger-ui-bundle.js',
    '/openapi.json',
  ])('sheds a download of %s', async (path) => {
    expect((await get(app, path)).body).toMatchObject({ status: 503, code: 'overloaded' })
  })

  it.each(['/', '/tv?seat=2', '/docs'])(
    '[HTTP-2352] gives a browser a page that retries %s',
    async (path) => {
      const { text, headers } = await request(app).get(path).accept(NAVIGATION).expect(503)

      expect(headers).toMatchObject({
        'content-type': 'text/html; charset=utf-8',
        'content-security-policy': expect.stringContaining("default-src 'none'"),
        'cache-control': 'no-store',
        'retry-after': '1',
      })

      const [, script = ''] = /<script>(.*)<\/script>/.exec(text) ?? []
      const hash = createHash('sha256').update(script).digest('base64')
      expect(headers['content-security-policy']).toContain(`script-src 'sha256-${hash}'`)

      const reload = jest.fn()
      const delaysMs: number[] = []
      const setTimeout = (callback: () => void, delayMs: number) => {
        delaysMs.push(delayMs)
        callback()
      }
      for (const value of [0, 1])
        runInNewContext(script, { setTimeout, location: { reload }, Math: { random: () => value } })
      expect(delaysMs).toEqual([2_000, 6_000])
      expect(reload).toHaveBeenCalledTimes(2)
    },
  )

  it.each([
    ['/', '*/*', 'overloaded'],
    ['/', 'application/json', 'overloaded'],
    ['/game/players', NAVIGATION, 'overloaded'],
    ['/missing.png', NAVIGATION, 'not_found'],
  ])('[HTTP-2352] sends a problem document for %s with Accept: %s', async (path, accept, code) => {
    expect((await request(app).get(path).accept(accept)).body).toMatchObject({ code })
  })

  it.each(['/health', '/metrics', '/shop'])('still responds to %s', async (path) => {
    expect((await get(app, path)).status).toBe(200)
  })
})

describe('GAME_DIR', () => {
  it('accepts a built game next to the store', () => {
    expect(loaded({ GAME_DIR: gameDir, DATA_DIR: `${gameDir}-data` }).config.gameDir).toBe(gameDir)
  })

  it('is unset if it is empty', () => {
    expect(loaded({ GAME_DIR: '' }).config).not.toHaveProperty('gameDir')
  })

  it('rejects a game that has not been built', () => {
    expect(findProblems({ GAME_DIR: join(project, 'missing') })).toEqual({
      GAME_DIR: expect.stringContaining('npm run build'),
    })
  })

  it('[OPS-600] rejects a folder that contains the store', () => {
    expect(findProblems({ GAME_DIR: project, DATA_DIR: join(project, 'data') })).toEqual({
      GAME_DIR: expect.stringContaining('its files are public'),
    })
  })
})

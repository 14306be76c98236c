import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { type BeforeStart, emitSessionEvents, guardStarts, type OnSessionEvent } from '#src/backend/hooks.ts'
import { recordingLog } from '#support/backend/api-fixture.ts'
import { newMain } from '#support/backend/composed-main.ts'

const START = { user_id: 'ann' }

describe('beforeStart', () => {
  const mainWith = (hook: BeforeStart) => newMain({}, undefined, { guardStart: guardStarts(hook, 'main') })

  it.each([
    ['an error', new Error('password=hunter2')],
    ['an error with a 5xx status', Object.assign(new Error('password=hunter2'), { status: 502 })],
    ["an HTTP client's 401", Object.assign(new Error('GET http://bans/?key=hunter2'), { status: 401 })],
    ['undefined', undefined],
    ['an object that cannot be converted to a string', Object.create(null)],
  ])('[EXT-2] fails the request without exposing error details when it throws %s', async (_name, thrown) => {
    const { app, lines } = mainWith(() => Promise.reject(thrown))
    const { body, text } = await request(app).post('/game/start').send(START).expect(500)
    expect(body.code).toBe('hook_failed')
    expect(text).not.toContain('hunter2')
    expect(lines).toContainEqual(expect.objectContaining({ level: 'error', hook: 'beforeStart' }))
    await request(app).get('/game/sessions').query(START).expect(200, { sessions: [] })
  })

  it('[EXT-2] rejects the request even if the error has a malformed message and headers', async () => {
    const fields = {
      status: 403,
      expose: true,
      message: { reason: 'banned' },
      headers: { 'retry-after': '1\r\nx: y' },
    }
    const { app } = mainWith(() => Promise.reject(Object.assign(new Error(), fields)))
    const { body, headers } = await request(app).post('/game/start').send(START).expect(403)
    expect([body.code, headers['retry-after']]).toEqual(['rejected', undefined])
  })

  it('[EXT-2] is aborted at the deadline, and cannot start the session by finishing later', async () => {
    const called = Promise.withResolvers<AbortSignal>()
    const finished = Promise.withResolvers<void>()
    const { app, advance } = mainWith(({ signal }) => {
      called.resolve(signal)
      return finished.promise
    })
    const pending = Promise.resolve(request(app).post('/game/start').send(START))
    const signal = await called.promise
    await advance(5_000)
    expect(await pending).toMatchObject({ status: 503, body: { code: 'deadline_exceeded' } })
    expect(signal.aborted).toBe(true)

    finished.resolve()
    await request(app).get('/game/sessions').query(START).expect(200, { sessions: [] })
  })
})

describe('onSessionEvent', () => {
  it.each<[string, OnSessionEvent, number]>([
    ['throws', () => JSON.parse('{'), 1],
    ['rejects', () => Promise.reject(new Error('analytics are down')), 1],
    ['rejects with an unprintable value', () => Promise.reject(Object.create(null)), 1],
    ['never finishes', () => new Promise(() => {}), 0],
    ['changes the session', ({ session }) => Object.assign(session, { userId: 'eve' }), 0],
  ])('[EXT-4] does not affect the request when it %s', async (_name, hook, errors) => {
    const lines: Parameters<typeof recordingLog>[0] = []
    const { app } = newMain({}, undefined, { emitSessionEvent: emitSessionEvents(hook, recordingLog(lines)) })
    const { body } = await request(app).post('/game/start').send(START).expect(201)
    expect(body.user_id).toBe('ann')
    expect(lines).toHaveLength(errors)
  })
})

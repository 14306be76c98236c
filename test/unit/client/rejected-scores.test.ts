import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { mock } from 'node:test'
import { connectedSession, FakeSocket, useFakeSockets } from './fake-socket.ts'
import { enableMockTimers } from '#support/mock-timers.ts'

useFakeSockets()
beforeEach(() => enableMockTimers({ apis: ['setTimeout', 'setInterval'] }))
afterEach(() => mock.timers.reset())

it('[CLIENT-6] reports a rejected score, does not resend it after a reconnect, and can save a later one', async () => {
  const { session, socket } = connectedSession()
  const scores = () =>
    FakeSocket.all
      .flatMap(({ sent }) => sent)
      .map(({ text }) => JSON.parse(text))
      .filter(({ type }) => type === 'score')
  const errors: string[] = []
  session.on('error', ({ code }) => errors.push(code))

  session.setScore(999, { team: 'red' })
  const saved = session.waitForSave()
  mock.timers.tick(500)
  socket.receive({ type: 'error', code: 'forbidden', detail: 'Not allowed.', write: scores()[0].write })
  await expect(saved).rejects.toMatchObject({
    name: 'GamemeshError',
    code: 'forbidden',
    message: 'Not allowed.',
  })
  socket.closeWith(1012)
  mock.timers.tick(1_000)
  const reconnected = FakeSocket.newest
  reconnected.receive()
  mock.timers.tick(500)
  expect([errors, scores().length, FakeSocket.all.length]).toEqual([['forbidden'], 1, 2])

  session.setScore(1)
  mock.timers.tick(500)
  reconnected.acknowledgeScore()
  expect(await session.waitForSave()).toBe(true)
  session.disconnect()
})

it('[CLIENT-2420] reports the limit that rejected a score', async () => {
  const { session, socket } = connectedSession()
  session.setScore(1)
  const saved = session.waitForSave()
  mock.timers.tick(500)

  socket.receive({ type: 'error', code: 'rate_limited', detail: 'Too many.', limit: 'a_new_limit', write: 0 })
  await expect(saved).rejects.toMatchObject({ code: 'rate_limited', limit: 'a_new_limit' })
  session.disconnect()
})

it('[PLAYER-8] lets the server stamp a first score if the client disconnects before it knows the time', () => {
  const { session, socket } = connectedSession()
  session.setScore(42)
  session.disconnect()
  expect(socket.sent.at(-1)?.text).toBe('{"type":"score","score":42}')
})

it('[LIVE-13] reports the players who left the top while the client was disconnected', async () => {
  const { session, socket } = connectedSession()
  const board = new Set<string>()
  session.on('player', ({ userId }) => board.add(userId))
  session.on('removed', ({ userId }) => board.delete(userId))
  socket.receive({ type: 'players', players: ['ann', 'bob'].map((id) => ({ id, score: 1 })) })
  socket.closeWith(1012)
  mock.timers.tick(1_000)
  FakeSocket.newest.receive({ type: 'top', ids: ['bob'] })
  mock.timers.tick(500)
  await Promise.resolve()
  expect([...board]).toEqual(['bob'])
  expect(FakeSocket.newest.sent.map(({ text }) => text)).toContain('{"type":"watch","players":"top"}')
  session.disconnect()
})

it('[PLAYER-11] reports removed players', async () => {
  const { session, socket } = connectedSession()
  const removed = new Promise((resolve) => session.on('removed', resolve))
  socket.receive({ type: 'players', players: [], removed: ['bob'] })
  expect(await removed).toEqual({ userId: 'bob' })
  session.disconnect()
})

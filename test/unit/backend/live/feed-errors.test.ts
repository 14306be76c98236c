import { describe, expect, it } from '@jest/globals'
import { createFeeds } from '#support/backend/feeds-fixture.ts'

const bug = () => {
  throw new TypeError('a bug')
}

it('[LIVE-5] a server without PLAYER_KEY closes its feeds once the cluster is protected', async () => {
  let isLocked = false
  const { connect, advance } = await createFeeds({ isLocked: () => isLocked })
  const client = await connect()
  await advance(1_000)
  expect(client.closed).toBeUndefined()

  isLocked = true
  await advance(1_000)
  expect(client.closed).toMatchObject({ code: 1012 })
})

describe('an invalid message', () => {
  it.each([
    [{ type: 'score', score: 1.5 }, 'score must be a whole number'],
    [{ type: 'score', score: 1, write: -1 }, 'write must be an integer from 0 to 9007199254740991'],
    [{ type: 'score', score: 1, metadata: [] }, 'metadata must be a JSON object'],
    [{ type: 'watch', players: ['ann', ''] }, 'players.1 must not be empty'],
    [
      { type: 'watch', players: { length: { toString: 1 } } },
      'players must be "top", "all" or an array of user IDs',
    ],
  ])('[UPG-145] gets an error with the reason: %j', async (message, detail) => {
    const client = await (await createFeeds()).connect()
    client.say(message)
    expect(client.take('error')).toMatchObject([{ code: 'invalid_message', detail }])
    expect(client.closed).toBeUndefined()
  })

  it.each(['', '{"type":', '[]', '{}', '{"type":1}'])(
    '[UPG-145] closes the socket if it has no type: %j',
    async (text) => {
      const client = await (await createFeeds()).connect()
      await client.listener?.message(text)
      expect(client.closed).toEqual({ code: 4400, reason: 'the message must be a JSON object with a type' })
    },
  )
})

describe('a bug that affects one socket', () => {
  it('[BUG-2] closes that socket if it occurs in a timer, and other sockets keep working', async () => {
    const reported: unknown[] = []
    const { connect, advance, runtime } = await createFeeds()
    runtime.reportError = (error) => reported.push(error)
    const [broken, silent] = [await connect(), await connect()]
    broken.ping = bug
    silent.respondsToPings = false
    await advance(32_000)
    expect([broken.closed, silent.closed]).toMatchObject([{ code: 1011 }, 'cut'])
    expect(reported).toEqual([new TypeError('a bug')])
  })

  it('[BUG-2] closes that socket if it occurs during a notification, and other sockets are still notified', async () => {
    const { connect, advance, runtime, relocate, feeds, sessionId } = await createFeeds()
    runtime.reportError = () => {}
    const [broken, healthy] = [await connect(), await connect()]
    broken.send = bug
    await relocate('us')
    feeds.sessions.changed(sessionId, 2)
    await advance(0)
    expect(broken.closed).toMatchObject({ code: 1011 })
    expect(healthy.take('session').at(-1)).toMatchObject({ region: 'us' })
  })
})

import { describe, expect, it, jest } from '@jest/globals'
import { matchResponse } from '#src/backend/schemas/match.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import * as secretRules from '#support/secret-rules.ts'
import {
  ALICE,
  BOB,
  GAME_SERVER,
  MALLORY,
  matchServer,
  OPERATOR,
  READER,
} from '#support/backend/match-fixture.ts'

const serverWithView = (view: typeof secretRules.view) =>
  matchServer('protected', { queues: testQueues({ rules: directRules({ ...secretRules, view }) }) })

describe('a player’s view in a match response', () => {
  it.each([
    ['an operator', OPERATOR],
    ['a read-only operator', READER],
  ])('[CON-646] shows %s what the player receives', async (_role, token) => {
    const { send, startMatch } = matchServer()
    const path = await startMatch('secrets')
    const { body: own } = await send(BOB, `GET ${path}`).expect(200)

    const { body } = await send(token, `GET ${path}?view=bob`).expect(200)
    expect(matchResponse.parse(body).view).toEqual({ user_id: 'bob', state: own.state })
    expect(body.state.secrets).toEqual({ alice: expect.any(Number), bob: own.state.secret })
  })

  it.each(['protected', 'open'] as const)(
    '[CON-646] needs an operator token if the cluster is %s',
    async (cluster) => {
      const { send, startMatch } = matchServer(cluster)
      const request = `GET ${await startMatch('secrets')}?view=bob`

      await send(undefined, request).expect(401)
      await send(GAME_SERVER, request).expect(403)
      for (const token of [ALICE, BOB, MALLORY])
        await send(token, request).expect(cluster === 'open' ? 401 : 403)
    },
  )

  it('[CON-646] reveals no join token, and is not available with a server token', async () => {
    const { send, startMatch, allocations } = matchServer()
    const request = `GET ${await startMatch('hosted')}?view=bob`

    expect((await send(READER, request).expect(200)).text).not.toContain('token')
    await send(allocations[0]?.server_token, request).expect(401)
  })

  it('[CON-646] has no state if the view fails, or if the player is not a member', async () => {
    const { send, startMatch } = serverWithView((state, userId) => {
      if (userId === 'bob') throw new Error('a bug in the view')
      return secretRules.view(state, userId)
    })
    const path = await startMatch()

    for (const userId of ['bob', 'mallory'])
      expect((await send(READER, `GET ${path}?view=${userId}`).expect(200)).body.view).toEqual({
        user_id: userId,
      })
  })

  it('lets `user_id` identify the player only if authentication is off', async () => {
    const open = matchServer('open')
    const request = `GET ${await open.startMatch('secrets')}?user_id=`
    const { body } = await open.send(undefined, `${request}bob`).expect(200)
    expect(body.state.secret).toEqual(expect.any(Number))
    await open.send(undefined, `${request}mallory`).expect(404)

    const { send, startMatch } = matchServer()
    const forBob = `GET ${await startMatch('secrets')}?user_id=bob`
    await send(BOB, forBob).expect(200)
    await send(ALICE, forBob).expect(403)
    await send(undefined, forBob).expect(401)
  })

  it('[CON-646] adds no read to a poll, and runs no rules for a state that it has seen', async () => {
    const view = jest.fn(secretRules.view)
    const { send, startMatch, store } = serverWithView(view)
    const request = `GET ${await startMatch()}`
    await send(READER, `${request}?view=bob`).expect(200)

    view.mockClear()
    const read = jest.spyOn(store, 'read')
    for (const query of ['', '?view=bob']) {
      read.mockClear()
      await send(READER, request + query).expect(200)
      expect(read.mock.calls.map(([, , level]) => level)).toEqual(['local', 'serial'])
    }
    expect(view).not.toHaveBeenCalled()
  })
})

describe('a pending task', () => {
  const TASK = 'the hand of the computer'
  const rules = directRules({
    reduce: () => ({ state: 'the deck', task: TASK }),
    view: () => 0,
    spectate: () => 0,
  })

  it.each(['protected', 'open'] as const)(
    '[TASK-25] reaches only those who may read the state if the cluster is %s',
    async (cluster) => {
      const { send, startMatch } = matchServer(cluster, { queues: testQueues({ rules }) })
      const path = await startMatch()

      for (const token of [OPERATOR, READER, GAME_SERVER]) {
        const { body } = await send(token, `GET ${path}`).expect(200)
        expect(matchResponse.parse(body)).toMatchObject({
          state: 'the deck',
          task: { input: TASK, attempt: 1 },
        })
      }

      const bob = cluster === 'open' ? undefined : BOB
      const responses = [
        await send(undefined, `GET ${path}`).expect(cluster === 'open' ? 200 : 401),
        await send(MALLORY, `GET ${path}`),
        await send(bob, `GET ${path}/public`).expect(200),
        await send(bob, `GET ${path}?user_id=bob`).expect(200),
        await send(bob, `GET ${path}/log?user_id=bob`).expect(200),
        await send(bob, 'GET /game/players/bob/matches').expect(200),
        await send(bob, `POST ${path}/moves`, {
          user_id: 'bob',
          move: 1,
          state_version: 1,
          update_id: 'first',
        }).expect(200),
        await send(bob, `POST ${path}/leave`, { user_id: 'bob' }).expect(200),
      ]
      for (const { text } of responses) expect(text).not.toContain(TASK)
    },
  )
})

import { once } from 'node:events'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import type { MatchEvent } from '#src/backend/index.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { addAsyncServer } from '#support/e2e/async-server.ts'
import { FeedClient, startSession } from '#support/e2e/live-server.ts'

const DAY_MS = 86_400_000

const cluster = new InProcessCluster()
const events: MatchEvent[] = []
let server: Awaited<ReturnType<typeof addAsyncServer>>

beforeAll(async () => {
  server = await addAsyncServer(cluster, (event) => events.push(event))
})

afterAll(() => cluster.close())

it('[MATCH-98] lists a player’s turns first, then the other open matches, and then the ended ones', async () => {
  const deadlineMs = Date.now() + DAY_MS
  const mine = await server.startMatch('ann', 'bob')
  const theirs = await server.startMatch('ann', 'bob')
  const ended = await server.startMatch('ann', 'bob')
  const lobby = await server.enter('ann')
  await server.move(mine, 'bob', { turn: ['ann'], timerAtMs: deadlineMs + DAY_MS })
  await server.move(theirs, 'ann', { turn: ['bob'], timerAtMs: deadlineMs })
  await server.move(ended, 'ann', { result: 'draw' })

  expect(await server.enter('ann', lobby.match?.code)).toEqual(lobby)
  expect(await server.list('ann')).toMatchObject([
    { match_id: mine, ticket_number: 1, turn: ['ann'], async: true },
    { match_id: theirs, ticket_number: 2, deadline_at: new Date(deadlineMs).toISOString() },
    { match_id: lobby.match?.match_id, ticket_number: 4, status: 'lobby' },
    { match_id: ended, ticket_number: 3, result: 'draw' },
  ])
})

it('[LIVE-949] sends the changes of an open match and of the list to a socket that watches them', async () => {
  const opened = await server.startMatch('cat', 'dan')
  const listed = await server.startMatch('cat', 'dan')
  const feed = new FeedClient(server.url, await startSession(server.url, 'cat'))
  const next = async (type: string, summary?: string) =>
    (await feed.next(type, ({ match }) => Object(match).summary === summary))['match']

  await once(feed.socket, 'open')
  feed.sendJson({ type: 'watch_matches', ids: [opened], list: true })
  expect(await next('match')).toMatchObject({ match_id: opened, state: { events: ['start'] } })

  await server.move(listed, 'dan', { summary: 'first' })
  await server.move(opened, 'dan', { summary: 'second' })

  expect(await next('match_summary', 'first')).toEqual(
    (await server.list('cat')).find(({ match_id }) => match_id === listed),
  )
  expect(await next('match', 'second')).toMatchObject({ state: { events: ['start', 'move dan'] } })
  expect(feed.messages).not.toContainEqual({
    type: 'match',
    match: expect.objectContaining({ match_id: listed }),
  })
})

it('[MATCH-961] passes a result to onMatchEvent', async () => {
  const matchId = await server.startMatch('eve', 'fay')
  await server.move(matchId, 'eve', { result: { winner: 'eve' } })

  expect(
    await eventually('the hook runs', () => events.find(({ data }) => data.match_id === matchId)),
  ).toEqual({
    type: 'match.ended',
    id: expect.stringContaining(matchId),
    timestamp: expect.any(String),
    signal: expect.any(AbortSignal),
    data: expect.objectContaining({ queue: 'daily', end_reason: 'finished', result: { winner: 'eve' } }),
  })
})

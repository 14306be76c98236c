import { describe, expect, it } from '@jest/globals'
import { REQUESTS } from '#src/backend/admission/rate-limiter.ts'
import { logPageResponse, matchListResponse, matchResponse } from '#src/backend/schemas/match.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { requestContext } from '#support/request-context.ts'
import { entryOf, LOG_RULES } from '../../matches/log/fixture.ts'
import { times } from '../../matches/writes/slow-store.ts'
import {
  ALICE,
  BOB,
  GAME_SERVER,
  MALLORY,
  matchServer,
  OPERATOR,
  READER,
} from '#support/backend/match-fixture.ts'

const LOG = [
  { data: 'played' },
  { data: 'secret of alice', to: ['alice'] },
  { data: 'secret of bob', to: ['bob'] },
]
const entry = (data: string) => ({ state_version: 2, now_ms: expect.any(Number), data })

async function startMatch(cluster: 'protected' | 'open' = 'protected') {
  const server = matchServer(cluster, { queues: testQueues({ rules: directRules(LOG_RULES) }) })
  const path = await server.startMatch()
  const matchId = path.replace('/game/matches/', '')

  /** Skips HTTP, which limits the size of a move. */
  async function move(userId: string, outcome: object, updateId?: string, stateVersion = 1) {
    const { matches, runtime } = server.appDeps
    const moveJson = JSON.stringify(outcome)
    await matches.move(matchId, { userId, moveJson, stateVersion, updateId }, requestContext(runtime))
    await server.advance(200)
  }
  const read = async (token: string | undefined, suffix = '') =>
    (await server.send(token, `GET ${path}${suffix}`).expect(200)).body
  const readMatch = async (token: string) => matchResponse.parse(await read(token))
  const readLog = async (token: string | undefined, query = '') =>
    logPageResponse.parse(await read(token, `/log${query}`))

  return { ...server, path, move, read, readMatch, readLog }
}

describe('GET /game/matches/{match_id}/log', () => {
  it('[RULES-824] returns a member’s entries without their recipients', async () => {
    const { move, readLog, readMatch } = await startMatch()
    await move('alice', { log: LOG })

    const entries = [entry('played'), entry('secret of bob')]
    for (const [token, query] of [
      [BOB, ''],
      [BOB, '?user_id=bob&after=1'],
      [READER, '?user_id=bob'],
    ])
      expect(await readLog(token, query)).toEqual({ entries, through: 2, has_more: false })
    expect((await readMatch(BOB)).log).toEqual({ after: 0, through: 2, entries })
  })

  it('[RULES-824] returns every entry with its recipients to operators and game servers', async () => {
    const { move, readLog } = await startMatch()
    await move('alice', { log: LOG })
    for (const token of [OPERATOR, READER, GAME_SERVER])
      expect((await readLog(token)).entries).toEqual(LOG.map(({ data, to }) => ({ ...entry(data), to })))
  })

  it('[RULES-824] returns nothing to a stranger or a spectator, or for another player', async () => {
    const { path, send, move, read, advance } = await startMatch()
    await move('alice', { log: LOG, turn: ['bob'], summary: 'scores' })
    await advance(1_000)

    expect(JSON.stringify(await read(MALLORY, '/public'))).not.toMatch(/played|secret|turn|scores/)
    // A stranger cannot learn the state version from the response to a future cursor.
    await send(MALLORY, `GET ${path}/log?after=99`).expect(404)
    await send(OPERATOR, `GET ${path}/log?user_id=mallory`).expect(404)
    await send(MALLORY, `GET ${path}/log?user_id=bob`).expect(403)
    await send(ALICE, `GET ${path}/log?user_id=bob`).expect(403)
    await send(undefined, `GET ${path}/log?user_id=bob`).expect(401)
  })

  it('[RULES-824] needs a member’s user_id from an anonymous caller in an open cluster', async () => {
    const { path, send, move, read, readLog } = await startMatch('open')
    await move('alice', { log: LOG })

    await send(undefined, `GET ${path}/log`).expect(400)
    await send(undefined, `GET ${path}/log?user_id=mallory`).expect(404)
    expect(await read(undefined)).not.toHaveProperty('log')
    expect((await readLog(undefined, '?user_id=bob')).entries).toEqual([
      entry('played'),
      entry('secret of bob'),
    ])
  })

  it.each([
    ['-1', /at least 0/],
    ['1.5', /at least 0/],
    ['', /at least 0/],
    ['0&after=0', /only once/],
    ['2', /Version 2 does not exist yet/],
  ])('[RULES-823] rejects after=%s', async (after, message) => {
    const { path, send } = await startMatch()
    const { body } = await send(BOB, `GET ${path}/log?after=${after}`).expect(400)
    expect(body).toMatchObject({ code: 'invalid_request', detail: expect.stringMatching(message) })
  })

  it('[RULES-823] is empty for a match without rules', async () => {
    const server = matchServer()
    const { body } = await server.send(BOB, `GET ${await server.startMatch()}/log`).expect(200)
    expect(body).toEqual({ entries: [], through: 0, has_more: false })
  })

  it('[MATCH-230] fires no timer for an operator, even with a user_id', async () => {
    const { move, readLog, nowMs, advance } = await startMatch()
    // Without followers, the timer is left to a reminder, which is at least 10 s ahead.
    await advance(15_000)
    await move('alice', { timerAtMs: nowMs() + 3_000 })
    await advance(4_000)

    for (const query of ['', '?user_id=bob']) expect((await readLog(READER, query)).entries).toEqual([])
    expect((await readLog(BOB)).entries).toMatchObject([{ data: 'timer' }])
  })

  it('[RULES-829] returns 5,000 entries in the smallest chunks within one burst of the rate limit', async () => {
    const { path, send, move, readLog } = await startMatch()
    for (let event = 0; event < 500; event++)
      await move('alice', { log: times(10, (index) => entryOf(10 * event + index, 205)) })

    const pages = [await readLog(BOB)]
    while (pages.at(-1)?.has_more) pages.push(await readLog(BOB, `?after=${pages.at(-1)?.through}`))
    expect(pages.flatMap(({ entries }) => entries.map(({ data }) => Number(data)))).toEqual(
      times(5_000, Number),
    )

    for (let count = pages.length; count < REQUESTS.player.burstUnits; count++)
      await readLog(BOB, '?after=501')
    await send(BOB, `GET ${path}/log`).expect(429)
  })
})

describe('a match response', () => {
  it('has none of the fields that the rules do not use', async () => {
    const { move, read } = await startMatch()
    await move('alice', {})
    expect(JSON.stringify(await read(ALICE))).not.toMatch(/"(log|log_truncated|turn|summary|applied_\w+)"/)
  })

  it('[RULES-826] keeps the turn and the summary until the rules replace them, and so does the list', async () => {
    const { send, move, readMatch } = await startMatch()
    await move('alice', { turn: ['bob', 'bob'], summary: { scores: [1, 0] }, log: LOG })
    await move('alice', {})

    const fields = { turn: ['bob'], summary: { scores: [1, 0] } }
    const { body } = await send(ALICE, 'GET /game/players/alice/matches').expect(200)
    expect(matchListResponse.parse(body).matches).toMatchObject([fields])
    expect(body.matches[0]).not.toHaveProperty('log')
    expect(await readMatch(ALICE)).toMatchObject(fields)

    await move('alice', { turn: [], summary: null })
    expect(await readMatch(ALICE)).toMatchObject({ turn: [], summary: null })
  })

  it('[RULES-826] gives the turn to nobody who has left, and to nobody after the end', async () => {
    const { path, send, move, readMatch } = await startMatch()
    await move('alice', { turn: ['alice', 'bob'], summary: 'scores' })
    await send(BOB, `POST ${path}/leave`, {}).expect(200)
    expect((await readMatch(ALICE)).turn).toEqual(['alice'])

    await move('alice', { result: 'won' })
    expect(await readMatch(ALICE)).toMatchObject({ status: 'ended', turn: [], summary: 'scores' })
  })

  it('[RULES-822] says that the log is full', async () => {
    const { move, readMatch } = await startMatch()
    for (let count = 0; count <= 256; count++) await move('alice', { log: [entryOf(count, 4_096)] })
    expect(await readMatch(BOB)).toMatchObject({ status: 'running', log_truncated: true })
  })

  it('[RULES-828] lists the short IDs among the player’s last five moves, only with the state', async () => {
    const { path, send, move, readMatch } = await startMatch()
    const ids = ['dropped', 'a', 'twelve chars', 'thirteen char', 'b', 'c']
    for (const [index, id] of ids.entries()) await move('alice', {}, id, index + 1)

    expect((await readMatch(ALICE)).applied_update_ids).toEqual(['a', 'twelve chars', 'b', 'c'])
    for (const token of [BOB, OPERATOR])
      expect(await readMatch(token)).not.toHaveProperty('applied_update_ids')

    const { body } = await send(ALICE, `POST ${path}/leave`, {}).expect(200)
    expect(body).not.toHaveProperty('applied_update_ids')
  })
})

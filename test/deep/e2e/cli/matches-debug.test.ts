import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compileFunction } from 'node:vm'
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals'
import { toLiteral } from '#src/cli/api/failure-test.ts'
import { type RecordedCall, replayCall, startMatch } from '#src/testing/index.ts'
import { callApi } from '#support/call-api.ts'
import { type Address, InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { LARGE_QUEUE, SIZED_RULES, writeQueueFile } from '#support/queues.ts'

/**
 * The ticket's data chooses the bug. A message has the call's input, so a replay with other input has another message.
 */
const RULES = `const fail = (...input) => { throw new Error(JSON.stringify([Date.now(), Math.random(), ...input])) }
export function reduce(state, event, { nowMs, random, players, queue }, bug = state?.bug ?? players[0].data) {
  if (event.type === bug && event.move !== 'ok') fail(state?.count, random(), players, queue)
  if (event.move === 'loop') for (;;);
  if (event.move === 'invalid') return { state, turn: ['stranger ' + random()] }
  if (event.move === 'draws') fail(Array.from({ length: 3000 }, random).at(-1))
  if (event.type === 'timer') return { error: 'No timer was expected.' }
  return {
    state: { bug, count: (state?.count ?? 0) + 1, hand: 'ace of spades', nowMs },
    timerAtMs: bug === 'timer' || bug === 'rejection' ? nowMs : null,
    task: bug === 'answer' ? 'think' : null,
  }
}
export const view = (state, userId) => (state.bug === 'view' ? fail(state.count, userId) : null)
export const spectate = (state) => fail(state.count)`
const FIXED = `export const view = () => null, spectate = view
export const reduce = (state, { move, userId }) => (move === 'loop' ? { error: 'No.' } : { state, turn: userId && [userId] })`

const cluster = new InProcessCluster({}, { expectsErrors: true })
const [broken, fixed] = [join(cluster.folder, 'rules.mjs'), join(cluster.folder, 'fixed.mjs')]
let main: Address
let eu: Address
let token: string

beforeAll(async () => {
  writeFileSync(broken, RULES)
  writeFileSync(fixed, FIXED)
  const MATCH_QUEUES = writeQueueFile(cluster.folder, {
    solo: { teams: 1, team_size: 1, rules: './rules.mjs' },
    large: { ...LARGE_QUEUE, teams: 1 },
  })
  const hooks = { onTask: () => 7 }
  main = await cluster.addServer({ MATCH_QUEUES }, hooks)
  eu = await cluster.addServer({ MATCH_QUEUES, REGION: 'eu', MAIN_SERVER_URL: main.url }, hooks)
  token = await issueToken('support', '--read')
})
afterAll(() => cluster.close())

const issueToken = async (...args: string[]) => (await cluster.run(['token', ...args])).stdout.trim()
const run = (...args: string[]) => cluster.run(['matches', ...args, '--url', main.url, '--token', token])
const list = async (id: string) =>
  (await callApi(main, `GET /api/rules-failures?match_id=${id}`, undefined, token)).body.failures

/** Plays on eu until the rules have failed. The operator only ever calls main. */
async function play(userId: string, bug: string, ...moves: unknown[]) {
  const ticket = await callApi(eu, `PUT /game/players/${userId}/ticket`, {
    queue: 'solo',
    lobby: 'new',
    data: bug,
  })
  const id: string = ticket.body.match.match_id
  const post = (action: string, body = {}) =>
    callApi(eu, `POST /game/matches/${id}/${action}`, { user_id: userId, ...body })
  await post('start')
  if (bug === 'leave') await post('leave')

  const failure = await eventually('the rules have failed', async () => {
    for (const move of moves) await post('moves', { move, state_version: 1, update_id: crypto.randomUUID() })
    await callApi(eu, `GET /game/matches/${id}${bug === 'spectate' ? '/public' : `?user_id=${userId}`}`)
    return (await list(id))[0]
  })
  return { id, post, failure }
}

/** Runs `matches debug`, and evaluates its file to get the arguments of `replayCall`. */
async function debug(id: string) {
  expect(await run('debug', id)).toMatchObject({ status: 0, stdout: expect.stringContaining('npm test --') })
  const code = readFileSync(join(cluster.folder, `failure-${id}.test.mjs`), 'utf8')
  const calls: RecordedCall[] = []
  compileFunction(code.replace(/^import .*/gm, ''), ['test', 'replayCall'])(
    (_title: string, body: () => void) => body(),
    (_rules: string, call: RecordedCall) => calls.push(call),
  )
  return { code, calls, call: calls[0] as RecordedCall }
}

// One test covers them all, because each switch between the two modules runs the bundler.
it('[FAIL-3] the test for each kind of call fails as the server did, and passes after a fix', async () => {
  const lines = { start: 3, move: 3, timer: 3, answer: 3, leave: 3, draws: 6, view: 14, spectate: 15 }
  const calls: RecordedCall[] = []
  for (const [bug, line] of Object.entries({ ...lines, invalid: undefined, rejection: undefined })) {
    const { id, failure } = await play(bug, bug, ...(['move', 'draws', 'invalid'].includes(bug) ? [bug] : []))
    const { call } = await debug(id)
    calls.push(call)

    const replay = replayCall(broken, call)
    await expect(replay).rejects.toThrow(failure.message)
    await expect(replay).rejects.toThrow(line ? `rules.mjs:${line})` : /^[^\n]+$/)
    expect(failure.source).toBe(line && 'rules.mjs:1')
  }
  for (const call of calls) expect(await replayCall(fixed, call)).toHaveProperty('state')
})

it('[FAIL-3, RULES-1923] shows a state of 128 KiB, and writes a test that has its limit', async () => {
  const [stateBytes, viewBytes] = [128 * 1024, 64 * 1024]
  const ticket = await callApi(eu, 'PUT /game/players/hoarder/ticket', { queue: 'large', lobby: 'new' })
  const id: string = ticket.body.match.match_id
  const post = (action: string, body = {}) =>
    callApi(eu, `POST /game/matches/${id}/${action}`, { user_id: 'hoarder', ...body })
  await post('start')
  await post('moves', { move: { stateBytes, viewBytes }, state_version: 1 })
  await post('moves', { move: { stateBytes: stateBytes + 1 }, state_version: 2 })

  expect((await run('show', id, '--json')).stdout.length).toBeGreaterThan(stateBytes)
  const { call } = await debug(id)
  expect(JSON.stringify(call.state)).toHaveLength(stateBytes)
  await expect(replayCall(SIZED_RULES, call)).rejects.toThrow('but the limit is 131072 bytes')
  const { state } = await replayCall(SIZED_RULES, { ...call, event: { type: 'view', userId: 'hoarder' } })
  expect(JSON.stringify(state)).toHaveLength(viewBytes)
})

it('[FAIL-3] writes a test for each bug after the match has moved on and ended, and overwrites no file', async () => {
  const { id, post } = await play('ann', 'move', 'bad')
  for (const move of ['bad again', 'ok']) await post('moves', { move, state_version: 1, update_id: move })
  await callApi(main, `GET /game/matches/${id}/public`)
  expect((await post('leave')).body.status).toBe('ended')

  const { code, calls } = await debug(id)
  expect(code).toContain('replayCall("rules.mjs", {')
  expect(calls).toMatchObject([
    { event: { type: 'spectate' }, state: { count: 2 } },
    { event: { move: 'bad' }, state: { count: 1 }, random: { length: 2 } },
  ])
  expect(await run('debug', id)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('already exists'),
  })
})

it('[FAIL-1] matches show prints the event, the message and the line', async () => {
  const [moved, paused] = [await play('bob', 'move', 'e4'), await play('cat', 'timer')]
  expect((await run('show', moved.id)).stdout).toMatch(
    /running, but the rules failed\nFailed: .* on move {"userId":"bob","move":"e4"}\nError: +\[.*\] \(rules.mjs:1\)\n/,
  )
  expect((await run('show', paused.id)).stdout).toContain('paused because the rules failed on the timer')
})

it('[FAIL-5] only an operator gets a failure, even in an open cluster', async () => {
  const { id, failure } = await play('dan', 'move', 1)
  const gameServer = await issueToken('fleet', '--role', 'game-server')
  for (const line of ['GET /api/rules-failures', `GET /api/rules-failures/${id}/${failure.bug_id}`]) {
    expect((await callApi(main, line)).status).toBe(401)
    expect((await callApi(main, line, undefined, gameServer)).status).toBe(403)
  }
})

it("[FAIL-6] an erasure removes the user's failures from every server, including one that it causes", async () => {
  const [erased, other] = [await play('eve', 'move', 1), await play('fay', 'move', 1)]
  const { body } = await callApi(eu, 'PUT /game/players/gus/ticket', {
    queue: 'solo',
    lobby: 'new',
    data: 'leave',
  })
  await callApi(eu, `POST /game/matches/${body.match.match_id}/start`, { user_id: 'gus' })
  for (const userId of ['eve', 'gus'])
    expect((await callApi(main, `DELETE /api/users/${userId}`)).status).toBe(204)

  expect(await run('debug', erased.id)).toMatchObject({ status: 3 })
  expect(await list(body.match.match_id)).toEqual([])
  expect(await list(other.id)).toHaveLength(1)
})

it('[FAIL-7] a move cannot inject code or terminal escapes', async () => {
  const texts = [
    "'); throw 1; ('",
    '\'"${boom}',
    '\'"`\\',
    '*/\n\u2028boom\r',
    '\\\u202e\u001b[2J\u009b',
    '$&',
    '\'"',
    '\u2028"__proto__":',
  ]
  const move = { texts, ...Object.fromEntries(texts.map((text) => [text, text.repeat(9)])) }
  const { id } = await play("');boom('", 'move', move)
  const { code, call } = await debug(id)

  expect(call.event).toEqual({ type: 'move', userId: "');boom('", move })
  expect((code + (await run('show', id)).stdout).replaceAll('\n', '')).not.toMatch(/\p{C}/u)
})

it('[FAIL-7] a test prints no terminal escapes if the rules quote a move', async () => {
  const rules = join(cluster.folder, 'quoting.mjs')
  writeFileSync(
    rules,
    'export const view = () => 0, reduce = (_, { move }) => { console.log(move); throw new Error(move) }',
  )
  const event = { type: 'move', userId: 'ann', move: '\u001b[2J\n    at \u009b (rules.mjs:1)' } as const
  using log = jest.spyOn(console, 'log').mockImplementation(() => {})

  const error = await replayCall(rules, { event, state: 0 }).catch(String)

  for (const output of [error, log.mock.calls.join()]) {
    expect(output).toContain(String.raw`\u001b[2J`)
    expect(output).not.toMatch(/(?!\n)\p{C}/u)
  }
})

it.each([
  '{"__proto__":{"a":1},"constructor":{"name":"boom()"},"":"\\ud800"}',
  `"${'x'.repeat(16_000)}"`,
  '['.repeat(100) + ']'.repeat(100),
  '['.repeat(2_000) + ']'.repeat(2_000),
])('[FAIL-7] unusual state %# is written exactly', (json) => {
  expect(JSON.stringify(compileFunction(`return ${toLiteral(JSON.parse(json))}`)()) === json).toBe(true)
})

it('[UPG-102] doctor checks the matches with the queues.json of the current folder', async () => {
  await play('hal', 'view')
  expect((await cluster.run(['doctor'])).stdout).toMatch(/^error +queue solo: view fails/m)
})

it('[FAIL-8] a test match starts at the time that the test sets', async () => {
  const rules = join(cluster.folder, 'clock.mjs')
  writeFileSync(
    rules,
    'export const view = () => 0, reduce = () => ({ state: Date.now(), timerAtMs: Date.now() + 120000 })',
  )
  const nowMs = Date.UTC(2024, 1, 29)
  const match = await startMatch(rules, { players: ['ann'], nowMs })
  expect(match.state).toBe(nowMs)
  expect(() => match.assertTimerFits(1)).toThrow('can never fire')
  match.advance(120_000)
  expect(match.state).toBe(nowMs + 120_000)
})

it('[FAIL-3] the test for a call that exceeded the time limit does so too', async () => {
  const { call } = await debug((await play('ian', 'none', 'loop')).id)
  await expect(replayCall(broken, call)).rejects.toThrow('ran for more than 250 ms')
  expect(await replayCall(fixed, call)).toEqual({ error: 'No.' })
})

// The liveness simulation limits how long all of this takes.
import { expect, it } from '@jest/globals'
import { SHARDS } from '#src/backend/matches/reminders/reminders.ts'
import { callApi } from '#support/call-api.ts'
import { HOUR_MS, startTimedGame } from '#support/corrected-clock.ts'
import { eventually } from '#support/eventually.ts'
import { shiftClocks } from '#support/shifted-clock.ts'
import { readEmbeddedRows } from '#support/stored-rows.ts'

const DAY_MS = 24 * HOUR_MS

const lateExpiry = (jump: string) =>
  expect.stringContaining(`min late, because all clocks have jumped ${jump}`)

it.each([
  ['ahead', 2 * HOUR_MS],
  ['behind', -2 * HOUR_MS],
])('[HEALTH-20] a server that boots two hours %s works once its clock is right', async (_, errorMs) => {
  await using stack = new AsyncDisposableStack()
  const { cluster, startMatch, waitForResult, waitForRightTime, doctorErrors } = await startTimedGame(stack)
  const server = await cluster.addServer({ CLOCK_OFFSET_MS: String(errorMs) })
  const { match } = await startMatch('live', server)
  const daily = await startMatch('daily', server)
  await daily.match.move(25_000)
  for (const game of daily.games) game.disconnect()

  await shiftClocks(server, { wallMs: -errorMs, monotonicMs: 0 })
  await waitForRightTime(server)

  await waitForResult(daily.match)
  await match.move(1_000)
  await waitForResult(match)
  expect(await doctorErrors()).toEqual([lateExpiry(errorMs > 0 ? 'back' : 'ahead')])
})

it('[HEALTH-20] a timer fires and a failing webhook is retried after a restart on an earlier clock', async () => {
  await using stack = new AsyncDisposableStack()
  const { cluster, webhook, startMatch, waitForResult, doctorErrors } = await startTimedGame(stack)
  const server = await cluster.addServer({ CLOCK_OFFSET_MS: String(2 * HOUR_MS) })
  const [ended, running] = [await startMatch('live', server), await startMatch('live', server)]
  webhook.isUp = false
  await ended.match.move(1)
  await eventually('the first retry fails', () => webhook.failures > 1)
  await running.match.move(20_000)

  await server.kill()
  webhook.failures = 0
  await cluster.addServer({ ...server.env, CLOCK_OFFSET_MS: '0' })
  await eventually('a retry fails after the restart', () => webhook.failures > 0)
  webhook.isUp = true

  await waitForResult(ended.match)
  await waitForResult(running.match)
  expect(await doctorErrors()).toEqual([lateExpiry('back')])
})

it('[MATCH-3440] asynchronous matches survive a boot with a clock that is ten years behind', async () => {
  const errorMs = -3_650 * DAY_MS
  await using stack = new AsyncDisposableStack()
  const { cluster, startMatch, waitForResult, waitForRightTime } = await startTimedGame(stack)
  async function countRows(pattern: RegExp): Promise<number> {
    const rows = (await readEmbeddedRows(cluster.dataDir)).get('match-rows') ?? []
    return rows.filter((row) => pattern.test(row)).length
  }

  const first = await cluster.addServer()
  await eventually(
    'the sweep has saved its cursors',
    async () => (await countRows(/^match_cursors.daily deadlines/)) === SHARDS,
  )
  const [played, abandoned] = [await startMatch('daily', first), await startMatch('daily', first)]
  await played.match.move(3 * DAY_MS)
  await abandoned.match.move(45_000)
  for (const game of [...played.games, ...abandoned.games]) game.disconnect()
  await first.kill()

  // The sweep rewrites both matches, and each of those writes moves a log's tail to a chunk.
  const behind = await cluster.addServer({ ...first.env, CLOCK_OFFSET_MS: String(errorMs) })
  await eventually('the sweep has rewritten the matches', async () => (await countRows(/^match_log/)) === 2)
  await shiftClocks(behind, { wallMs: -errorMs, monotonicMs: 0 })
  await waitForRightTime(behind)
  // A server that has seen its clock jump deletes nothing early, so only a restart shows what has expired.
  await behind.kill()
  const server = await cluster.addServer(first.env)

  const [ann, bob] = played.players
  const path = `/game/matches/${played.match.id}`
  const call = (line: string, body?: object) => callApi(server, line, body, ann.token())
  const { body: list } = await call(`GET /game/players/${ann.userId}/matches`)
  expect(list.matches).toMatchObject([{ match_id: played.match.id, status: 'running' }])
  expect(await call(`POST ${path}/moves`, { move: DAY_MS, state_version: 2 })).toMatchObject({ status: 200 })
  const { body: log } = await call(`GET ${path}/log`)
  expect(log.entries.map(({ data }: { data: string }) => data.trim())).toEqual(['start', 'move', 'move'])

  await waitForResult(abandoned.match)

  const erasure = await callApi(
    server,
    `DELETE /api/users/${bob.userId}`,
    undefined,
    await cluster.operatorToken(),
  )
  expect(erasure.status).toBe(204)
  expect((await call(`GET ${path}`)).body.left).toEqual([bob.userId])
  expect(await countRows(new RegExp(`^tickets.${bob.userId}`))).toBe(0)
  expect(await countRows(new RegExp(`^tickets.${ann.userId}`))).toBe(1)
})

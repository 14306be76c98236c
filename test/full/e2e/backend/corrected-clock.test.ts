// The liveness simulation limits how long all of this takes.
import { expect, it } from '@jest/globals'
import { HOUR_MS, startTimedGame } from '#support/corrected-clock.ts'
import { eventually } from '#support/eventually.ts'
import { shiftClocks } from '#support/shifted-clock.ts'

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

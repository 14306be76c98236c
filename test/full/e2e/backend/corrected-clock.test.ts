// The liveness simulation limits how long all of this takes.
import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import type { MatchEvent } from '#src/backend/index.ts'
import { connect, loginAsGuest } from '#src/client/index.ts'
import { callApi } from '#support/call-api.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { SHIFTED_CLOCK_FLAGS, shiftClocks } from '#support/shifted-clock.ts'
import { startStudioServer, WEBHOOK_ENV } from '#support/studio-server.ts'

const HOUR_MS = 3_600_000
const PLAYER_KEY = 'the key with which the login service signs tokens'
/** A move is the length of the next turn, and a timer ends the match. */
const RULES = `export const view = (state) => state
export const reduce = (state, { type, move = 600_000 }, { nowMs }) =>
  type === 'timer' ? { state, result: 'timeout' } : { state: {}, timerAtMs: nowMs + move }`

it.each([
  ['ahead', 2 * HOUR_MS, []],
  ['behind', -2 * HOUR_MS, [expect.stringContaining('min late, because all clocks have jumped ahead')]],
])(
  '[HEALTH-20] a server that boots two hours %s works once its clock is right',
  async (_, errorMs, errors) => {
    await using stack = new AsyncDisposableStack()
    const events: MatchEvent[] = []
    const receiver = stack.use(
      await startStudioServer((event: MatchEvent, response) => events.push(event) && response.end()),
    )
    const timesOut = ({ id }: { id: string }) =>
      eventually('the result arrives', () =>
        events.some(({ type, data }) => type === 'match.ended' && data.match_id === id),
      )

    const live = { teams: 2, team_size: 1, rules: './rules.js', webhook: receiver.url }
    const MATCH_QUEUES = { live, daily: { ...live, async: true } }
    const settings = { ...WEBHOOK_ENV, PLAYER_KEY, GUESTS: 'true', SESSION_TTL_SECONDS: '300', MATCH_QUEUES }
    const cluster = new ProcessCluster(
      { ...settings, CLOCK_OFFSET_MS: '0' },
      { nodeFlags: SHIFTED_CLOCK_FLAGS },
    )
    stack.defer(() => cluster.close())
    writeFileSync(join(cluster.folder, 'rules.js'), RULES)
    const server = await cluster.addServer({ CLOCK_OFFSET_MS: String(errorMs) })

    async function play(queue: string) {
      const { token, userId } = await loginAsGuest(server.url)
      const game = await (await connect(server.url, { token })).start(userId)
      stack.defer(() => game.disconnect())
      return { game, match: await game.play(queue) }
    }
    const [{ match }] = await Promise.all([play('live'), play('live')])
    const daily = await Promise.all([play('daily'), play('daily')])
    await daily[0].match.move(25_000)
    for (const { game } of daily) game.disconnect()

    await shiftClocks(server, { wallMs: -errorMs, monotonicMs: 0 })
    await eventually('a new session has the right time', async () => {
      const userId = randomUUID()
      const token = signPlayerToken(PLAYER_KEY, userId)
      const { body } = await callApi(server, 'POST /game/start', { user_id: userId }, token)
      return Math.abs(Date.parse(body.started_at) - Date.now()) < HOUR_MS
    })

    await timesOut(daily[0].match)
    await match.move(1_000)
    await timesOut(match)

    const { stdout } = await cluster.run(['doctor'])
    expect(stdout.match(/^error .*/gm) ?? []).toEqual(errors)
  },
)

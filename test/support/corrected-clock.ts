import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import type { MatchEvent } from '#src/backend/index.ts'
import { connect, loginAsGuest } from '#src/client/index.ts'
import { callApi } from './call-api.ts'
import { ProcessCluster, type Settings } from './cluster.ts'
import { eventually } from './eventually.ts'
import type { ServerProcess } from './server-process.ts'
import { SHIFTED_CLOCK_FLAGS } from './shifted-clock.ts'
import { startStudioServer, WEBHOOK_ENV } from './studio-server.ts'

export const HOUR_MS = 3_600_000
const PLAYER_KEY = 'the key with which the login service signs tokens'
/** A move is the length of the next turn, and a timer ends the match. Two events fill the tail of the log. */
const RULES = `export const view = (state) => state
export const reduce = (state, { type, move = 600_000 }, { nowMs }) =>
  type === 'timer'
    ? { state, result: 'timeout' }
    : { state: {}, timerAtMs: nowMs + move, log: [{ data: type.padEnd(3_000) }] }`

/** Sets up a game with the queues `live` and `daily`, for servers whose clocks a test shifts with `CLOCK_OFFSET_MS`. */
export async function startTimedGame(stack: AsyncDisposableStack, store: Settings = {}) {
  const webhook = { isUp: true, failures: 0, events: [] as MatchEvent[] }
  const receiver = stack.use(
    await startStudioServer((event: MatchEvent, response) => {
      if (webhook.isUp) webhook.events.push(event)
      else if (event.type === 'match.ended') webhook.failures += 1
      response.writeHead(webhook.isUp ? 200 : 500).end()
    }),
  )

  const live = { teams: 2, team_size: 1, rules: './rules.js', webhook: receiver.url }
  const MATCH_QUEUES = { live, daily: { ...live, async: true } }
  const settings = { ...WEBHOOK_ENV, PLAYER_KEY, GUESTS: 'true', SESSION_TTL_SECONDS: '300', MATCH_QUEUES }
  const cluster = new ProcessCluster(
    { ...settings, ...store, CLOCK_OFFSET_MS: '0' },
    { nodeFlags: SHIFTED_CLOCK_FLAGS },
  )
  stack.defer(() => cluster.close())
  writeFileSync(join(cluster.folder, 'rules.js'), RULES)

  async function play({ url }: ServerProcess, queue: string) {
    const { token, userId } = await loginAsGuest(url)
    const game = await (await connect(url, { token })).start(userId)
    stack.defer(() => game.disconnect())
    return { userId, token, game, match: await game.play(queue) }
  }

  return {
    cluster,
    webhook,

    startMatch: async (queue: string, server: ServerProcess, otherServer = server) => {
      const [first, second] = await Promise.all([play(server, queue), play(otherServer, queue)])
      return { match: first.match, games: [first.game, second.game], players: [first, second] as const }
    },

    waitForResult: ({ id }: { id: string }) =>
      eventually('the result arrives', () =>
        webhook.events.some(({ type, data }) => type === 'match.ended' && data.match_id === id),
      ),

    waitForRightTime: (server: ServerProcess) =>
      eventually('a new session has the right time', async () => {
        const userId = randomUUID()
        const token = signPlayerToken(PLAYER_KEY, userId)
        const { body } = await callApi(server, 'POST /game/start', { user_id: userId }, token)
        return Math.abs(Date.parse(body.started_at) - Date.now()) < HOUR_MS
      }),

    doctorErrors: async (): Promise<string[]> => {
      const { stdout } = await cluster.run(['doctor'])
      return stdout.match(/^error .*/gm) ?? []
    },
  }
}

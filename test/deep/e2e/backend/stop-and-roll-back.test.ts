import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from '@jest/globals'
import { callApi } from '#support/call-api.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { sendWithRetries } from '#support/waiting-player.ts'

/** The lease of a stopped server has expired after this long. */
const STOPPED_MS = 2_000
const MATCH_QUEUES = { duel: { teams: 2, team_size: 1, rules: './rules.js' } }

/** The turn is long, so that a busy machine cannot end it. The state shows how much of it a move has used. */
const rules = (onMove: string) => `export const view = (state) => state
export function reduce(state, event, { nowMs }) {
  if (!state) return { state: { startedAtMs: nowMs }, timerAtMs: nowMs + 600_000 }
  if (event.type !== 'move') return { state }
  ${onMove}
}`
const BROKEN_RULES = rules(`throw new Error('a bug')`)
const GOOD_RULES = rules('return { state: { usedMs: nowMs - state.startedAtMs } }')

itNeeding('POSIX signals')(
  '[UPG-127] a rollback that stops all servers first takes no time from a player whose moves fail',
  async () => {
    await using cluster = new ProcessCluster({ MATCH_QUEUES, REQUEST_TIMEOUT_SECONDS: '60' })
    const rulesPath = join(cluster.folder, 'rules.js')
    writeFileSync(rulesPath, BROKEN_RULES)
    const main = await cluster.addServer()
    const eu = await cluster.addRegion(main, 'eu')

    const putTicket = (userId: string, body: object) =>
      sendWithRetries('PUT', `${main.url}/game/players/${userId}/ticket`, body)
    const { match } = await putTicket('ann', { queue: 'duel', lobby: 'new' })
    await putTicket('bob', { lobby: match.code })
    const path = `/game/matches/${match.match_id}`
    const move = { user_id: 'ann', state_version: 0, move: {} }

    const startedAtMs = Date.now()
    await sendWithRetries('POST', `${main.url}${path}/start`, { user_id: 'ann' })
    await eventually(
      'the move fails',
      async () => (await callApi(eu, `POST ${path}/moves`, move)).body.code === 'rules_failed',
    )

    await Promise.all([main.stop(), eu.stop()])
    writeFileSync(rulesPath, GOOD_RULES)
    await sleep(STOPPED_MS)
    await cluster.addServer(main.env)
    const newEu = await cluster.addServer(eu.env)

    const moved = await sendWithRetries('POST', `${newEu.url}${path}/moves`, move)
    expect(moved.state.usedMs).toBeLessThan(Date.now() - startedAtMs - STOPPED_MS)
  },
)

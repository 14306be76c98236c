import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '#src/client/index.ts'
import type { InProcessCluster } from './cluster.ts'

/** With this many players, `fillPage` never waits for the limit on moves per second. */
const USER_IDS = ['ann', 'bob', 'cat', 'dan', 'eve', 'fay', 'gus', 'hal']
export const FILLER_COUNT = 40

const RULES = `
  export const view = () => null
  export function reduce(_state, { type, move }) {
    if (type === 'start') return { state: 0, log: [{ data: 'dealt' }], turn: ['bob'], summary: { round: 1 } }
    if (move === 'fill') return { state: 0, log: [{ data: 'filler'.padEnd(2_100, '.') }] }
    return { state: 0, log: move }
  }`

/** Starts a match that has a turn, a summary and one log entry. */
export async function startLoggedMatch(cluster: InProcessCluster) {
  const rules = join(cluster.folder, 'logging-rules.mjs')
  writeFileSync(rules, RULES)
  const { url } = await cluster.addServer({
    MATCH_QUEUES: { table: { teams: USER_IDS.length, team_size: 1, latency_ms: [60_000, 60_000], rules } },
  })
  const client = await connect(url)
  const sessions = await Promise.all(USER_IDS.map((userId) => client.start(userId)))
  const matches = await Promise.all(sessions.map((session) => session.play('table')))

  return {
    url,
    id: matches[0]?.id ?? '',
    log: async (...entries: { data: string; to?: string[] }[]) => void (await matches[0]?.move(entries)),
    /** Logs more than one page can hold. */
    async fillPage(): Promise<void> {
      for (let index = 0; index < FILLER_COUNT; index++) await matches[index % matches.length]?.move('fill')
    },
    [Symbol.asyncDispose]: async () => void (await Promise.all(sessions.map((session) => session.exit()))),
  }
}

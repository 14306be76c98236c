import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Report } from '#src/cli/loadtest/report.ts'
import { runGamemesh } from './e2e/gamemesh-process.ts'
import { eventually } from './eventually.ts'

export const PLAYER_KEY = 'the-key-of-the-load-tests-players'

/** An endless game in which the players take turns. */
export const ROUND_ROBIN = `
export function reduce(state, event, { players }) {
  if (!state) return { state: { seats: players.map(({ userId }) => userId), count: 0 } }
  return { state: { ...state, count: state.count + Number(event.type === 'move') } }
}
export const view = (state) => state
export const moves = ({ seats, count }, userId) => (seats[count % seats.length] === userId ? [1, 2] : [])
`

/** Returns the path of the queue file. */
export function writeGame(folder: string, rules = ROUND_ROBIN, queue: object = {}): string {
  const game = { teams: 2, team_size: 1, latency_ms: [60_000, 60_000], rules: './rules.ts', ...queue }
  writeFileSync(join(folder, 'rules.ts'), rules)
  writeFileSync(join(folder, 'queues.json'), JSON.stringify({ game }))
  return join(folder, 'queues.json')
}

/** Starts a load test that runs until `interrupt` is called, unless the flags end it sooner. */
export function startLoadtest(folder: string, flags: string, environment: object = { PLAYER_KEY }) {
  const args = `loadtest --json --think 250ms --seconds 3600 ${flags}`.split(' ')
  const { written, signal, finished } = runGamemesh(args, { folder, environment: { ...environment } })
  const shownMoves = () => [...written().stderr.matchAll(/(\d+) moves/g)].map(([, count]) => Number(count))

  async function result() {
    const { status, stdout, stderr } = await finished
    return { status, stderr, report: JSON.parse(stdout || '{}') as Report }
  }

  return {
    result,
    interrupt() {
      signal('SIGINT')
      return result()
    },
    /** Waits until the progress shows more moves than it does now. */
    async waitForMoves(count = 1) {
      const before = shownMoves().at(-1) ?? 0
      await eventually('the players move', () => shownMoves().some((shown) => shown >= before + count))
    },
    waitForError: (count = 1) =>
      eventually('a player gets an error', () =>
        written()
          .stderr.matchAll(/(\d+) errors/g)
          .some(([, shown]) => Number(shown) >= count),
      ),
    [Symbol.dispose]: () => signal('SIGKILL'),
  }
}

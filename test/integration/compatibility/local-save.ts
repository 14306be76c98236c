// Records a save of local play, and what the players see when they continue it.
import { join } from 'node:path'
import { mock } from 'node:test'
import { pathToFileURL } from 'node:url'
import type { Match } from '#src/client/index.ts'
import { LocalGame, type LocalOptions } from '#src/local/index.ts'
import { eventually } from '#support/eventually.ts'

/** The contents of `localStorage`. */
type Items = Record<string, string>

export interface LocalSave {
  readonly items: Items
  readonly continuation: unknown
}

/** Exceeds the timer in `local-rules.js`. */
const SKIPPED_MS = 120_000

export async function recordLocalSave(folder: string): Promise<LocalSave> {
  const items = {}
  const game = await openGame(folder, items, {
    players: [{ userId: 'ann', skill: 7, profile: { name: 'Ann' }, data: { deck: 'fire' } }, 'bob'],
    settings: { minutes: 5 },
    seed: 1,
  })
  await game.seat('ann').move('think')
  game.stop()
  return { items, continuation: await continueLocalSave(folder, { ...items }) }
}

/** Lets the pending task finish and the timer fire, and makes a move. It updates `items`. */
export async function continueLocalSave(folder: string, items: Items) {
  using cleanup = new DisposableStack()
  const game = await openGame(folder, items, { players: ['ann', 'bob'], onTask: ({ task }) => task })
  cleanup.defer(() => game.stop())
  const [ann, bob] = [game.seat('ann'), game.seat('bob')]
  await eventually('the task is answered', () => JSON.stringify(ann.state).includes('"answer"'))

  const laterMs = performance.now() + SKIPPED_MS
  const clock = mock.method(performance, 'now', () => laterMs)
  cleanup.defer(() => clock.mock.restore())
  await bob.move('pass')
  return { ann: await describeSeat(ann), bob: await describeSeat(bob) }
}

async function openGame(folder: string, items: Items, options: LocalOptions): Promise<LocalGame> {
  const rules = await import(pathToFileURL(join(folder, 'local-rules.js')).href)
  const storage = {
    getItem: (key: string) => items[key],
    setItem: (key: string, value: string) => (items[key] = value),
  }
  return new LocalGame(rules, { ...options, storageKey: 'duel', storage })
}

async function describeSeat(match: Match) {
  const { id, status, state, turn, summary, players } = match
  const log = await Array.fromAsync(match.readLog(), ({ data, stateVersion }) => ({ data, stateVersion }))
  return { id, status, state, turn, summary, players, log }
}

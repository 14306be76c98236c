import { mock } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals'
import type { RulesContext, RulesEvent, RulesOutcome } from '#src/backend/matches/rules/rules.ts'
import { LocalGame, type LocalOptions } from '#src/local/index.ts'
import { enableMockTimers } from '#support/mock-timers.ts'
import * as sizedRules from '#support/sized-rules.ts'

const SAVE_KEY = 'gamemesh-save:test'

type State = { context: unknown; events: unknown[] }

/** A move is a part of the outcome, so each test decides what the rules do. */
const rules = {
  reduce(state: State | null, event: RulesEvent, context: RulesContext): RulesOutcome<State> {
    if (!state) return { state: { context, events: [] }, timerAtMs: context.nowMs + 30_000 }

    state.events.push(event.type === 'answer' ? event.answer : event.type)
    return { state, ...(event.type === 'move' && Object(event.move)) }
  },
  view: (state: State) => state,
}

let items: Map<string, string>
let games: LocalGame[]
const onError = jest.fn()
const storage = {
  getItem: (key: string) => items.get(key),
  setItem: (key: string, value: string) => items.set(key, value),
}

beforeEach(() => {
  items = new Map()
  games = []
  onError.mockClear()
  enableMockTimers({ apis: ['setTimeout', 'Date'], now: Date.UTC(2030, 0, 1) })
  jest.spyOn(performance, 'now').mockImplementation(() => Date.now())
  jest.spyOn(console, 'error').mockImplementation(() => {})
})

afterEach(async () => {
  for (const game of games) game.stop()
  await setImmediate()
  jest.restoreAllMocks()
  mock.timers.reset()
})

function open(options: Partial<LocalOptions<typeof rules>> = {}, module: object = {}) {
  const game = new LocalGame(
    { ...rules, ...module },
    { players: ['ann', 'bob'], storageKey: 'test', storage, onError, ...options },
  )
  games.push(game)
  return { game, ann: game.seat('ann') }
}

async function advance(ms: number): Promise<void> {
  mock.timers.tick(ms)
  await setImmediate()
}

const withCode = (code: string) => expect.objectContaining({ code })

function fillStorage() {
  return jest.spyOn(storage, 'setItem').mockImplementation(() => {
    throw new DOMException('', 'QuotaExceededError')
  })
}

describe('a local game', () => {
  it("[LOCAL-1850] fills the queue's teams in turn, and expires after its max_minutes", async () => {
    const players = [{ userId: 'ann', profile: 'Ann', data: 7 }, 'bob', 'cy']
    const { ann } = open({
      players,
      queue: { name: 'pairs', teams: 2, team_size: 2, max_minutes: 1 },
      settings: 'fast',
    })

    expect(ann.state?.context).toMatchObject({
      queue: 'pairs',
      settings: 'fast',
      players: [{ team: 0, profile: 'Ann', data: 7 }, { team: 1 }, { team: 0 }],
    })
    await advance(61_000)
    expect(ann.status).toBe('ended')
  })

  it.each<[string, Partial<LocalOptions>]>([
    ['at least one player', { players: [] }],
    ['their own user ID', { players: ['ann', 'ann'] }],
    ['1 teams of 1', { queue: { teams: 1, team_size: 1 } }],
    ['at least 3 players', { queue: { min_players: 3 } }],
    ['profile must be at most 256 bytes', { players: [{ userId: 'ann', profile: 'x'.repeat(300) }] }],
    ['storageKey outside a page', { storage: undefined }],
  ])('[LOCAL-1850] rejects options with "%s"', (message, options) => {
    expect(() => open(options)).toThrow(message)
    expect(items.size).toBe(0)
  })

  it('shows a move as pending before it applies the move', async () => {
    const { ann } = open()
    const turns: unknown[] = []
    ann.on('change', () => turns.push([ann.pendingMoves.length, ...ann.turn]))
    await advance(1)

    await ann.move({ turn: ['bob'] })
    expect(turns).toEqual([[0], [1], [0, 'bob']])
  })

  it('returns the same seat until it is closed', async () => {
    const { game, ann } = open()
    expect(game.seat('ann')).toBe(ann)

    ann.close()
    await game.seat('bob').move({})
    expect(ann.state?.events).toEqual([])
    expect(game.seat('ann').state?.events).toEqual(['move'])
  })

  it('[LOCAL-1854] starts one rematch for all seats, and saves it', async () => {
    const { game, ann } = open()
    const bob = game.seat('bob')
    await expect(ann.rematch()).rejects.toEqual(withCode('match_not_ended'))
    await ann.move({ result: 'draw', summary: '1-1' })

    const [next, bobsNext] = await Promise.all([ann.rematch(), bob.rematch()])
    expect(next).toMatchObject({
      id: bobsNext.id,
      rematchOf: ann.id,
      state: { context: { previousSummary: '1-1' } },
    })
    expect(open().ann.id).toBe(next.id)
  })

  it("[LOCAL-1854] cancels the old match's task and rejects its moves after a restart", async () => {
    const onTask = ({ signal }: { signal: AbortSignal }) =>
      new Promise((resolve) => signal.addEventListener('abort', () => resolve('late')))
    const { game, ann } = open({ onTask })
    await ann.move({ task: 1 })
    await advance(1)

    game.restart()
    await expect(ann.move({})).rejects.toEqual(withCode('match_ended'))
    await advance(1_000)
    expect(open().ann.state?.events).toEqual([])
  })
})

describe('a saved game', () => {
  it('[LOCAL-1851] continues a week later with its log and its remaining time', async () => {
    const first = open()
    await first.ann.move({ log: [{ data: 'hello' }, { data: 'secret', to: ['bob'] }] })
    await advance(20_000)
    first.game.stop()
    await advance(7 * 24 * 3_600_000)

    const { ann } = open()
    expect(ann.nowMs()).toBe(first.ann.nowMs())
    expect(await Array.fromAsync(ann.readLog())).toMatchObject([{ data: 'hello' }])
    await advance(9_999)
    expect(ann.state?.events).toEqual(['move'])
    await advance(1_000)
    expect(ann.state?.events).toEqual(['move', 'timer'])
  })

  it('[LOCAL-1851] can be detected without opening it', async () => {
    expect(LocalGame.hasSave('test', storage)).toBe(false)
    const { ann } = open()
    expect(LocalGame.hasSave('test', storage)).toBe(true)
    await ann.move({})
  })

  it('[LOCAL-1851] runs its pending task again at once', async () => {
    const first = open({ onTask: () => new Promise(() => {}) })
    await first.ann.move({ task: 1 })
    await advance(10_000)
    first.game.stop()

    const { ann } = open({ onTask: () => 'answer' })
    await advance(1)
    expect(ann.state?.events).toEqual(['move', 'answer'])
  })

  it.each<[string, string, (json: string) => string]>([
    ['is empty', 'save_damaged', () => ''],
    ['is cut off', 'save_damaged', (json) => json.slice(0, -20)],
    ['has a changed letter', 'save_damaged', (json) => json.replace('bob', 'bib')],
    ['has a newer format', 'save_incompatible', (json) => json.replace('"format":1', '"format":2')],
  ])('[LOCAL-1852] that %s gets %s, and is replaced only on request', (_name, code, damage) => {
    open().game.stop()
    const damaged = damage(String(items.get(SAVE_KEY)))
    items.set(SAVE_KEY, damaged)

    expect(() => open()).toThrow(withCode(code))
    expect(items.get(SAVE_KEY)).toBe(damaged)
    expect(open({ resume: false }).ann.id).toBe(open().ann.id)
  })

  it.each<[string, Partial<LocalOptions>, object]>([
    ['another rulesVersion', { rulesVersion: 2 }, {}],
    ['another queue', { queue: { name: 'other' } }, {}],
    ['rules with other fields', {}, { reduce: () => ({ state: { board: [] } }) }],
    ['a view that fails', {}, { view: ({ board }: { board: [] }) => board.length }],
  ])('[LOCAL-1852] is kept, but not resumed, with %s', async (_name, options, module) => {
    await open().ann.move({})
    const before = new Map(items)

    expect(() => open(options, module)).toThrow(withCode('save_incompatible'))
    expect(items).toEqual(before)
  })

  it('[LOCAL-1851] is resumed by rules with other fields if they keep the rulesVersion', async () => {
    await open().ann.move({})
    expect(open({ rulesVersion: 1 }, { reduce: () => ({ state: { board: [] } }) }).ann.state?.events).toEqual(
      ['move'],
    )
  })

  it.each(['move', 'timer', 'answer'])(
    '[LOCAL-1852] stops without showing a %s that cannot be saved',
    async (type) => {
      const { ann } = open({ onTask: () => 'answer' })
      await ann.move(type === 'answer' ? { task: 1 } : {})
      const full = fillStorage()
      if (type !== 'move') await advance(type === 'timer' ? 31_000 : 1)

      await expect(ann.move({})).rejects.toThrow('the storage is full')
      await advance(60_000)
      expect(onError.mock.calls).toEqual([[withCode('save_failed')]])
      expect(full).toHaveBeenCalledTimes(1)
      expect(ann.state?.events).toEqual(['move'])

      full.mockRestore()
      expect(open().ann.state?.events).toEqual(['move'])
    },
  )

  it('[LOCAL-1853] cannot be changed by the tab that had it before', async () => {
    const first = open()
    const second = open()

    await expect(first.ann.move({})).rejects.toEqual(withCode('save_conflict'))
    await second.ann.move({})
    expect(() => first.game.restart()).toThrow(withCode('save_conflict'))
    first.game.stop()
    await advance(1)
    expect(onError.mock.calls).toEqual([[withCode('save_conflict')]])
    expect(open().ann.state?.events).toEqual(['move'])
  })

  it('[LOCAL-1853] keeps a move that the second tab sees only after it has opened', async () => {
    const first = open()
    const outdated = String(items.get(SAVE_KEY))
    await first.ann.move({ summary: 'first' })
    jest.spyOn(storage, 'getItem').mockReturnValueOnce(outdated)

    await expect(open().ann.move({ summary: 'second' })).rejects.toEqual(withCode('save_conflict'))
    expect(open().ann.summary).toBe('first')
  })
})

describe("a local game's max_state_kib", () => {
  const LARGE = { stateBytes: 128 * 1024, viewBytes: 64 * 1024 }

  it('[RULES-1923] is 16 unless the queue has another one', async () => {
    await expect(open({}, sizedRules).ann.move(LARGE)).rejects.toEqual(withCode('rules_failed'))

    const { ann } = open({ queue: { max_state_kib: 20 }, resume: false }, sizedRules)
    await ann.move({ stateBytes: 20 * 1024 })
    await expect(ann.move({ stateBytes: 20 * 1024 + 1 })).rejects.toEqual(withCode('rules_failed'))
    expect(() => open({ queue: { max_state_kib: 129 } })).toThrow('an integer from 16 to 128')
  })

  it('[UPG-1922] can be lowered without breaking a save', async () => {
    await open({ queue: { max_state_kib: 128 } }, sizedRules).ann.move(LARGE)

    const { ann } = open({ queue: { max_state_kib: 16 } }, sizedRules)
    expect(ann.state).toBe(sizedRules.stringOfBytes(LARGE.viewBytes))
    await ann.move(LARGE)
  })

  it('[UPG-1922] can be lowered below the initial state without breaking a save', async () => {
    open({ queue: { max_state_kib: 128 }, settings: LARGE }, sizedRules)
    await open({ queue: { max_state_kib: 16 } }, sizedRules).ann.move(LARGE)
  })
})

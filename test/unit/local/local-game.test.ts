import { describe, expect, it, jest } from '@jest/globals'
import type { RulesContext } from '#src/backend/matches/rules/rules.ts'
import { GamemeshError } from '#src/client/errors.ts'
import { LocalGame, type LocalOptions } from '#src/local/index.ts'
import { parseGame, serializeGame } from '#src/local/saved-game.ts'
import * as sizedRules from '#support/sized-rules.ts'
import {
  advance,
  fillStorage,
  items,
  onError,
  open,
  rules,
  SAVE_KEY,
  storage,
  useLocalGames,
  withCode,
} from './local-games.ts'

useLocalGames()

/** Returns rules that only choose the initial state. */
const startingWith = (initial: (context: RulesContext) => unknown) => ({
  reduce: (state: unknown, _event: unknown, context: RulesContext) => ({ state: state ?? initial(context) }),
})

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
    ['storageKey must be a string', { storageKey: 1 as never }],
    ['synchronous getItem', { storage: { ...storage, getItem: async () => null } as never }],
    ['players must list', { players: 'ann' as never }],
    ['each have their own user ID', { players: [{ userId: 1 as never }] }],
    ['queue must be an object', { queue: 'duel' as never }],
    ['max_minutes must be a positive number', { queue: { max_minutes: 0 } }],
    ['max_minutes must be', { queue: { max_minutes: Infinity } }],
    ['fit into', { players: [{ userId: 'ann', team: -1 }] }],
    ['fit into the queue', { players: [{ userId: 'ann', team: 0.5 }] }],
    ['2 teams', { players: [{ userId: 'ann', team: 2 }], queue: { teams: 2 } }],
  ])('[LOCAL-1850] rejects options with "%s"', (message, options) => {
    expect(() => open(options)).toThrow(message)
    expect(() => open(options)).toThrow(GamemeshError)
    expect(items.size).toBe(0)
  })

  it('[LOCAL-1850] rejects incomplete rules, missing options and the seat of a stranger', () => {
    expect(() => open({}, { reduce: undefined })).toThrow('exports reduce and view')
    expect(() => open({}, { view: undefined })).toThrow('exports reduce and view')
    expect(() => new LocalGame(rules, undefined as never)).toThrow('options must be an object')
    expect(() => open().game.seat('eve')).toThrow('one of the players')
  })

  it('[LOCAL-1850] is asynchronous only if its queue is', () => {
    expect(open().ann.isAsync).toBe(false)
    expect(open({ queue: { async: true }, resume: false }).ann.isAsync).toBe(true)
  })

  it('[LOCAL-1881] repeats its random numbers only with a seed, and not in a rematch', async () => {
    const dice = {
      reduce: (state: unknown) => (state ? { state, result: 'done' } : { state: Math.random() }),
    }
    const roll = (seed?: number) => open({ seed, resume: false }, dice).ann
    expect(roll(1).state).toBe(roll(1).state)
    expect(roll().state).not.toBe(roll().state)

    const ann = roll(1)
    await ann.move({})
    expect((await ann.rematch()).state).not.toBe(ann.state)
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

  it('keeps the new seat when the seat of the previous match is closed', () => {
    const { game, ann } = open()
    game.restart()
    const next = game.seat('ann')
    ann.close()
    expect(game.seat('ann')).toBe(next)
  })

  it('cancels its task, and rejects moves and a restart, once it is stopped', async () => {
    const onTask = jest.fn((_task: { signal: AbortSignal }) => new Promise(() => {}))
    const { game, ann } = open({ onTask })
    await ann.move({ task: 1 })
    await advance(1)
    game.stop()
    const saved = items.get(SAVE_KEY)

    expect(onTask.mock.calls[0]?.[0].signal.aborted).toBe(true)
    await expect(ann.move({})).rejects.toEqual(withCode('session_ended'))
    expect(() => game.restart()).toThrow(withCode('session_ended'))
    expect(items.get(SAVE_KEY)).toBe(saved)
  })

  it('[LOCAL-1854] does not start a rematch over when the second player requests it', async () => {
    const { game, ann } = open()
    const bob = game.seat('bob')
    await ann.move({ result: 'draw' })
    await (await ann.rematch()).move({})
    expect((await bob.rematch()).state?.events).toEqual(['move'])
  })

  it('[LOCAL-1854] starts a rematch without a player who has left only if min_players allows it', async () => {
    const rematchWithoutCy = async (queue: LocalOptions['queue']) => {
      const { game, ann } = open({ players: ['ann', 'bob', 'cy'], queue, resume: false })
      await game.seat('cy').leave()
      await ann.move({ result: 'draw' })
      return ann.rematch()
    }
    expect((await rematchWithoutCy({ min_players: 2 })).teams.flat()).toEqual(['ann', 'bob'])
    await expect(rematchWithoutCy({})).rejects.toEqual(withCode('not_enough_players'))
  })

  it("[LOCAL-1854] does not count the previous match's moves toward the rate limit", async () => {
    const { ann } = open()
    for (let count = 1; count < 5; count++) await ann.move({})
    await ann.move({ result: 'draw' })

    const next = await ann.rematch()
    void next.move({}).catch(() => {})
    await advance(1)
    expect(next.state?.events).toEqual(['move'])
  })

  it("[LOCAL-1854] does not let the old match's timer replace the save after a restart", async () => {
    const { game } = open()
    await advance(20_000)
    game.restart()
    await advance(20_000)
    expect(open().ann.id).toBe(game.seat('ann').id)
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

  const randomField = startingWith(() => ({ [Math.random()]: 1 }))
  const datedField = startingWith(({ nowMs }) => ({ [nowMs]: 1 }))

  it.each<[string, object, object]>([
    ['depend on a random number', randomField, randomField],
    ['depend on the date', datedField, datedField],
    ['are in another order', startingWith(() => ({ a: 1, b: 2 })), startingWith(() => ({ b: 2, a: 1 }))],
  ])('[LOCAL-1851] is resumed if the fields of its initial state %s', async (_name, before, after) => {
    const { ann } = open({}, before)
    await advance(1_000)
    expect(open({}, after).ann.id).toBe(ann.id)
  })

  it.each<[string, object, object]>([
    [
      'need the settings, and have other fields',
      startingWith(({ settings }) => ({ cells: (settings as number[]).length })),
      startingWith(({ settings }) => ({ board: (settings as number[]).length })),
    ],
    ['no longer start the match', startingWith(() => null), { reduce: () => JSON.parse('a bug') }],
  ])('[LOCAL-1852] is not resumed by rules that %s', (_name, before, after) => {
    open({ settings: [3, 3] }, before)
    expect(() => open({}, after)).toThrow(withCode('save_incompatible'))
  })

  it('[LOCAL-1852] of another queue names that queue as the cause', () => {
    open({ queue: { name: 'duel' } })
    expect(() => open()).toThrow(expect.objectContaining({ cause: expect.stringContaining('"duel"') }))
  })

  it('[LOCAL-1852] is not resumed if a newer version has given the match an unknown status', () => {
    open().game.stop()
    const game = parseGame(String(items.get(SAVE_KEY)))
    items.set(SAVE_KEY, serializeGame({ ...game, row: { ...game.row, status: 'adjourned' as never } }))
    expect(() => open()).toThrow(withCode('save_incompatible'))
  })

  it('[LOCAL-1851] is resumed although the rules have no view for a player who has left', async () => {
    await open().game.seat('bob').leave()
    const view = (state: unknown, userId: string) => (userId === 'ann' ? state : undefined)
    expect(open({}, { view }).ann.left).toEqual(['bob'])
  })

  it('[LOCAL-1851] is written once for each move, and not when it is resumed', async () => {
    open().game.stop()
    const setItem = jest.spyOn(storage, 'setItem')
    await open().ann.move({})
    expect(setItem.mock.calls.filter(([key]) => key === SAVE_KEY)).toHaveLength(1)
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
      expect(console.error).not.toHaveBeenCalled()
      expect(ann.state?.events).toEqual(['move'])

      full.mockRestore()
      expect(open().ann.state?.events).toEqual(['move'])
    },
  )

  it('[LOCAL-1852] reports a failed save after the last change event', async () => {
    const calls: string[] = []
    const { ann } = open({ onError: () => calls.push('error') })
    ann.on('change', () => calls.push('change'))
    fillStorage()

    await ann.move({}).catch(() => {})
    await advance(1)
    expect(calls.slice(-2)).toEqual(['change', 'error'])
  })

  it('[LOCAL-1884] logs once that the storage is blocked if the game has no onError', async () => {
    const { game } = open({ onError: undefined })
    const log = jest.spyOn(console, 'error')
    jest.spyOn(storage, 'setItem').mockImplementation(() => {
      throw new DOMException('', 'SecurityError')
    })

    game.stop()
    await advance(1)
    expect(log.mock.calls).toEqual([
      [expect.stringContaining('the storage is blocked'), { code: 'save_failed' }],
    ])
  })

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

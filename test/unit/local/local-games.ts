import { mock } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { afterEach, beforeEach, expect, jest } from '@jest/globals'
import type { RulesContext, RulesEvent, RulesOutcome } from '#src/backend/matches/rules/rules.ts'
import { LocalGame, type LocalOptions } from '#src/local/index.ts'
import { enableMockTimers } from '#support/mock-timers.ts'

export const SAVE_KEY = 'gamemesh-save:test'

type State = { context: unknown; events: unknown[] }

/** A move is a part of the outcome, so each test decides what the rules do. */
export const rules = {
  reduce(state: State | null, event: RulesEvent, context: RulesContext): RulesOutcome<State> {
    if (!state) return { state: { context, events: [] }, timerAtMs: context.nowMs + 30_000 }

    state.events.push(event.type === 'answer' ? event.answer : event.type)
    return { state, ...(event.type === 'move' && Object(event.move)) }
  },
  view: (state: State) => state,
}

export const items = new Map<string, string>()
let games: LocalGame[]
export const onError = jest.fn()
export const storage = {
  getItem: (key: string) => items.get(key),
  setItem: (key: string, value: string) => items.set(key, value),
}

/** Gives each test of the calling file empty storage and virtual time, and stops its games afterward. */
export function useLocalGames(): void {
  beforeEach(() => {
    items.clear()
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
}

export function open(options: Partial<LocalOptions<typeof rules>> = {}, module: object = {}) {
  const game = new LocalGame(
    { ...rules, ...module },
    { players: ['ann', 'bob'], storageKey: 'test', storage, onError, ...options },
  )
  games.push(game)
  return { game, ann: game.seat('ann') }
}

export async function advance(ms: number): Promise<void> {
  mock.timers.tick(ms)
  await setImmediate()
}

export const withCode = (code: string) => expect.objectContaining({ code })

export function fillStorage() {
  return jest.spyOn(storage, 'setItem').mockImplementation(() => {
    throw new DOMException('', 'QuotaExceededError')
  })
}

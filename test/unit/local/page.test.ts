// How a local game follows the page's visibility and its other tabs.
import { getEventListeners } from 'node:events'
import { afterEach, beforeEach, expect, it, jest } from '@jest/globals'
import { advance, items, onError, open, SAVE_KEY, storage, useLocalGames, withCode } from './local-games.ts'

let page: EventTarget & { hidden: boolean }

useLocalGames()

beforeEach(() => {
  page = Object.assign(new EventTarget(), { hidden: false })
  Object.assign(globalThis, { document: page, addEventListener: page.addEventListener.bind(page) })
})

afterEach(() => {
  for (const name of ['document', 'addEventListener']) Reflect.deleteProperty(globalThis, name)
})

const fire = (type: string) => page.dispatchEvent(new Event(type))

function setHidden(hidden: boolean): void {
  page.hidden = hidden
  fire('visibilitychange')
}

it.each([
  ['is hidden', () => setHidden(true), () => setHidden(false)],
  ['is unloaded without a change of visibility', () => fire('pagehide'), () => fire('pageshow')],
])('[LOCAL-1882] the clock stands still while the page %s', async (_title, leave, comeBack) => {
  const { ann } = open()
  const startMs = Date.now()
  await advance(20_000)
  leave()
  const setTimer = jest.spyOn(globalThis, 'setTimeout')
  await advance(60_000)
  expect([ann.isPaused(), ann.nowMs()]).toEqual([true, startMs + 20_000])
  expect(setTimer).not.toHaveBeenCalledWith(expect.anything(), 10_400)

  comeBack()
  await advance(10_000)
  expect([ann.isPaused(), ann.state?.events]).toEqual([false, []])
  await advance(400)
  expect(ann.state?.events).toEqual(['timer'])
})

it('[LOCAL-1882] a game that opens in a hidden page begins paused', async () => {
  page.hidden = true
  const { ann } = open()
  await advance(60_000)
  expect([ann.isPaused(), ann.state?.events]).toEqual([true, []])
})

it('a page that is hidden and then unloaded saves the game once', () => {
  open()
  const setItem = jest.spyOn(storage, 'setItem')
  setHidden(true)
  fire('pagehide')
  expect(setItem).toHaveBeenCalledTimes(1)
})

it('[LOCAL-1883] a game stops as soon as another tab opens it', async () => {
  const { ann } = open()
  open()
  fire('storage')
  expect(ann.isPaused()).toBe(true)

  await advance(60_000)
  expect(onError.mock.calls).toEqual([[withCode('save_conflict')]])
})

it('a stopped game leaves no listener on the page', () => {
  open().game.stop()
  const types = ['visibilitychange', 'pagehide', 'pageshow', 'storage']
  expect(types.flatMap((type) => getEventListeners(page, type))).toEqual([])
})

it('[LOCAL-1851] a game is saved in localStorage by default, which returns null for a missing key', () => {
  const original = Object.getOwnPropertyDescriptor(globalThis, 'localStorage')
  const value = { ...storage, getItem: (key: string) => items.get(key) ?? null }
  Object.defineProperty(globalThis, 'localStorage', { value, configurable: true })

  try {
    open({ storage: undefined }).game.stop()
    expect(items.has(SAVE_KEY)).toBe(true)
  } finally {
    if (original) Object.defineProperty(globalThis, 'localStorage', original)
    else Reflect.deleteProperty(globalThis, 'localStorage')
  }
})

it('a game starts in a page that is served over plain HTTP, which has no crypto.randomUUID', () => {
  const randomUUID = jest.spyOn(crypto, 'randomUUID')
  open()
  expect(randomUUID).not.toHaveBeenCalled()
})

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals'
import type { Browser, BrowserContextOptions, Page, Route } from 'playwright-core'
import { openBrowser } from '../../browser/browser.ts'
import { ProcessCluster } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import type { ServerProcess } from '../../support/server-process.ts'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
const PHONE = { colorScheme: 'dark', viewport: { width: 360, height: 640 }, hasTouch: true } as const
const START_MS = Date.now()

const cluster = new ProcessCluster()
let main: ServerProcess
let eu: ServerProcess
let browser: Browser

beforeAll(async () => {
  ;[{ main, eu }, browser] = await Promise.all([cluster.addLocalServers(), openBrowser()])
})

afterEach(async () => {
  for (const context of browser.contexts()) await context.close()
})

afterAll(async () => {
  await browser.close()
  await cluster.close()
})

const status = (page: Page, text: string | RegExp) => page.getByRole('status').getByText(text).waitFor()
const square = (page: Page, number: number) => page.getByRole('button', { name: `Square ${number}` })
const board = (page: Page) =>
  page.evaluate(`[...document.querySelectorAll('#board button')].map(({ value }) => value || '.').join('')`)

async function openGame(region: string, options: BrowserContextOptions = {}): Promise<Page> {
  const page = await (await browser.newContext(options)).newPage()
  // The turn timer must not expire on a slow machine.
  await page.clock.setFixedTime(START_MS)
  await page.goto(`${main.url}/tic-tac-toe?region=${region}`)
  return page
}

/** Waits for the match, and returns the pages of X and O. */
async function byMark(a: Page, b: Page): Promise<[Page, Page]> {
  await Promise.all([status(a, 'You are'), status(b, 'You are')])
  return (await a.getByText('You are X').isVisible()) ? [a, b] : [b, a]
}

it('[GAME-1] two browsers finish a game even though their region is killed, one page is reloaded and the other is frozen', async () => {
  const desktop = await openGame('eu')
  await status(desktop, 'Looking for an opponent')
  await desktop.reload()
  const [x, o] = await byMark(desktop, await openGame('eu', PHONE))
  await square(x, 1).click()
  await square(o, 4).click()
  await status(x, 'Your turn')
  await x.reload()
  await status(x, 'You are X. Your turn.')
  expect(await board(x)).toBe('X..O.....')
  for (const page of [x, o]) await page.getByText('Region: eu').waitFor()

  // Pausing the debugger freezes O's page, as a browser does with a tab in the background.
  const debug = await o.context().newCDPSession(o)
  await debug.send('Debugger.enable')
  await debug.send('Debugger.pause')
  await eu.kill()
  await x.getByText('Region: eu').waitFor({ state: 'hidden' })
  await square(x, 2).click()
  await x.getByText('Region: us').waitFor()
  await debug.send('Debugger.resume')
  await o.getByText('Region: us').waitFor()
  await square(o, 5).click()
  await status(x, 'Your turn')
  await square(x, 3).press('Enter')

  await Promise.all([status(x, 'You win!'), status(o, 'You lose.')])
  for (const page of [x, o]) {
    expect(await board(page)).toBe('XXXOO....')
    await page.evaluate(AXE)
    const { violations } = await page.evaluate<{ violations: readonly { id: string }[] }>('axe.run()')
    expect(violations.map(({ id }) => id)).toEqual([])
    expect(await page.evaluate('document.documentElement.scrollWidth > innerWidth')).toBe(false)
  }
})

it('[GAME-1] two tabs play as two players, and a player loses by resigning or by abandoning the game', async () => {
  const first = await openGame('us')
  const opened = first.context().waitForEvent('page')
  await first.getByRole('link', { name: 'Open a second tab' }).click()
  const second = await opened
  await second.getByRole('button', { name: 'Resign' }).click()
  await Promise.all([status(first, 'Your opponent resigned. You win!'), status(second, 'You resigned.')])

  await first.getByRole('button', { name: 'Play again' }).click()
  // Resigning so early starts a cooldown. The page shows it, and offers the button again.
  await eventually('the cooldown ends', async () => {
    await second.getByRole('button', { name: 'Play again' }).click()
    await status(second, /Try again in \d s|You are/)
    return await second.getByText('You are').isVisible()
  })
  const [x, o] = await byMark(first, second)
  await x.close()
  await o.clock.setFixedTime(START_MS + 30_000)
  await status(o, 'Time is up. You win!')
})

it('[GAME-1] a match that ends without a result during a move is shown as neither a draw nor an error', async () => {
  const [x, o] = await byMark(await openGame('us'), await openGame('us'))
  const held = Promise.withResolvers<Route>()
  await x.route('**/state', held.resolve, { times: 1 })
  await square(x, 1).click()
  const move = await held.promise
  await fetch(
    move
      .request()
      .url()
      .replace(/state$/, 'end'),
    { method: 'POST' },
  )
  await x.getByRole('button', { name: 'Play again' }).waitFor()
  await move.continue()
  await move.request().response()
  for (const page of [o, x]) await status(page, 'The match ended without a result.')
})
